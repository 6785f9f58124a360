package rocketmq

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/contrailmq/contrail/broker/base/yamlfile"
	"github.com/contrailmq/contrail/broker/protocol/access"
)

// This file reads plain_acl.yml. Any part of a damaged file may be a secret, so its messages contain line numbers
// instead of its text.

// A PlainACL holds the accounts of a broker's ACL files, converted to Contrail's users.
type PlainACL struct {
	Users []PlainUser
	Notes []string // about the files as a whole
}

// A PlainUser is a converted account.
type PlainUser struct {
	access.User
	SecretKey string
	Notes     []string
	Err       error // why the account cannot be imported

	file *plainFile
	line int
}

// minPlainKey is the shortest access key or secret with which RocketMQ loads the file.
const minPlainKey = 7

var (
	plainACLKey = regexp.MustCompile(`(?m)(^|[{,])\s*["']?(accounts|globalWhiteRemoteAddresses)["']?\s*[:：]|^\s*-\s+accessKey[:：]`)
	// changedNumber matches what YAML 1.1 reads as a number that Java then prints differently, such as 0123456 or 1.50.
	changedNumber = regexp.MustCompile(`^([-+]?(0[\d_]+|0x[[:xdigit:]_]+|0b[01_]+|\d[\d_]*(_[\d_]*|(:[0-5]?\d)+)|(\d[\d_]*)?\.[\d_]+([eE][-+]?\d+)?|\d[\d_]*\.?[eE][-+]?\d+)|\+\d+)$`)
	date          = regexp.MustCompile(`^\d{4}-\d\d?-\d\d?($|[Tt ]+\d\d?:\d\d:\d\d)`)
	fieldName     = strings.NewReplacer("_", "", "-", "")
	placeholder   = regexp.MustCompile(`^(\$\{.*\}|\{\{.*\}\})$`)
	permEntry     = regexp.MustCompile(`^[^=]+=[^=]+$`)
)

var accountKeys = []string{"accessKey", "secretKey", "whiteRemoteAddress", "admin", "defaultTopicPerm", "defaultGroupPerm",
	"topicPerms", "groupPerms"}

// IsPlainACL reports whether text has the keys of plain_acl.yml.
func IsPlainACL(text string) bool { return plainACLKey.MatchString(text) }

// A plainFile is one of the files from which a broker reads its accounts.
type plainFile struct {
	name, text string
	// onlyCompared is set if the file's accounts are not imported. They may still repeat those of another file.
	onlyCompared bool
}

// convertFiles converts the files of one broker. No user gets a permission that the broker would not grant to the account.
func (r PlainRules) convertFiles(files []plainFile) (acl PlainACL, err error) {
	var global []string // the addresses of any file apply to the accounts of all
	contents := make([]plainContents, len(files))
	count := 0
	for i, f := range files {
		if err := yamlfile.Read([]byte(f.text), contents[i].decode); err != nil {
			return acl, fmt.Errorf("%s: %w", f.name, err)
		}
		global = append(global, contents[i].networks...)
		count += len(contents[i].accounts)
		for _, note := range contents[i].notes {
			acl.Notes = append(acl.Notes, f.name+": "+note)
		}
	}
	if count > access.MaxUsers {
		return acl, fmt.Errorf("%d accounts exceed the limit of %d users", count, access.MaxUsers)
	}
	var names []string
	entries := map[string][]PlainUser{}
	for i := range files {
		f := &files[i]
		for _, n := range contents[i].accounts {
			u := r.convertAccount(n, global, f)
			if !f.onlyCompared && !slices.Contains(names, u.Name) {
				names = append(names, u.Name)
			}
			entries[u.Name] = append(entries[u.Name], u)
		}
	}
	for _, name := range names {
		acl.Users = append(acl.Users, r.choose(entries[name]))
	}
	return acl, nil
}

// choose returns the user for the entries of one accessKey.
//
// Since 4.9.3, the files do not tell which entry is in effect. A broker that starts uses the first, in the order in which
// its file system lists conf/acl. When it reloads a changed file, it uses the last entry of that file, unless another
// file had the key before. Any choice could therefore grant too much, or revive an old secret.
func (r PlainRules) choose(entries []PlainUser) PlainUser {
	const maxPlaces = 5
	last := entries[len(entries)-1]
	if len(entries) == 1 {
		return last
	}
	var places []string
	for _, u := range entries[:min(len(entries), maxPlaces)] {
		places = append(places, fmt.Sprintf("%s:%d", u.file.name, u.line))
	}
	if len(entries) > maxPlaces {
		places = append(places, fmt.Sprintf("and %d more", len(entries)-maxPlaces))
	}
	repeated := "the accessKey is repeated (" + strings.Join(places, ", ") + ")"
	differs := func(u PlainUser) bool {
		return u.Err != nil || u.SecretKey != last.SecretKey || !reflect.DeepEqual(u.User, last.User)
	}
	switch {
	case r.oneFile:
		last.Notes = append(last.Notes, repeated+", and the last entry counts")
	case slices.ContainsFunc(entries, differs):
		return PlainUser{User: access.User{Name: last.Name}, Err: errors.New(repeated + " with differences. RocketMQ uses the first entry " +
			"after a start, but may use the last after a reload. Delete the entries that clients do not use, and import again")}
	}
	return last
}

