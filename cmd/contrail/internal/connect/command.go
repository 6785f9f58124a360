package connect

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"text/tabwriter"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Command returns the "contrail context" command. args validates arguments against a command's Use line.
func Command(args cobra.PositionalArgs) *cobra.Command {
	c := &cobra.Command{Use: "context", Short: "Save the addresses and credentials of clusters under names",
		Long: "Save the addresses and credentials of clusters under names.\n\n" +
			"A command takes each setting from the first source that has it: the flags, the context in --context, the " +
			"environment, and finally the context in $CONTRAIL_CONTEXT or the current context. That last source is skipped if " +
			"an earlier source gave an address. Contexts are kept in ~/.config/contrail/contexts.yaml on Linux, or in " +
			"$CONTRAIL_CONTEXTS_FILE."}
	c.AddCommand(addCommand(args), useCommand(), listCommand(args), showCommand(), &cobra.Command{
		Use: "delete NAME", Short: "Delete a context", Args: args, Example: "  contrail context delete prod",
		RunE: func(cmd *cobra.Command, args []string) error {
			return report(cmd, "deleted context "+args[0], func(f *contextFile) error {
				_, err := f.find(args[0])
				delete(f.Contexts, args[0])
				if f.Current == args[0] {
					f.Current = ""
				}
				return err
			})
		},
	})
	return c
}

// report edits the contexts, and prints done if that succeeds.
func report(cmd *cobra.Command, done string, edit func(*contextFile) error) error {
	if err := editContexts(edit); err != nil {
		return err
	}
	_, err := fmt.Fprintln(cmd.OutOrStdout(), done)
	return err
}

func addCommand(args cobra.PositionalArgs) *cobra.Command {
	var replace, embed bool
	c := &cobra.Command{
		Use: "add NAME", Short: "Save the address, credential and TLS flags of this command line as a context", Args: args,
		Long: "Save the address, credential and TLS flags of this command line as a context. It needs --broker or --server. " +
			"Files are saved by their path, and are read each time that the context is used.",
		Example: "  contrail context add prod --broker mq.example.com:10911 --ca-file ca.crt --access-key ann --secret-file ann.secret",
		RunE: func(cmd *cobra.Command, args []string) error {
			name := args[0]
			s, err := newContext(name, cmd.Flags(), embed)
			if err != nil {
				return err
			}
			done := fmt.Sprintf("saved context %s; pass --context %[1]s, or make it the default with contrail context use %[1]s", name)
			return report(cmd, done, func(f *contextFile) error {
				if _, exists := f.Contexts[name]; exists && !replace {
					return fmt.Errorf("context %s already exists; pass --replace to overwrite it", name)
				}
				f.Contexts[name] = s
				return nil
			})
		},
	}
	c.Flags().BoolVar(&replace, "replace", false, "overwrite a context that has this name")
	c.Flags().BoolVar(&embed, "embed-secret", false,
		"save the secret or token itself, from its file or from $"+secretKeyEnv+" or $"+tokenEnv)
	declare(c, savesFlags, nil)
	return Rejects(c, "context")
}

// newContext returns the context that the flags describe, after it has checked the files that they name.
func newContext(name string, flags *pflag.FlagSet, embed bool) (settings, error) {
	s, err := fromFlags(flags)
	if err != nil {
		return s, err
	}
	switch {
	case !contextName.MatchString(name) || utf8.RuneCountInString(name) > 64:
		return s, fmt.Errorf("invalid name %.100q: must be 1 to 64 letters, digits and . _ @ -, starting with a letter or digit", name)
	case !s.hasAddress():
		return s, errors.New("a context needs --broker or --server")
	}
	if err := checkAddresses(&s); err != nil {
		return s, err
	}
	complete := s
	switch env := fromEnvironment(); {
	case s.AccessKey != "" && !s.hasSecret() && embed:
		complete.Secret = env.Secret
	case s.AccessKey != "" && !s.hasSecret():
		complete.AccessKey = "" // the secret will come from the environment
	case s.AccessKey == "" && !s.hasToken() && embed:
		complete.Token = env.Token
	}
	as, err := complete.identity()
	if err != nil {
		return s, err
	}
	if embed {
		if !as.HasCredentials() {
			return s, fmt.Errorf("--embed-secret needs --access-key, --token-file or $%s", tokenEnv)
		}
		s.Secret, s.Token, s.SecretFile, s.TokenFile = as.User.SecretKey, as.Token, "", ""
	}
	for _, path := range []*string{&s.SecretFile, &s.TokenFile, &s.CAFile} {
		if *path == "" || strings.HasPrefix(*path, "~/") {
			continue
		}
		if info, err := os.Stat(*path); err == nil && !info.Mode().IsRegular() {
			return s, fmt.Errorf("%s cannot be read again later; use a regular file, or --embed-secret", *path)
		}
		if *path, err = filepath.Abs(*path); err != nil {
			return s, err
		}
	}
	return s, nil
}

