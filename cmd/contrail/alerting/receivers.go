package alerting

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/alerts/notify"
	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/ui/api"
)

func matchFlags(cmd *cobra.Command, m *policy.Match) {
	cmd.Flags().StringSliceVar(&m.Teams, "team", nil, "only alerts about the groups and topics of these teams")
	cmd.Flags().StringSliceVar(&m.Severities, "severity", nil, "only alerts with these severities")
	cmd.Flags().StringSliceVar(&m.Rules, "rule", nil, "only alerts of these rules, such as group-late or user-NAME")
	cmd.Flags().StringToStringVar(&m.Labels, "label", nil, "only alerts with these labels, such as consumer_group=billing-*")
}

func describeMatch(m *policy.Match) string {
	var parts []string
	for i, list := range [][]string{m.Teams, m.Severities, m.Rules} {
		if len(list) > 0 {
			parts = append(parts, []string{"team=", "severity=", "rule="}[i]+strings.Join(list, ","))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(m.Labels)) {
		parts = append(parts, name+"="+m.Labels[name])
	}
	return cmp.Or(strings.Join(parts, " "), "all")
}

func (c *client) receiverCommand() *cobra.Command {
	var save api.SaveReceiver
	var urlFile, secretFile string
	r := &save.Receiver
	set := &cobra.Command{
		Use: "set NAME", Short: "Create or replace a receiver", Args: cli.ArgsFromUse,
		Long: "Create or replace a receiver. Settings that you leave out are reset, except that the URL and the secret are kept. With access control, this needs a super user.\n\n" +
			"The URL and the secret are stored encrypted, and are never shown again. If you change the URL's host, the stored " +
			"secret is dropped. An Alertmanager groups and repeats alerts itself, so --group-wait and --repeat do not apply to " +
			"it.\n\n" +
			"The manual (docs/alerts.md) explains the types of receivers and how alerts are routed.",
		Example: "  contrail alerts receiver set payments --type dingtalk --url-file robot.url --receiver-secret-file robot.secret --team payments\n" +
			"  contrail alerts receiver set on-call --type email --url smtp://mail.example:587 --from contrail@example.com --to ops@example.com --severity critical --repeat 1h",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			r.Name = args[0]
			if urlFile != "" && save.URL != "" {
				return errors.New("pass either --url or --url-file, not both")
			}
			if urlFile != "" {
				if save.URL, err = config.ReadSecret(urlFile); err != nil {
					return fmt.Errorf("--url-file: %w", err)
				}
			}
			if secretFile != "" {
				secret, err := config.ReadSecret(secretFile)
				if err != nil {
					return fmt.Errorf("--receiver-secret-file: %w", err)
				}
				save.Secret = &secret
			}
			c.SendsSecret = save.URL != "" || save.Secret != nil
			return c.changeAlerting(cmd, &api.ChangeAlerting{Receivers: []api.SaveReceiver{save}})
		},
	}
	f := set.Flags()
	f.StringVar(&r.Type, "type", "", strings.Join(notify.Kinds, ", ")+" (required)")
	f.StringVar(&save.URL, "url", "", "the receiver's URL")
	f.StringVar(&urlFile, "url-file", "", "file with the URL, which keeps its token out of the shell's history")
	f.StringVar(&secretFile, "receiver-secret-file", "", "file with the signing secret or the SMTP password")
	f.StringVar(&r.From, "from", "", "for e-mail, the sender's address")
	f.StringSliceVar(&r.To, "to", nil, "for e-mail, the recipients' addresses")
	f.StringVar(&r.Language, "language", "", "language of the notifications: en (default) or zh")
	f.StringVar(&r.GroupWait, "group-wait", "", "how long to wait for further alerts before sending, up to 10m")
	f.StringVar(&r.Repeat, "repeat", "", "how often to resend an alert until it is acknowledged, at least 5m (default never)")
	matchFlags(set, &r.Match)
	test := &cobra.Command{
		Use: "test NAME", Short: "Send a test notification", Args: cli.ArgsFromUse,
		Long: "Send a test notification.\n\n" +
			"The notification is marked [test], and is never followed by one that says it has resolved. It comes from the node " +
			"that serves the console, which may not be the node that sends real alerts.",
		Example: "  contrail alerts receiver test payments",
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.Send(cmd, Path+"/receivers/"+url.PathEscape(args[0])+"/test", api.None{}, &api.None{},
				func(w io.Writer) { fmt.Fprintln(w, args[0], "accepted the test notification") })
		},
	}
	x := &cobra.Command{Use: "receiver", Short: "Manage where alerts are sent", RunE: cli.RejectUnknown}
	x.AddCommand(set, test, c.listAlerting("receiver", printReceivers),
		c.deleteAlerting("receiver", func(b *api.ChangeAlerting) *[]string { return &b.DeleteReceivers }))
	return x
}