// plainContents is what one file holds.
type plainContents struct {
	accounts []*yaml.Node
	networks []string // of globalWhiteRemoteAddresses
	notes    []string
}

func (c *plainContents) decode(d yamlfile.Document) error {
	if d.Root == nil || d.Rest != nil {
		return d.Rest
	}
	if err := checkKeys(d.Root); err != nil {
		return err
	}
	var top map[string]yaml.Node
	if d.Root.Decode(&top) != nil {
		return fmt.Errorf(`line %d: the accounts must follow a line "accounts:", and no top-level key may appear twice`, d.Root.Line)
	}
	patterns, err := scalars(top["globalWhiteRemoteAddresses"])
	c.networks, c.notes = convertWhite("globalWhiteRemoteAddresses", patterns)
	if err != nil {
		c.notes = append(c.notes, fmt.Sprintf("globalWhiteRemoteAddresses is left out: %v", err))
	}
	for _, key := range slices.Sorted(maps.Keys(top)) {
		if strings.HasSuffix(key, "Perms") { // without its denials, the account would get more than its author meant
			return fmt.Errorf("line %d: a list of permissions is outside any account; indent it", top[key].Line)
		}
		if !slices.Contains([]string{"accounts", "globalWhiteRemoteAddresses", "dataVersion"}, key) {
			c.notes = append(c.notes, fmt.Sprintf("the key near line %d is not one of RocketMQ's, and is ignored", top[key].Line))
		}
	}
	accounts := resolved(top["accounts"])
	if accounts.Kind != yaml.SequenceNode && !isNull(accounts) {
		return fmt.Errorf("line %d: accounts must be a list, in which each account starts with a hyphen", accounts.Line)
	}
	c.accounts = accounts.Content
	return nil
}

// checkKeys rejects a key of a mapping that only looks right. YAML reads an indentation of no-break spaces as part of the key, so
// ignoring it as unknown would drop a permission or a denial.
func checkKeys(mapping *yaml.Node) error {
	isHidden := func(r rune) bool { return r >= utf8.RuneSelf && (unicode.IsSpace(r) || unicode.Is(unicode.Cf, r)) }
	for i := 0; i < len(mapping.Content); i += 2 {
		if key := mapping.Content[i]; strings.ContainsFunc(key.Value, isHidden) {
			return fmt.Errorf("line %d: the key has a no-break, full-width or invisible space; type the line again", key.Line)
		}
	}
	return nil
}

// convertWhite returns the networks of a field's patterns, with notes for the user.
func convertWhite(field string, patterns []string) (networks, notes []string) {
	for _, pattern := range patterns {
		if strings.TrimSpace(pattern) == "" {
			continue
		}
		converted, err := whiteNetworks(pattern)
		if err != nil {
			notes = append(notes, fmt.Sprintf("%s: %v, and is left out", field, err))
		}
		for _, p := range converted {
			networks = append(networks, p.String())
		}
	}
	if len(networks) > 0 {
		notes = append(notes, fmt.Sprintf("%s let clients at %s do anything without a secret. Here they need a user's secret, "+
			"and may then send and consume whatever that user is not denied", field, strings.Join(networks, " ")))
	}
	return networks, notes
}

func (r PlainRules) convertAccount(n *yaml.Node, global []string, f *plainFile) PlainUser {
	a, notes, err := r.readAccount(n)
	if err != nil {
		u := PlainUser{Err: fmt.Errorf("%s: %w", f.name, yamlfile.Explain(f.text, err)), file: f, line: n.Line}
		u.Name = a.AccessKey
		if checkUser(u.User) != nil { // a wrongly indented secret can become part of the name
			u.Name = fmt.Sprintf("(%s:%d)", f.name, n.Line)
		}
		return u
	}
	rights, aboutRights := a.Rights(r)
	own, aboutAddresses := convertWhite("whiteRemoteAddress", []string{a.WhiteRemoteAddress})
	u := PlainUser{User: rights, SecretKey: a.SecretKey, Notes: slices.Concat(notes, aboutRights, aboutAddresses), file: f, line: n.Line}
	if u.Err = errors.Join(checkUser(u.User), access.CheckSecret(a.SecretKey)); u.Err != nil {
		return u
	}
	if from := slices.Compact(slices.Sorted(slices.Values(slices.Concat(own, global)))); len(from) > 0 && !u.Super {
		trusted := u.User
		trusted.Policies = append(slices.Clone(u.Policies), access.Policy{Resource: "*", Actions: pubSub, From: from})
		if err := checkUser(trusted); err != nil {
			u.Notes = append(u.Notes, fmt.Sprintf("the white addresses are left out: %v", err))
			return u
		}
		u.User = trusted
	}
	return u
}

