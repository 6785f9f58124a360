package receiver

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/contrailmq/contrail/tracing/trail"
)

// This file separates the fixed words of an error's message from its values. Errors with the same stack can still differ in those
// words, for example if the application looks a partner's error code up in a table.

// failureWords are the words after which a colon introduces a reason rather than a value.
const failureWords = `(?i:fail(?:ed|ure)|rejected|declined|denied|refused|error|exception|reason|cause|msg|message)|失败|错误|异常|拒绝|通过|原因|返回`

var (
	// codeParts match the parts of a message that look like values, but distinguish errors.
	codeParts = []*regexp.Regexp{
		regexp.MustCompile(`(?i)\b(?:http|status|status ?code|returned|responded|response code)\W{0,3}([45]\d\d)\b`),
		regexp.MustCompile(`(?:^|['"\[])([45]\d\d)(?: [A-Z][a-z]| ?[:\]]|, message)`),
		regexp.MustCompile(`\b(E(?:ACC|ADDR|AI_|BUSY|CONN|EXIST|HOST|MFILE|NET|NO|PERM|PIPE|ROFS|TIME)[A-Z]*)\b`), // POSIX
		regexp.MustCompile(`^((?:ORA|PLS|TNS|DPY)-\d+|\(\d{4},|[A-Z_]{5,}:)`),                                     // Oracle, MySQL and gRPC
		regexp.MustCompile(`error occurred \((\w+)\)`),                                                            // AWS
		regexp.MustCompile(`(?i)(?:(?:\berr(?:or)?|\bresult|\breturn|\bret|\bresp|\bbiz|\bsub)[ _]?code|\berrno|(?:^|[,:;\[{，：] ?)"?code|错误码|返回码)[\s"':=：]{1,4}([\w.-]+)`),
		regexp.MustCompile("(?i)\\b(?:column|constraint|violation|table|relation|for key):? [\"'`]([a-z_][\\w.]*)"),
		regexp.MustCompile(`(?:^|(?:` + failureWords + `)[:=：])[\s\[【]*([A-Z]{2,}(?:_[A-Z]+)+)\b`),
		regexp.MustCompile(`^Cannot (?:invoke|read|load|store|assign) .* because (.*) is null`), // Java's description of the null reference
	}
	// reasonParts match a reason inside brackets or JSON, which otherwise enclose values.
	reasonParts = []*regexp.Regexp{
		regexp.MustCompile(`(?:` + failureWords + `)[\s:：]*[(\[（【]([^()\[\]（）【】{}]+)[)\]）】]`),
		regexp.MustCompile(`[(\[]([a-z]+(?: [a-z]+)+)[)\]]`),
		regexp.MustCompile(`(?i)"(?:error|err(?:or)?_?(?:msg|message)|msg)" ?: ?"([^"]+)"`),
	}
	// symbol matches a reason that is an identifier, such as CARD_EXPIRED or invalid_grant.
	symbol = regexp.MustCompile(`^[A-Za-z]+(?:_[A-Za-z]+)+$`)

	enclosed = regexp.MustCompile(`\{.*\}?|"[^"]*"|\B'[^']*'|\([^()]*\)|\[[^\[\]]*\]|<[^<>]*>|“.*?”|‘.*?’|「.*?」|【.*?】|《.*?》|（.*?）`)
	quoted   = regexp.MustCompile(`"[^"]*"|\B'[^']*'|“.*?”|「.*?」`)
	numbered = regexp.MustCompile(`[\w.:/@-]*[\d@][\w.:/@-]*`)
	named    = regexp.MustCompile(`\bfor(?: \p{Lu}\pL*)+$`)

	clause      = regexp.MustCompile(`([^,;:=，；：、。]*)([,;:=，；：、。]|$)`)
	token       = regexp.MustCompile(`\p{Han}+|[^\s\p{Han}！？!?]+`)
	failureWord = regexp.MustCompile(`(?:` + failureWords + `)\s*$`)

	// chineseProse matches the words that are typical of a Chinese error message.
	chineseProse = regexp.MustCompile(`[不已未没]|无[法效权]|失败|错误|异常|超[时过出]`)
	// chineseName matches a role such as "customer", a personal name with a common surname, and the next word. Chinese has no
	// spaces around a name.
	chineseName = regexp.MustCompile(`(用户|会员|客户|顾客|买家|卖家|员工|司机|[件货系款]人)` +
		`(?:欧阳|司马|上官|诸葛|[王李张刘陈杨黄赵吴周徐孙马朱胡郭何林罗高郑梁谢宋唐许邓韩冯曹彭曾肖田董潘袁蔡蒋于杜叶程魏苏吕丁任卢姚沈钟姜崔谭陆范汪廖石金韦贾夏邹方熊孟秦])` +
		`\p{Han}{1,2}?([的不已未没无在]|账[户号]|余额|积分|$)`)
)

