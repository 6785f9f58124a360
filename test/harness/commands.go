package harness

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Need fails the test if a tool is missing or too old, and says how to install it.
func Need(t testing.TB, tool string) {
	t.Helper()
	buildOnce(t, "with "+tool, func() (string, error) {
		advice, err := exec.Command(filepath.Join(root(), "test/scripts/deps.sh"), "need", tool).CombinedOutput()
		if err != nil {
			return "", fmt.Errorf("%w: %s", err, advice)
		}
		return tool, nil
	})
}

// Run runs a command that must succeed, and returns its combined output.
func Run(t testing.TB, name string, args ...string) string {
	t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
	return string(out)
}

// Contrail runs a contrail command that must succeed, and returns its combined output.
func Contrail(t testing.TB, args ...string) string {
	t.Helper()
	return Run(t, Binary(t), args...)
}

// Get returns the body of a page of the console at address. Any status but 200 is an error.
func Get(address, path string) ([]byte, error) {
	client := http.Client{Timeout: time.Minute}
	r, err := client.Get("http://" + address + path)
	if err != nil {
		return nil, err
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if err == nil && r.StatusCode != http.StatusOK {
		err = fmt.Errorf("GET %s: %s: %s", path, r.Status, body)
	}
	return body, err
}

// API decodes the response to a GET request for /api/v1 + path into v.
func API(address, path string, v any) error {
	body, err := Get(address, "/api/v1"+path)
	if err != nil {
		return err
	}
	return json.Unmarshal(body, v)
}

// Post sends a JSON request to /api/v1 + path, and decodes the response into v. Any status but 200 is an error.
func Post(address, path, request string, v any) error {
	client := http.Client{Timeout: time.Minute}
	r, err := client.Post("http://"+address+"/api/v1"+path, "application/json", strings.NewReader(request))
	if err != nil {
		return err
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if err != nil || r.StatusCode != http.StatusOK {
		return fmt.Errorf("POST %s: %s: %s (%v)", path, r.Status, body, err)
	}
	return json.Unmarshal(body, v)
}