// checkUser applies the broker's checks, so that a user is never created without its policies.
func checkUser(u access.User) error {
	r, err := access.Rules{}.PutUser(access.User{Name: u.Name, Secret: []byte{}})
	if err == nil {
		r, err = r.PutPolicies(u.Name, false, u.Policies, false)
	}
	if err == nil {
		_, err = r.PutPolicies(u.Name, true, u.Defaults, false)
	}
	return err
}

// readAccount decodes one account. It fails rather than drop a part, which may be a denial.
func (r PlainRules) readAccount(n *yaml.Node) (a PlainAccount, notes []string, err error) {
	var fields map[string]yaml.Node
	if n.Decode(&fields) != nil {
		return a, nil, fmt.Errorf("line %d: an account must consist of lines such as accessKey: NAME, with each key once", n.Line)
	}
	err = checkKeys(n)
	var admin string
	texts := map[string]*string{"accesskey": &a.AccessKey, "secretkey": &a.SecretKey, "whiteremoteaddress": &a.WhiteRemoteAddress,
		"admin": &admin, "defaulttopicperm": &a.DefaultTopicPerm, "defaultgroupperm": &a.DefaultGroupPerm}
	lists := map[string]*[]string{"topicperms": &a.TopicPerms, "groupperms": &a.GroupPerms}
	seen := map[string]bool{}
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		// Before 5.1.1, RocketMQ's JSON library matches field names in the same loose way.
		name, value := strings.ToLower(fieldName.Replace(key)), resolved(fields[key])
		var problem error
		mayChange := !r.typed && value.Style == 0 && strings.HasSuffix(name, "key")
		switch {
		case r.typed && !slices.Contains(accountKeys, key):
			key, problem = "the key", errors.New("is not one of RocketMQ's, so this version does not load the file")
		case texts[name] == nil && lists[name] == nil:
			notes = append(notes, fmt.Sprintf("the key near line %d is not one of RocketMQ's, and is ignored", value.Line))
		case seen[name]:
			problem = errors.New("is set twice")
		case isNull(value):
		case lists[name] != nil:
			*lists[name], problem = permEntries(value)
		case value.Kind != yaml.ScalarNode && name == "whiteremoteaddress":
			notes = append(notes, "whiteRemoteAddress is left out, because RocketMQ takes one pattern and not a list")
		case value.Kind != yaml.ScalarNode:
			problem = errors.New("must be a single value")
		case strings.ContainsRune(value.Value, utf8.RuneError):
			problem = errors.New("is not valid UTF-8; save the file in that encoding")
		case mayChange && (changedNumber.MatchString(value.Value) || date.MatchString(value.Value)):
			problem = errors.New("is a number or a date to RocketMQ before 5.1.1, which changes its digits; put the value that clients use in quotation marks")
		case strings.HasSuffix(name, "key") && placeholder.MatchString(value.Value):
			problem = errors.New("is a template's placeholder; import the file that the broker reads")
		case name != "secretkey" && strings.Contains(strings.ToLower(value.Value), "secretkey"):
			problem = errors.New("continues on the line of secretKey; check the indentation and the colons")
		default:
			*texts[name] = value.Value
		}
		seen[name] = true
		if problem != nil && err == nil {
			err = fmt.Errorf("line %d: %s %w", value.Line, key, problem)
		}
	}
	a.Admin = slices.Contains([]string{"true", "True", "TRUE", "yes", "Yes", "YES", "on", "On", "ON"}, admin)
	if !a.Admin && !slices.Contains([]string{"", "false", "no", "off"}, strings.ToLower(admin)) {
		notes = append(notes, "admin is neither true nor false, and is read as false")
	}
	if err == nil && min(utf8.RuneCountInString(a.AccessKey), utf8.RuneCountInString(a.SecretKey)) < minPlainKey {
		err = fmt.Errorf(`line %d: RocketMQ requires an accessKey and a secretKey of at least %d characters; use "contrail user create"`,
			n.Line, minPlainKey)
	}
	return a, notes, err
}

func permEntries(n yaml.Node) ([]string, error) {
	entries, err := scalars(n)
	if err != nil || slices.ContainsFunc(entries, func(e string) bool { return !permEntry.MatchString(e) }) {
		return nil, errors.New("must be a list of entries such as orders=PUB|SUB, one on each line")
	}
	return entries, nil
}

// scalars returns the items of a list, which may be missing.
func scalars(n yaml.Node) (all []string, err error) {
	if n = resolved(n); !isNull(n) && n.Decode(&all) != nil {
		return nil, fmt.Errorf("line %d must start a list of single values", n.Line)
	}
	return all, nil
}

func resolved(n yaml.Node) yaml.Node {
	if n.Kind == yaml.AliasNode {
		return *n.Alias
	}
	return n
}

func isNull(n yaml.Node) bool { return n.IsZero() || n.Tag == "!!null" }
