package config

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"reflect"
	"strings"

	"github.com/contrailmq/contrail/broker/base/yamlfile"
)

// Logging configures the lines that a node prints. The settings in Config.Log are about the log of messages.
type Logging struct {
	Level  string `yaml:"level"`  // a key of logLevels, in any case
	Format string `yaml:"format"` // text or json, in any case
}

var logLevels = map[string]slog.Level{"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn,
	"warning": slog.LevelWarn, "error": slog.LevelError}

func (l Logging) check() error {
	if _, ok := logLevels[strings.ToLower(l.Level)]; !ok {
		return fmt.Errorf("invalid logging.level %q: must be debug, info, warn or error", l.Level)
	}
	if !l.JSON() && !strings.EqualFold(l.Format, "text") {
		return fmt.Errorf("invalid logging.format %q: must be text or json", l.Format)
	}
	return nil
}

// JSON reports whether each line must be a JSON object.
func (l Logging) JSON() bool { return strings.EqualFold(l.Format, "json") }

// Logger returns a logger that writes to w. An invalid setting counts as its default.
func (l Logging) Logger(w io.Writer) *slog.Logger {
	o := &slog.HandlerOptions{Level: logLevels[strings.ToLower(l.Level)]}
	if !l.JSON() {
		return slog.New(slog.NewTextHandler(w, o))
	}
	o.ReplaceAttr = stringersAsText
	return slog.New(slog.NewJSONHandler(w, o))
}

// stringersAsText makes values such as addresses and durations read as they do in the text format. The JSON handler
// would print a struct's fields, or nanoseconds without a unit.
func stringersAsText(_ []string, a slog.Attr) slog.Attr {
	if _, ok := a.Value.Any().(fmt.Stringer); ok && a.Value.Kind() != slog.KindTime {
		return slog.String(a.Key, a.Value.String())
	}
	return a
}

// SalvageLogging returns what can be read of the logging settings of an invalid configuration, so that its error is
// printed in the requested format.
func SalvageLogging(path string, environ []string, flags ...Override) Logging {
	var part struct{ Logging Logging }
	text, _ := os.ReadFile(path)
	_ = yamlfile.Read(text, func(d yamlfile.Document) error {
		if d.Root == nil {
			return nil
		}
		newReader(reflect.TypeFor[Config]()).expandDotted(d.Root)
		return d.Root.Decode(&part)
	})
	c := Config{Logging: part.Logging}
	_ = c.Override(environ, flags...)
	return c.Logging
}
