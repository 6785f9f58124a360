package migration

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/operations/rocketmq"
	"github.com/contrailmq/contrail/broker/protocol/brokerconf"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// outcomeReady is the outcome for an account in a dry run, which does not ask the cluster whether the user exists.
const outcomeReady = "ready"

const maxImportFileBytes = 4 << 20

// runFile imports one of RocketMQ's files, which it recognizes by its contents.
func (t *importer) runFile(out, errOut io.Writer, path string) error {
	if err := cli.CheckOutput(t.Output); err != nil {
		return err
	}
	text, err := readImportFile(path)
	if err != nil {
		return err
	}
	if rocketmq.IsPlainACL(text) || filepath.Base(path) == rocketmq.PlainACLName { // it is empty if conf/acl has all accounts
		rules, err := rocketmq.PlainRulesOf(t.fromVersion)
		if err != nil {
			return fmt.Errorf("--from-version: %w", err)
		}
		acl, err := rules.Read(path, text, readImportFile)
		if err != nil {
			return err
		}
		return t.plainACL(out, acl)
	}
	if f := brokerconf.Parse(text); f.Recognized() {
		return t.brokerConf(out, errOut, f)
	}
	return fmt.Errorf("%s has neither the keys of broker.conf, such as brokerName=broker-a, nor the accounts of plain_acl.yml", path)
}

func readImportFile(path string) (string, error) {
	text, err := config.ReadText(path, maxImportFileBytes)
	if strings.ContainsRune(text, 0) {
		return "", fmt.Errorf("%s is not text in a known encoding; save it as UTF-8", path)
	}
	// Comments are often in GBK. A value with such bytes is rejected later.
	return strings.ToValidUTF8(text, "\ufffd"), err
}

// plainACL creates the users of a plain_acl.yml.
func (t *importer) plainACL(out io.Writer, acl rocketmq.PlainACL) error {
	var here userSet
	if t.apply {
		var err error
		if here, err = fetchUsers(func(code int32) ([]byte, error) { return admin.Do(t.addr, code, nil) }); err != nil {
			return err
		}
		if len(here.users) == 0 {
			return errors.New("access control is off in this cluster; set access.mode to observe or enforce, and restart its nodes")
		}
	}
	results, count := []importResult{}, map[string]int{}
	for _, u := range acl.Users {
		r := t.account(u, &here)
		results = append(results, r)
		count[r.Outcome]++
	}
	for _, note := range acl.Notes {
		results = append(results, importResult{Kind: "file", Name: "all", Outcome: outcomeSkipped, Note: note})
	}
	head := "users: " + cmp.Or(summarizeOutcomes(count), "none in the file")
	if !t.apply {
		head += ". This was a dry run; pass --yes to create those that do not exist."
	}
	err := t.Show(out, results, head, func(out io.Writer) { printAccounts(out, results) })
	if n := count[outcomeRejected]; err == nil && n > 0 {
		err = fmt.Errorf("%d of %s rejected", n, format.Plural(len(acl.Users), "account"))
	}
	return err
}

func (t *importer) account(u rocketmq.PlainUser, here *userSet) importResult {
	if u.Err != nil {
		return importResult{Kind: "user", Name: u.Name, Outcome: outcomeRejected, Note: u.Err.Error()}
	}
	user := listedUser{Name: u.Name, Secret: u.SecretKey, Type: "Normal", Status: "enable"}
	if u.Super {
		user.Type = "Super"
	}
	acl := admin.UserPolicies{Subject: "User:" + u.Name}
	acl.Add("Custom", u.Policies)
	acl.Add("Default", u.Defaults)
	r := t.user(user, acl, here)
	switch {
	case !t.apply:
		r.Outcome, r.Note = outcomeReady, ""
	case r.Outcome == outcomeExists:
		r.Note = "the user keeps its present secret and policies"
	}
	r.Note = strings.TrimSpace(r.Note + "\n" + strings.Join(u.Notes, "\n"))
	return r
}

// printAccounts prints a paragraph for each result, because policies and notes are too long for a table.
func printAccounts(out io.Writer, results []importResult) {
	for _, r := range results {
		if r.Kind != "user" {
			fmt.Fprintf(out, "\nNote: %s\n", r.Note)
			continue
		}
		fmt.Fprintf(out, "\n%s: %s\n", r.Name, outcomeLabels[r.Outcome])
		for line := range strings.Lines(strings.TrimSpace(r.Settings + "\n" + r.Note)) {
			fmt.Fprintf(out, "  %s\n", strings.TrimSpace(line))
		}
	}
}
