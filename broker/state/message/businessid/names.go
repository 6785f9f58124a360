package businessid

import (
	"slices"
	"strings"
	"unicode"
)

// A rank estimates how likely a field is to identify a business case. If a message has too many IDs, those of a higher rank are kept.
type rank uint8

const (
	notID   rank = iota
	anyID        // such as userId
	orderID      // such as orderSn, payment.id or waybillCode
	namedID      // named by the topic's rule
)

// The words below are folded; see [Fold].
var (
	// idEndings make any name the name of an ID.
	idEndings = strings.Fields("uuid guid id no sn number nbr nr serial reference ref 号 编码")
	// weakEndings do so only after one of orderWords. Otherwise they mostly name secrets, quantities and status codes.
	weakEndings = strings.Fields("code key num")
	// orderWords name business cases.
	orderWords = strings.Fields("order trade bill invoice booking reservation refund shipment parcel tracking delivery express " +
		"logistics contract claim policy loan receipt purchase payment transaction txn settlement transfer withdraw withdrawal " +
		"recharge ticket task job biz business serial 单")
	// bareNames are the names of IDs without any ending, as in "order": "A-17".
	bareNames = strings.Fields("order trade bill booking")
	// typeEndings follow the name proper, as in orderIdList.
	typeEndings = strings.Fields("list set array string str s")
	// wrappers are the names under which an object holds the value of its parent, as in {"orderId": {"value": 7}}.
	wrappers = strings.Fields("value val string long int $numberlong")
	// ordinaryWords only happen to end like an ID.
	ordinaryWords = strings.Fields("paid unpaid prepaid postpaid valid invalid void android grid liquid fluid solid rapid hybrid " +
		"casino mono piano href pref preference")

	// secretParts exclude a name that contains them, and secretWords one that has them as a word.
	secretParts = strings.Fields("phone mobile msisdn card token secret password passwd passport session captcha verif credential " +
		"licen identity social accesskey apikey bankacc 手机 电话 身份证 卡号 证件 验证 账号 帐号")
	secretWords = strings.Fields("tel cell fax pwd pin otp sms cvv cvc ssn iban pan cc auth cert tax national citizen")
	// secretNames are excluded at the end of a name. They are identity documents and bank accounts.
	secretNames = strings.Fields("idno idnumber accountno accountnumber accountnbr acctno accno")

	// noise names describe the transport, and metadata objects describe the other fields, as Canal's and Debezium's do.
	noise    = strings.Fields("spanid serialversionuid")
	metadata = strings.Fields("mysqltype sqltype schema")
)

// lastLetters has a bit for the last three letters of each name that the default rule can accept. Most fields are rejected
// by this table alone. A letter is reduced to five bits, which also ignores its case.
var lastLetters = func() (table [32][32]uint32) {
	add := func(word string) {
		n := len(word)
		before := ^uint32(0) // any letter may precede an ending of two
		if n > 2 {
			before = 1 << (word[n-3] % 32)
		}
		table[word[n-2]%32][word[n-1]%32] |= before
	}
	for _, word := range slices.Concat(idEndings, weakEndings, bareNames, typeEndings, wrappers) {
		add(word + "s")
		if len(word) > 1 {
			add(word)
		}
	}
	return table
}()

// mayNameID is a quick test that the names of IDs pass.
func mayNameID(name []byte) bool {
	n := len(name)
	if n < 3 {
		return n == 2
	}
	return lastLetters[name[n-2]%32][name[n-1]%32]>>(name[n-3]%32)&1 != 0 || name[n-1] == '_' || isDigit(name[n-1])
}

