package apiclient

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/base/platform"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
	"github.com/contrailmq/contrail/ui/api"
)

// Export downloads an export to a file, or to the command's output if file is empty or "-". If the export is
// incomplete, it keeps the file and returns an error.
func (c *Console) Export(cmd *cobra.Command, path string, q url.Values, file string) error {
	return export(cmd, q, file, func(w io.Writer) (http.Header, error) { return c.Download(cmd.Context(), path, q, w) })
}

// ExportPost is like Export, for a POST request with body as JSON.
func (c *Console) ExportPost(cmd *cobra.Command, path string, q url.Values, body any, file string) error {
	b, err := json.Marshal(body)
	if err != nil {
		return err
	}
	return export(cmd, q, file, func(w io.Writer) (http.Header, error) {
		resp, err := c.open(cmd.Context(), http.MethodPost, path+"?"+q.Encode(), bytes.NewReader(b))
		if err != nil {
			return nil, err
		}
		defer resp.Body.Close()
		_, err = io.Copy(w, resp.Body)
		return resp.Trailer, err
	})
}

func export(cmd *cobra.Command, q url.Values, file string, fetch func(io.Writer) (http.Header, error)) (err error) {
	var truncated string
	download := func(w io.Writer) error {
		trailer, err := fetch(w)
		truncated, _ = url.QueryUnescape(trailer.Get(api.TruncatedTrailer))
		if hint, _ := url.QueryUnescape(trailer.Get(api.HintTrailer)); hint != "" {
			fmt.Fprintln(cmd.ErrOrStderr(), strings.Join(strings.Fields(hint), " "))
		}
		return err
	}
	switch out := cmd.OutOrStdout(); {
	case file != "" && file != "-":
		err = writeFile(file, download)
		if info, failed := os.Stat(file); err == nil && failed == nil && info.Mode().IsRegular() {
			fmt.Fprintf(cmd.ErrOrStderr(), "wrote %s, %s\n", file, format.Plural(info.Size(), "byte"))
		}
	case q.Get("format") == "xlsx" && terminal.Is(out):
		err = errors.New("xlsx is a binary format; write it to a file with --file")
	default:
		err = download(out)
	}
	if err == nil && truncated != "" {
		err = fmt.Errorf("the export is incomplete: %s", truncated)
	}
	return err
}

// writeFile replaces the named file with what write produces. A failed export leaves an existing file as it was.
func writeFile(name string, write func(io.Writer) error) error {
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() { // such as a pipe or /dev/null
		f, err := os.OpenFile(name, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		return errors.Join(write(f), f.Close())
	}
	f, err := os.CreateTemp(filepath.Dir(name), "."+filepath.Base(name)+"-*")
	if err != nil {
		return fmt.Errorf("--file %s: %w", name, err)
	}
	defer os.Remove(f.Name())
	if err := errors.Join(write(f), f.Close()); err != nil {
		return err
	}
	return platform.Rename(f.Name(), name)
}