// wording returns the first line of a message without its values. If the error is not located (see fingerprint), only the message
// distinguishes it from other errors, so only obvious values are removed.
func wording(message string, located bool) string {
	line := trail.FirstLine(message)
	line = strings.TrimSpace(line[:min(len(line), maxLineBytes)])
	var kept []string
	for _, code := range codeParts {
		if m := code.FindStringSubmatch(line); m != nil {
			kept = append(kept, m[1])
		}
	}
	for _, reason := range reasonParts {
		if m := reason.FindStringSubmatch(line); m != nil && symbol.MatchString(m[1]) {
			kept = append(kept, m[1])
		} else if m != nil {
			kept = append(kept, fixedWords(enclosed.ReplaceAllString(m[1], " 0 "))...)
		}
	}
	if located {
		kept = append(kept, fixedWords(enclosed.ReplaceAllString(line, " 0 "))...)
	} else {
		kept = append(kept, named.ReplaceAllString(numbered.ReplaceAllString(quoted.ReplaceAllString(line, "_"), "_"), "for _"))
	}
	return strings.Join(kept, " ")
}

// fixedWords returns the words of a line that do not look like values.
func fixedWords(line string) (words []string) {
	previous, separator := "", ""
	for _, m := range clause.FindAllStringSubmatch(line, -1) {
		tokens := token.FindAllString(chineseName.ReplaceAllString(m[1], "$1$2"), -1)
		isAssigned := separator == "=" || (separator == ":" || separator == "：") && len(tokens) == 1 && m[2] != ":" && m[2] != "=" && m[2] != "："
		isReason := failureWord.MatchString(previous) // as in "payment failed: timeout"
		if isAssigned && !isReason && len(tokens) > 0 && !chineseProse.MatchString(tokens[0]) {
			tokens[0] = "0"
		}
		if inChinese(tokens) {
			words = append(words, withoutChineseNames(chineseWords(tokens), line))
		} else {
			words = append(words, spacedWords(tokens, previous == "" || isReason)...)
		}
		previous, separator = m[1], m[2]
	}
	return slices.DeleteFunc(words, func(word string) bool { return word == "" })
}

// inChinese reports whether a clause is Chinese. A clause in either script can contain values in the other.
func inChinese(tokens []string) bool {
	spaced := 0
	for i, t := range tokens {
		if chineseProse.MatchString(t) {
			return true
		}
		if isLowerCase(t) || i == 0 && isWord(t) && !isChinese(t) {
			spaced++
		}
	}
	return spaced < 2 && slices.ContainsFunc(tokens, isChinese)
}

// chineseWords returns the fixed text of a Chinese clause. Chinese has no spaces, except around a value.
func chineseWords(tokens []string) (text string) {
	afterText := false
	for _, t := range tokens {
		if afterText = isChinese(t) && (!afterText || chineseProse.MatchString(t)); afterText {
			text += t
		}
	}
	return text
}

// spacedWords returns the fixed words of a clause in another language. A capital letter marks a name, except at the start of a
// sentence, and in a sentence without ordinary words, such as "Bad Gateway" or "DECLINED".
func spacedWords(tokens []string, isSentence bool) (words []string) {
	hasProse := slices.ContainsFunc(tokens, isLowerCase)
	for i, t := range tokens {
		t = strings.TrimRight(t, ".")
		startsSentence := i == 0 && t != strings.ToUpper(t)
		isTitle := isSentence && isWord(t) && (startsSentence || !hasProse)
		if isTitle || isLowerCase(t) && t != "true" && t != "false" {
			words = append(words, strings.ToLower(t))
		}
	}
	return words
}

func isChinese(t string) bool {
	first, _ := utf8.DecodeRuneInString(t)
	return unicode.Is(unicode.Han, first)
}

// isWord reports whether a token has several letters and nothing else, except as in "can't" or "read-only".
func isWord(t string) bool {
	return utf8.RuneCountInString(t) > 1 && !strings.ContainsFunc(t, func(r rune) bool { return !unicode.IsLetter(r) && r != '\'' && r != '-' })
}

// isLowerCase reports whether a token is a word that starts with a small letter, which includes the name of a field.
func isLowerCase(t string) bool {
	first, _ := utf8.DecodeRuneInString(t)
	return isWord(t) && unicode.IsLower(first)
}
