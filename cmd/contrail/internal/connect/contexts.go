package connect

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/contrailmq/contrail/broker/base/platform"
	"github.com/contrailmq/contrail/broker/base/yamlfile"
)

// contextFile holds a user's contexts.
type contextFile struct {
	Current  string              `yaml:"current,omitempty"`
	Contexts map[string]settings `yaml:"contexts"`

	path string // empty if the user has no configuration directory
}

var contextName = regexp.MustCompile(`^[\pL\pN][\pL\pN._@-]*$`) // a bounded repetition would take milliseconds to compile

// loadContexts reads the user's contexts. A missing file holds none.
func loadContexts() (f contextFile, err error) {
	f.path = os.Getenv(contextsEnv)
	if dir, err := os.UserConfigDir(); f.path == "" && err == nil {
		f.path = filepath.Join(dir, "contrail", "contexts.yaml")
	}
	if _, err := os.Stat(f.path); err != nil { // also if the directory is another user's, as under sudo or in a container
		return f, nil
	}
	b, err := os.ReadFile(f.path)
	if err != nil {
		return f, err
	}
	if err := yamlfile.Read(b, f.decode); err != nil {
		return f, fmt.Errorf("%s is not a valid file of contexts: %w", f.path, err)
	}
	exposure := platform.Exposure(f.path)
	for name, s := range f.Contexts {
		if (s.Secret != "" || s.Token != "") && exposure != "" {
			return f, fmt.Errorf("%s holds the secret of context %s, but %s", f.path, name, exposure)
		}
	}
	return f, nil
}

var yamlLine = regexp.MustCompile(`line \d+`)

func (f *contextFile) decode(doc yamlfile.Document) error {
	d := yaml.NewDecoder(strings.NewReader(doc.Text))
	d.KnownFields(true)
	if err := d.Decode(f); err != nil && !errors.Is(err, io.EOF) {
		// The decoder's text can quote a secret.
		return fmt.Errorf("correct the key or the value in %s", cmp.Or(yamlLine.FindString(err.Error()), "the file"))
	}
	return nil
}

func (f *contextFile) names() []string { return slices.Sorted(maps.Keys(f.Contexts)) }

func (f *contextFile) find(name string) (settings, error) {
	s, ok := f.Contexts[name]
	if !ok {
		return s, fmt.Errorf("context %.100q does not exist; the saved ones are: %s", name, cmp.Or(strings.Join(f.names(), ", "), "none"))
	}
	return s, nil
}

// get returns a context that can be used.
func (f *contextFile) get(name string) (settings, error) {
	s, err := f.find(name)
	if err == nil && !s.hasAddress() {
		err = fmt.Errorf("context %s in %s has neither a broker nor a server", name, f.path)
	}
	return s, err
}

// editContexts replaces the file with the result of edit. Only its owner can read the new file.
func editContexts(edit func(*contextFile) error) error {
	f, err := loadContexts()
	if err != nil {
		return err
	}
	if f.path == "" {
		return fmt.Errorf("there is no configuration directory; set $HOME or $%s", contextsEnv)
	}
	if f.Contexts == nil {
		f.Contexts = map[string]settings{}
	}
	if err := edit(&f); err != nil {
		return err
	}
	b, err := yaml.Marshal(&f)
	if err != nil {
		return err
	}
	if real, err := filepath.EvalSymlinks(f.path); err == nil {
		f.path = real
	}
	if info, err := os.Stat(f.path); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("cannot save contexts in %s, which is not a regular file", f.path)
	}
	if err := os.MkdirAll(filepath.Dir(f.path), 0o700); err != nil {
		return err
	}
	tmp, err := platform.OpenFile(filepath.Join(filepath.Dir(f.path), ".contexts-"+rand.Text()), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer os.Remove(tmp.Name())
	_, err = tmp.Write(b)
	if err := errors.Join(err, tmp.Sync(), tmp.Close()); err != nil {
		return err
	}
	return platform.Rename(tmp.Name(), f.path)
}