func checkAddresses(s *settings) error {
	if strings.Contains(s.Server, "@") {
		return errors.New("--server must not contain credentials; pass --access-key and --secret-file")
	}
	if _, port, err := net.SplitHostPort(s.Broker); s.Broker != "" && (err != nil || port == "" || strings.Contains(s.Broker, "/")) {
		return fmt.Errorf("invalid --broker %q: must be HOST:PORT, such as %s", s.Broker, defaultBroker)
	}
	if u, err := url.Parse(s.Server); s.Server != "" && (err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "") {
		return fmt.Errorf("invalid --server %q: must start with https:// or http://", s.Server)
	}
	return nil
}

func useCommand() *cobra.Command {
	var none bool
	c := &cobra.Command{
		Use: "use [NAME]", Short: "Select the context for commands that are given no address", Args: cobra.MaximumNArgs(1),
		Example: "  contrail context use prod\n  contrail context use --none",
		RunE: func(cmd *cobra.Command, args []string) error {
			if none == (len(args) == 1) {
				return errors.New("pass either the name of a context or --none")
			}
			for _, name := range []string{brokerEnv, serverEnv, contextEnv} {
				if os.Getenv(name) != "" {
					cmd.PrintErrf("warning: $%s is set, and overrides the current context\n", name)
				}
			}
			if none {
				return report(cmd, "there is no current context", func(f *contextFile) error { f.Current = ""; return nil })
			}
			return report(cmd, "the current context is "+args[0], func(f *contextFile) error {
				_, err := f.get(args[0])
				f.Current = args[0]
				return err
			})
		},
	}
	c.Flags().BoolVar(&none, "none", false, "select no context, so that commands use this machine's node")
	return c
}

// A shownContext is a context without its secrets.
type shownContext struct {
	Name    string `json:"name"`
	Current bool   `json:"current"`
	settings
	Embedded bool `json:"embeddedSecret,omitempty"`
}

func (f *contextFile) shown(name string) shownContext {
	s := f.Contexts[name]
	if u, err := url.Parse(s.Server); err == nil && u.User != nil { // only in a file that was edited
		s.Server = u.Redacted()
	}
	return shownContext{name, name == cmp.Or(os.Getenv(contextEnv), f.Current), s, s.Secret != "" || s.Token != ""}
}

// showing completes a command that prints a value as JSON or text.
func showing(c *cobra.Command, get func(*contextFile, []string) (any, func(io.Writer), error)) *cobra.Command {
	output := c.Flags().String("output", "text", "output format: text or json")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if *output != "text" && *output != "json" {
			return fmt.Errorf("invalid --output %q: must be text or json", *output)
		}
		f, err := loadContexts()
		if err != nil {
			return err
		}
		v, text, err := get(&f, args)
		if err != nil {
			return err
		}
		if *output == "json" {
			return json.NewEncoder(cmd.OutOrStdout()).Encode(v)
		}
		w := tabwriter.NewWriter(cmd.OutOrStdout(), 0, 4, 2, ' ', 0)
		text(w)
		return w.Flush()
	}
	return c
}

func listCommand(args cobra.PositionalArgs) *cobra.Command {
	c := &cobra.Command{Use: "list", Short: "List the contexts", Args: args, Example: "  contrail context list"}
	return showing(c, func(f *contextFile, _ []string) (any, func(io.Writer), error) {
		all := []shownContext{}
		for _, name := range f.names() {
			all = append(all, f.shown(name))
		}
		return all, func(w io.Writer) {
			fmt.Fprintln(w, "CURRENT\tNAME\tBROKER\tSERVER\tUSER")
			for _, s := range all {
				mark, user := "", s.AccessKey
				if s.Current {
					mark = "*"
				}
				if s.hasToken() {
					user = "(API token)"
				}
				fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", mark, s.Name, cmp.Or(s.Broker, "-"), cmp.Or(s.Server, "-"), cmp.Or(user, "-"))
			}
		}, nil
	})
}

func showCommand() *cobra.Command {
	c := &cobra.Command{Use: "show [NAME]", Short: "Show a context, by default the current one, without its secrets",
		Args: cobra.MaximumNArgs(1), Example: "  contrail context show prod"}
	return showing(c, func(f *contextFile, args []string) (any, func(io.Writer), error) {
		name := cmp.Or(strings.Join(args, ""), os.Getenv(contextEnv), f.Current)
		if name == "" {
			return nil, nil, errors.New("there is no current context; name one, or select one with contrail context use")
		}
		_, err := f.find(name)
		s := f.shown(name)
		return s, func(w io.Writer) {
			row := func(label, value string, shown bool) {
				if shown && value != "" {
					fmt.Fprintf(w, "%s\t%s\n", label, value)
				}
			}
			row("context", name, true)
			row("broker", s.Broker, true)
			row("server", s.Server, true)
			row("access-key", s.AccessKey, true)
			row("secret-file", s.SecretFile, true)
			row("secret", "(hidden)", s.Secret != "")
			row("token-file", s.TokenFile, true)
			row("token", "(hidden)", s.Token != "")
			row("tls", "true", s.TLS != nil && *s.TLS)
			row("ca-file", s.CAFile, true)
			row("tls-server-name", s.ServerName, true)
			row("saved in", f.path, true)
		}, err
	})
}
