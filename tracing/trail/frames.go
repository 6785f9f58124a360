package trail

import (
	"slices"
	"strings"
)

// libraryFunctions lists the prefixes of functions that are not an application's own. A library that is missing here can only split an
// error, or lengthen a stack on the screen.
var libraryFunctions = []string{"java.", "javax.", "jakarta.", "jdk.", "sun.", "com.sun.", "kotlin.", "kotlinx.", "scala.", "org.apache.",
	"org.springframework.", "io.opentelemetry.", "io.micrometer.", "reactor.", "io.netty.", "com.alibaba.", "com.aliyun.", "com.google.",
	"org.aspectj.", "com.fasterxml.", "tools.jackson.", "cn.hutool.", "okhttp3.", "okio.", "feign.", "retrofit2.", "io.grpc.",
	"io.github.resilience4j.", "org.hibernate.", "org.mybatis.", "com.baomidou.", "com.zaxxer.", "org.h2.", "com.mysql.", "org.mariadb.",
	"org.postgresql.", "oracle.", "com.mongodb.", "redis.clients.", "io.lettuce.", "org.redisson.",
	"runtime.", "runtime/", "go.opentelemetry.io/", "github.com/apache/"}

// generatedNames lists the parts of the class names of proxies. Many of those names differ from one process to the next.
var generatedNames = []string{"$$", "$Proxy", "$HibernateProxy$", "$ByteBuddy$", "DubboProxy", "DubboWrap"}

// libraryDirectories lists where Node.js and Python keep their libraries, whose functions have no such prefixes.
var libraryDirectories = []string{"/node_modules/", "/site-packages/", "/lib/python"}

// LibraryPath returns the end of a source file's path, from the part which shows that it belongs to a library. It returns "" for any
// other file.
func LibraryPath(file string) string {
	if strings.HasPrefix(file, "node:") {
		return file
	}
	for _, dir := range libraryDirectories {
		if i := strings.LastIndex(file, dir); i >= 0 {
			return file[i:]
		}
	}
	return ""
}

// IsLibraryFrame reports whether a frame of a stack belongs to a library or to generated code.
func IsLibraryFrame(function, file string) bool {
	generated := slices.ContainsFunc(generatedNames, func(part string) bool { return strings.Contains(function, part) })
	known := slices.ContainsFunc(libraryFunctions, func(prefix string) bool { return strings.HasPrefix(function, prefix) })
	return generated || known || LibraryPath(file) != ""
}

// MarkLibraries sets LibraryLines from Stack.
func (e *HandlerError) MarkLibraries() {
	e.LibraryLines = nil
	for i, line := range strings.Split(e.Stack, "\n") {
		function, place, isFrame := strings.Cut(line, " (")
		if isFrame && IsLibraryFrame(function, place) {
			e.LibraryLines = append(e.LibraryLines, i)
		}
	}
}
