package receiver

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// This file finds the application's failing line in a chain of exceptions, which is ordered from the outermost wrapper to the root cause.

// helperFile matches the usual names of the files that throw on behalf of their callers.
var helperFile = regexp.MustCompile(`(?:(?:Assert|Assertion|Exception|Error|Precondition|^Check|^Ensure|^Require|^Validate)s?(?:Utils?|Helper)?|` +
	`ErrorDecoder|ErrorHandler|ExceptionTranslator)\.(?:java|kt):`)

// isHelper reports whether the frame at an index only throws for its caller, or only passes a call on as an aspect or interceptor does.
func isHelper(frames []frame, i int) bool {
	intercepts := i > 0 && isLibrary(frames[i-1]) && strings.HasSuffix(frames[i-1].function, ".proceed")
	return intercepts || helperFile.MatchString(frames[i].place())
}

// failingLine returns the innermost frame in the application's own code, if possible outside a helper, and the index of the exception
// that lists it. In Java that is the code in the same top-level package as the handler, which also rules out the libraries that the
// handler calls. Without such a frame, it returns the zero frame and 0.
func failingLine(chain []thrown, java bool) (own frame, origin int) {
	root := ""
	for i := 0; java && root == "" && i < len(chain); i++ { // a wrapper from a thread pool may have no frame of the application
		root = rootPackage(chain[i].frames)
	}
	for i, t := range slices.Backward(chain) {
		for j, f := range t.frames {
			switch {
			case isLibrary(f) || !strings.HasPrefix(f.function, root):
			case !isHelper(t.frames, j):
				return f, i
			case own.file == "":
				own, origin = f, i
			}
		}
	}
	return own, origin
}

// rootPackage returns the first two names of the package of the outermost frame outside libraries, such as "com.example.".
func rootPackage(frames []frame) string {
	for _, f := range slices.Backward(frames) {
		if names := strings.Split(f.function, "."); !isLibrary(f) && len(names) > 2 { // the last two are the class and the method
			return strings.Join(names[:min(2, len(names)-2)], ".") + "."
		}
	}
	return ""
}

// callPath returns the frames that led to the root cause, from the innermost. They are the same whether or not it was wrapped. A
// wrapper adds only the callers that its causes lack, such as those in another thread, and not the line that has caught them.
func callPath(chain []thrown) []frame {
	whole := make([][]frame, len(chain))
	for i, t := range chain {
		whole[i] = t.frames
		if i > 0 && t.shared > 0 {
			enclosing := whole[i-1]
			whole[i] = slices.Concat(t.frames, enclosing[max(0, len(enclosing)-t.shared):])
			whole[i] = whole[i][:min(len(whole[i]), maxStackLines)]
		}
	}
	path := slices.Clone(whole[len(chain)-1])
	for _, frames := range slices.Backward(whole[:len(chain)-1]) {
		known := map[[2]string]bool{}
		for _, f := range path {
			known[[2]string{f.function, f.file}] = true
		}
		for _, f := range frames {
			if !known[[2]string{f.function, f.file}] && !isLibrary(f) && !helperFile.MatchString(f.place()) {
				path = append(path, f)
			}
		}
	}
	return path
}

// storedStack lists the frames of the outermost exception, of the one at the index origin, and of the root cause.
func storedStack(chain []thrown, origin int) string {
	listed := slices.Compact([]int{0, origin, len(chain) - 1})
	var lines []string
	for _, i := range listed {
		if i > 0 {
			lines = append(lines, "Caused by: "+chain[i].kind)
		}
		lines = append(lines, listFrames(chain[i].frames, maxStoredStack/len(listed)-maxLineBytes)...)
	}
	return strings.Join(lines, "\n")
}

// listFrames returns a line for each of the innermost frames that fit in maxFrames and about maxBytes. The application's frames take
// precedence, because those of a database library alone can exceed the limits.
func listFrames(frames []frame, maxBytes int) (lines []string) {
	kept, count := make([]bool, len(frames)), 0
	for _, library := range []bool{false, true} {
		for i, f := range frames {
			if isLibrary(f) == library && count < maxFrames && maxBytes > 0 {
				kept[i], count, maxBytes = true, count+1, maxBytes-len(f.String())
			}
		}
	}
	omitted := 0
	for i, f := range frames {
		if !kept[i] {
			omitted++
			continue
		}
		if omitted > 0 {
			lines = append(lines, fmt.Sprintf("... %d more", omitted))
		}
		lines, omitted = append(lines, f.String()), 0
	}
	return lines
}
