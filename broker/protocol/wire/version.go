package wire

import (
	"fmt"
	"sort"
	"strconv"
	"strings"
)

var languages = []string{"JAVA", "CPP", "DOTNET", "PYTHON", "DELPHI", "ERLANG", "RUBY", "OTHER", "HTTP", "GO", "PHP",
	"OMS", "RUST", "NODE_JS"}

// LanguageName returns RocketMQ's name for the client's language
// (org.apache.rocketmq.remoting.protocol.LanguageCode).
func (f *Frame) LanguageName() string {
	if f.Type == JSON {
		name, err := enumName(languages, f.Language)
		if err != nil || len(name) > 32 {
			return "OTHER"
		}
		return name
	}
	if int(f.Lang) < len(languages) {
		return languages[f.Lang]
	}
	return "OTHER"
}

// FromContrail reports whether f claims to come from this program rather than from one of RocketMQ's clients or tools.
func (f *Frame) FromContrail() bool {
	return f.Version == OwnVersion && f.languageNumber() == LanguageGo
}

func (f *Frame) languageNumber() uint8 {
	if f.Type == Binary {
		return f.Lang
	}
	for i, name := range languages {
		if string(f.Language) == name {
			return uint8(i)
		}
	}
	return 7 // OTHER
}

// releases holds the ordinal of the first release of each minor version
// (org.apache.rocketmq.common.MQVersion). Patch releases are two ordinals apart.
var releases = []struct {
	ordinal int32
	major   int
	minor   int
	patch   int
}{
	{233, 4, 1, 0}, {253, 4, 2, 0}, {273, 4, 3, 0}, {293, 4, 4, 0}, {313, 4, 5, 0}, {333, 4, 6, 0}, {353, 4, 7, 0},
	{373, 4, 8, 0}, {393, 4, 9, 0},
	{413, 5, 0, 0}, {433, 5, 1, 0}, {453, 5, 2, 0}, {473, 5, 3, 0}, {493, 5, 4, 0}, {513, 5, 5, 0},
}

// VersionName returns RocketMQ's name for a version ordinal, such as V5_5_0. A snapshot gets the name of its release.
// An ordinal from before 4.1.0 is formatted as "V" and the number.
func VersionName(ordinal int32) string {
	i := sort.Search(len(releases), func(i int) bool { return releases[i].ordinal > ordinal+1 }) - 1
	if i < 0 {
		return "V" + strconv.Itoa(int(ordinal))
	}
	r := releases[i]
	return fmt.Sprintf("V%d_%d_%d", r.major, r.minor, r.patch+int(ordinal+1-r.ordinal)/2)
}

// VersionOrdinal is the inverse of VersionName. It returns 0 for an unknown name.
func VersionOrdinal(name string) int32 {
	var major, minor, patch int
	if _, err := fmt.Sscanf(name, "V%d_%d_%d", &major, &minor, &patch); err == nil {
		for _, r := range releases {
			if r.major == major && r.minor == minor {
				return r.ordinal + int32(2*(patch-r.patch))
			}
		}
	}
	n, _ := strconv.Atoi(strings.TrimPrefix(name, "V"))
	return int32(n)
}

// FieldToUse marks a lookup of a topic to which a contrail command is about to send, or from which it will consume. A node then
// treats the command like any client. A standby also sets it on the lookups that it forwards for clients.
const FieldToUse = "_ctrlToUse"