// rankOf applies the default rule to a path, whose names are not folded.
func rankOf(path []string) rank {
	for len(path) > 1 && slices.Contains(wrappers, Fold(path[len(path)-1])) {
		path = path[:len(path)-1]
	}
	name, parent := path[len(path)-1], ""
	if len(path) > 1 {
		parent = path[len(path)-2]
	}
	if slices.ContainsFunc(path[:len(path)-1], func(outer string) bool { return slices.Contains(metadata, Fold(outer)) }) {
		return notID
	}
	words := wordsOf(name)
	if len(words) == 0 || slices.Contains(ordinaryWords, words[len(words)-1]) {
		return notID
	}
	folded := Fold(name)
	stem, isWeak, ok := cutEnding(folded)
	switch {
	case !ok:
		if slices.Contains(bareNames, strings.TrimSuffix(folded, "s")) {
			return anyID
		}
		return notID
	case isSecret(name), stem == "" && isSecret(parent), hasEnding(folded, secretNames), hasEnding(folded, noise):
		return notID
	case stem == "": // card.number is read like cardNumber
		stem = strings.TrimSuffix(Fold(parent), "s")
	}
	switch {
	case hasEnding(stem, orderWords):
		return orderID
	case isWeak:
		return notID
	case slices.ContainsFunc(orderWords, func(word string) bool { return strings.Contains(stem, word) }), stem == "pay":
		return orderID
	}
	return anyID
}

// cutEnding removes the ending that makes a folded name the name of an ID. ok is false if it has none.
func cutEnding(name string) (stem string, isWeak, ok bool) {
	name = strings.TrimRight(name, "0123456789") // as in businessKey1
	for {
		for _, ending := range idEndings {
			if stem, ok = strings.CutSuffix(name, ending); ok {
				return stem, false, true
			}
		}
		for _, ending := range weakEndings {
			if stem, ok = strings.CutSuffix(name, ending); ok {
				return stem, true, true
			}
		}
		i := slices.IndexFunc(typeEndings, func(ending string) bool { return strings.HasSuffix(name, ending) })
		if i < 0 {
			return "", false, false
		}
		name = strings.TrimSuffix(name, typeEndings[i])
	}
}

func hasEnding(name string, endings []string) bool {
	return slices.ContainsFunc(endings, func(ending string) bool { return strings.HasSuffix(name, ending) })
}

func isSecret(name string) bool {
	folded := Fold(name)
	// In lower or upper case, telNo has no word boundary.
	stem, _, _ := cutEnding(folded)
	return slices.ContainsFunc(secretParts, func(part string) bool { return strings.Contains(folded, part) }) ||
		slices.ContainsFunc(append(wordsOf(name), stem), func(word string) bool { return slices.Contains(secretWords, word) })
}

// wordsOf splits a name such as userPhoneNo or USER_PHONE_NO into words in lower case.
func wordsOf(name string) []string {
	var spaced []rune
	var previous rune
	for _, r := range name {
		if !unicode.IsLetter(r) {
			r = ' '
		} else if unicode.IsUpper(r) && unicode.IsLower(previous) {
			spaced = append(spaced, ' ')
		}
		spaced, previous = append(spaced, unicode.ToLower(r)), r
	}
	return strings.Fields(string(spaced))
}

// IsOrderLike reports whether the name of a field suggests an order, a payment or a similar case, rather than a user or a product.
func IsOrderLike(field string) bool {
	return newField(strings.TrimPrefix(field, PropertyPrefix)).rank == orderID
}

// A field caches the properties of a path.
type field struct {
	name       string // see storedName
	path       Path
	rank       rank // by the default rule
	inList     bool
	isProperty bool
	property   string // the folded name of a property
	// mayBeCard is set unless the name ends in "id". One in ten long IDs has the check digit of a card number by chance.
	mayBeCard bool
}

// newField describes a path of names that are separated by dots.
func newField(path string) *field {
	f := &field{name: storedName(path), inList: InList(path), mayBeCard: true}
	names := strings.FieldsFunc(strings.ReplaceAll(path, "[]", ""), func(r rune) bool { return r == '.' })
	if len(names) == 0 { // a list of values at the top level
		f.name, f.rank = WholeBody+"[]", anyID
		return f
	}
	for _, name := range names {
		f.path = append(f.path, Fold(name))
	}
	f.rank = rankOf(names)
	f.mayBeCard = !hasEnding(f.path[len(f.path)-1], []string{"id", "ids", "idlist"})
	return f
}