func printReceivers(w io.Writer, all *api.Alerting) {
	terminal.WriteRow(w, "NAME", "TYPE", "HOST", "ALERTS", "REPEAT", "CHANGED", "BY")
	for i := range all.Receivers {
		saved := &all.Receivers[i]
		r := &saved.Receiver
		terminal.WriteRow(w, r.Name, r.Type, saved.Host, describeMatch(&r.Match), cmp.Or(r.Repeat, "never"),
			terminal.FormatTime(saved.Revision.At), saved.Revision.By)
	}
}

func (c *client) silenceCommand() *cobra.Command {
	var s policy.Silence
	var from, until string
	set := &cobra.Command{
		Use: "set NAME", Short: "Create or replace a silence, for one period or for certain times of day", Args: cli.ArgsFromUse,
		Long: "Create or replace a silence, for one period or for certain times of day.\n\n" +
			"If --end is not later than --start, the silence ends on the next day.",
		Example: "  contrail alerts silence set migration --team payments --from \"2027-01-09 02:00\" --until 3h --reason \"database migration\"\n" +
			"  contrail alerts silence set nights --severity warning --start 22:00 --end 07:00 --zone Asia/Shanghai --reason \"can wait\"",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			s.Name = args[0]
			if s.From, s.Until, err = parsePeriod(from, until, time.Now()); err != nil {
				return err
			}
			if until+s.Start+s.End == "" {
				return errors.New("pass --until, or --start, --end and --zone for a recurring silence")
			}
			return c.changeAlerting(cmd, &api.ChangeAlerting{Silences: []api.SaveSilence{{Silence: s}}})
		},
	}
	f := set.Flags()
	f.StringVar(&s.Reason, "reason", "", "why the alerts are silenced (required)")
	f.StringVar(&from, "from", "", "start of the period: a date and time, or a delay such as 2h (default now)")
	f.StringVar(&until, "until", "", "end of the period: a date and time, or its length, such as 3h")
	f.StringVar(&s.Start, "start", "", "time of day at which a recurring silence starts, such as 22:00")
	f.StringVar(&s.End, "end", "", "time of day at which it ends")
	f.StringSliceVar(&s.Days, "days", nil, "days on which it starts, such as sat,sun (default every day)")
	f.StringVar(&s.Zone, "zone", "", "time zone of --start and --end, such as Asia/Shanghai (required with them)")
	matchFlags(set, &s.Match)
	x := &cobra.Command{Use: "silence", Short: "Suppress notifications at planned times", RunE: cli.RejectUnknown}
	x.AddCommand(set, c.listAlerting("silence", printSilences),
		c.deleteAlerting("silence", func(b *api.ChangeAlerting) *[]string { return &b.DeleteSilences }))
	return x
}

// parsePeriod returns the times of --from and --until in Unix ms, or 0 for an empty one. Unlike in searches, a duration
// counts forward.
func parsePeriod(from, until string, now time.Time) (start, end int64, err error) {
	at := func(flag, text string, base time.Time) (int64, error) {
		if text == "" {
			return 0, nil
		}
		if _, isEpoch := parse.Epoch(text); !isEpoch {
			if d, err := parse.Duration(text); err == nil {
				return base.Add(d).UnixMilli(), nil
			}
		}
		t, err := parse.Time(text, now)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", flag, err)
		}
		return t.UnixMilli(), nil
	}
	if start, err = at("--from", from, now); err != nil {
		return 0, 0, err
	}
	end, err = at("--until", until, time.UnixMilli(cmp.Or(start, now.UnixMilli())))
	return start, end, err
}

func printSilences(w io.Writer, all *api.Alerting) {
	terminal.WriteRow(w, "NAME", "ACTIVE", "ALERTS", "WHEN", "REASON", "BY")
	for i := range all.Silences {
		saved := &all.Silences[i]
		s := &saved.Silence
		var when []string
		if s.Start != "" {
			when = append(when, fmt.Sprintf("%s %s-%s %s", cmp.Or(strings.Join(s.Days, ","), "daily"), s.Start, s.End, s.Zone))
		}
		if s.From != 0 {
			when = append(when, "from "+terminal.FormatTime(s.From))
		}
		if s.Until != 0 {
			when = append(when, "until "+terminal.FormatTime(s.Until))
		}
		terminal.WriteRow(w, s.Name, fmt.Sprint(saved.Active), describeMatch(&s.Match), strings.Join(when, " "), s.Reason, saved.Revision.By)
	}
}
