package yamlfile

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var lineNumber = regexp.MustCompile(`\bline (\d+)`)

// linesIn returns the line numbers that a message names.
func linesIn(message string) (all []int) {
	for _, m := range lineNumber.FindAllStringSubmatch(message, -1) {
		n, _ := strconv.Atoi(m[1]) // no line has the number 0
		all = append(all, n)
	}
	return all
}

// explainSyntax replaces an error of the parser with the mistakes in the file. The parser's line is often that of the
// enclosing or the following key, so its words are kept only if no mistake is near.
func explainSyntax(text string, err error) error {
	causes := findCauses(text, func(int) bool { return true })
	words := strings.TrimPrefix(err.Error(), "yaml: ")
	if strings.Contains(words, "anchor '") { // the only errors that quote the file
		words = "a value starts with *, but is not a valid alias"
	}
	at := linesIn(words)
	explained := slices.ContainsFunc(causes, func(c cause) bool {
		return len(at) == 0 && c.effect != changesValue || len(at) > 0 && at[0]-1 <= c.line && c.line <= at[0]+2
	})
	messages := describe(causes)
	if !explained {
		messages = append(messages, unexplained(words, at))
	}
	return errors.New(strings.Join(messages, "\n"))
}

func unexplained(words string, at []int) string {
	const advice = "check that keys of one level have the same indentation, and that brackets and quotation marks are closed"
	if len(at) == 0 {
		return fmt.Sprintf("invalid YAML (%s); %s", words, advice)
	}
	_, words, _ = strings.Cut(words, ": ")
	return fmt.Sprintf("line %d: invalid YAML here or in the following lines (%s); %s", at[0], words, advice)
}

// Explain adds to an error about valid YAML the mistakes in the lines that it names, and in the lines after
// them, where a key's value may start. A message about a line with a hidden key is dropped, because its author did not
// know that it was quoting a value. Read calls it for the errors of decode.
func Explain(text string, err error) error {
	named := linesIn(err.Error())
	causes := findCauses(text, func(line int) bool { return slices.Contains(named, line) || slices.Contains(named, line-1) })
	causes = slices.DeleteFunc(causes, func(c cause) bool { return c.effect == breaksSyntax })
	if len(causes) == 0 {
		return err
	}
	messages := describe(causes)
	for message := range strings.SplitSeq(err.Error(), "\n") {
		at := linesIn(message)
		mayQuoteValue := slices.ContainsFunc(causes, func(c cause) bool { return c.effect == hidesKey && slices.Contains(at, c.line) })
		unexamined := len(causes) > maxCauses
		if !mayQuoteValue && !unexamined && !slices.Contains(messages, message) {
			messages = append(messages, message)
		}
	}
	return errors.New(strings.Join(messages, "\n"))
}

// describe returns one message for each kind of mistake, at its first line.
func describe(causes []cause) (messages []string) {
	listed := causes[:min(len(causes), maxCauses)]
	for i, c := range listed {
		same := func(other cause) bool { return other.mistake == c.mistake }
		if slices.ContainsFunc(listed[:i], same) {
			continue
		}
		var others []string
		for _, other := range listed[i+1:] {
			if same(other) {
				others = append(others, strconv.Itoa(other.line))
			}
		}
		message := fmt.Sprintf("line %d: %s", c.line, c.advice)
		if len(others) > 0 {
			message += " (also in " + strings.Join(others, ", ") + ")"
		}
		messages = append(messages, message)
	}
	if len(causes) > maxCauses {
		messages = append(messages, "later lines have more mistakes")
	}
	return messages
}
