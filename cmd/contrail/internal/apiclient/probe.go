package apiclient

import (
	"context"
	"net/http"
	"net/http/httptrace"
	"net/url"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/ui/api"
)

// Probe returns the URL under which the console at u accepts requests, and the ID of its node. It sends no credentials.
//
// A console rejects host names that console.hosts does not list. Without HTTPS, which needs the name, Probe then returns
// a URL with the IP address.
func Probe(ctx context.Context, u url.URL) (string, inspect.NodeID, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	dialed := u.Host
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(c httptrace.GotConnInfo) { dialed = c.Conn.RemoteAddr().String() }})
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String()+"/api/v1/session", nil)
	if err != nil {
		return "", "", err
	}
	req.Header.Set("User-Agent", api.CommandAgent)
	resp, err := send(req, admin.CurrentIdentity.Load().Verifying(), false)
	if err != nil {
		return "", "", err
	}
	defer resp.Body.Close()
	proxy, _ := http.ProxyFromEnvironment(req) // with a proxy, dialed is its address
	if resp.StatusCode == http.StatusMisdirectedRequest && u.Scheme == "http" && proxy == nil {
		u.Host = dialed
	}
	return u.String(), inspect.NodeID(resp.Header.Get(api.NodeHeader)), nil
}
