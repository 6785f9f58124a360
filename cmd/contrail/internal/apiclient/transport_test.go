package apiclient

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

type countingTransport struct{ requests int }

func (c *countingTransport) RoundTrip(*http.Request) (*http.Response, error) {
	c.requests++
	return &http.Response{}, nil
}

func TestPlaintextStaysOnThisMachine(t *testing.T) {
	for url, allowed := range map[string]bool{
		"https://mq.example:8080": true, "http://127.0.0.1:8080": true, "http://localhost:8080": true,
		"http://[::1]:8080": true, "http://mq.example:8080": false, "http://192.0.2.1:8080": false,
	} {
		next := &countingTransport{}
		_, err := httpsOnly{next}.RoundTrip(httptest.NewRequest(http.MethodGet, url, nil))
		if (err == nil) != allowed || (next.requests == 1) != allowed {
			t.Errorf("%s: %v after %d requests", url, err, next.requests)
		}
	}
}
