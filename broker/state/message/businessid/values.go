package businessid

import "bytes"

// MaxValueBytes limits the length of an ID.
const MaxValueBytes = 128

// minLetters is the least length of an ID without a digit. Shorter words are mostly types and states.
const minLetters = 6

// looksLikeID reports whether the default rule accepts a value in a field of some rank.
func looksLikeID(value []byte, r rank) bool {
	hasDigit, hasPunctuation := false, false
	for _, c := range value {
		switch {
		case isDigit(c):
			hasDigit = true
		case c == '.', c == ' ' && r == orderID:
			hasPunctuation = true
		case c <= ' ', c == '(', c == ')', c == '@', c == '+', c == '*':
			return false // text, an SQL type, an email address, a phone number or a masked value
		}
	}
	isPlaceholder := string(value) == "0" || value[0] == '-'
	if hasDigit {
		return !isPlaceholder
	}
	return !hasPunctuation && !isPlaceholder && len(value) >= minLetters
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func allDigits(value []byte) bool {
	for _, c := range value {
		if !isDigit(c) {
			return false
		}
	}
	return len(value) > 0
}

// isPersonal reports whether a value has the form of a phone number, a Chinese identity number or, if mayBeCard is set, a card number.
func isPersonal(value []byte, mayBeCard bool) bool {
	switch n := len(value); {
	case n == 11, n == 13 && bytes.HasPrefix(value, []byte("86")):
		mobile := value[n-11:]
		return mobile[0] == '1' && mobile[1] >= '3' && allDigits(mobile)
	case n == 18 && isIdentityNumber(value):
		return true
	}
	return mayBeCard && isCardNumber(value)
}

// isIdentityNumber checks the date of birth and the check digit (ISO 7064 MOD 11-2) of 18 characters.
func isIdentityNumber(value []byte) bool {
	century, month, day := string(value[6:8]), string(value[10:12]), string(value[12:14])
	hasDate := (century == "19" || century == "20") && "01" <= month && month <= "12" && "01" <= day && day <= "31"
	if !hasDate || !allDigits(value[:17]) {
		return false
	}
	sum := 0
	for _, c := range value[:17] {
		sum = (sum + int(c-'0')) * 2 % 11
	}
	return "10x98765432"[sum] == value[17]|0x20
}

// isCardNumber checks the length, the first digit and the Luhn sum. The digits may be in groups.
func isCardNumber(value []byte) bool {
	if len(value) < 15 || value[0] < '3' || value[0] > '6' {
		return false
	}
	sum, digits := 0, 0
	for i := len(value) - 1; i >= 0; i-- {
		if value[i] == '-' {
			continue
		}
		if !isDigit(value[i]) {
			return false
		}
		digit := int(value[i]-'0') << (digits % 2)
		sum, digits = sum+digit/10+digit%10, digits+1
	}
	return 15 <= digits && digits <= 19 && sum%10 == 0
}

// unquoted returns the text of a value that had no quotes, or nil if it is a keyword or a fraction. It removes the
// endings that some Java libraries append to whole numbers.
func unquoted(word []byte) []byte {
	switch string(word) {
	case "null", "true", "false", "None", "True", "False", "nil", "undefined":
		return nil
	}
	whole, fraction, hasPoint := bytes.Cut(word, []byte("."))
	if hasPoint && allDigits(whole) {
		if string(fraction) == "0" {
			return whole
		}
		return nil
	}
	if long, ok := bytes.CutSuffix(word, []byte("L")); ok && allDigits(long) {
		return long
	}
	return word
}
