package artifact

import (
	"bufio"
	"context"
	_ "embed"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/provision/host"
	"github.com/droverctl/drover/provision/internal/wait"
)

// This file asks whether downloads would work, by HEAD, which counts against no limit of pulls.

// askLimit is the time limit for asking a server about one download.
const askLimit = time.Minute

// Ask returns nil if this machine can get a release or a pinned image.
func (f Fetcher) Ask(ctx context.Context, d Download) *Failure {
	ctx, cancel := wait.WithTimeout(ctx, askLimit)
	defer cancel()
	if d.Name == "" {
		return f.login(ctx, d)
	}
	if d.Registry.Name != "" {
		_, failure := f.digestOf(ctx, d)
		return failure
	}
	resp, failure := f.request(ctx, http.MethodHead, d)
	if failure != nil && failure.Status != 0 { // only GET brings the server's words, and some servers refuse HEAD
		resp, failure = f.request(ctx, http.MethodGet, d)
	}
	if failure == nil {
		resp.Body.Close()
	}
	return failure
}

// request asks for a release. The caller closes the body of the response.
func (f Fetcher) request(ctx context.Context, method string, d Download) (*http.Response, *Failure) {
	client := *f.Client
	client.Transport = mirrorTransport{f.transport(d.CA), d}
	resp, failure := d.do(ctx, &client, method)
	if failure != nil || !strings.HasPrefix(resp.Header.Get("Content-Type"), "text/html") {
		return resp, failure
	}
	body := bufio.NewReader(resp.Body) // some servers call every file that
	if start, _ := body.Peek(512); method == http.MethodHead || strings.HasPrefix(http.DetectContentType(start), "text/html") {
		defer resp.Body.Close()
		return nil, d.refused(resp.StatusCode, body)
	}
	resp.Body = struct {
		io.Reader
		io.Closer
	}{body, resp.Body}
	return resp, nil
}

// do sends a request for d. The caller closes the body of the response.
func (d Download) do(ctx context.Context, client *http.Client, method string) (*http.Response, *Failure) {
	req, err := http.NewRequestWithContext(ctx, method, d.URL, nil)
	if err != nil {
		return nil, d.failed(err)
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, d.registryFailed(err)
	}
	if resp.StatusCode != http.StatusOK {
		defer resp.Body.Close()
		return nil, d.refused(resp.StatusCode, resp.Body)
	}
	return resp, nil
}

var (
	//go:embed curl.sh
	curlScript host.Code
	//go:embed ask.sh
	askScript host.Code
)

// CurlScript defines the shell function get, which runs curl with the variables of CurlVariables.
func CurlScript() host.Code { return curlScript }

// CurlVariables returns the variables that CurlScript needs. One is secret.
func CurlVariables(a inventory.Access) [][2]string {
	return [][2]string{{"login", a.Authorization()}, {"ca", a.CA}}
}

// manifestTypes are the forms of a manifest that containerd accepts. A registry says that it has no other.
const manifestTypes = "application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json, " +
	"application/vnd.docker.distribution.manifest.list.v2+json, application/vnd.docker.distribution.manifest.v2+json, */*"

// AskFrom has a host ask for downloads in one round trip, with its own routes, names, CAs and proxy. It returns those
// that fail. The command has their logins on its standard input. A host without curl asks nothing.
func AskFrom(ctx context.Context, h host.Reader, c *inventory.Cluster, all []Download) ([]*Failure, error) {
	var script host.Code
	for i, d := range all {
		accept, proxy := "*/*", ""
		if d.Registry.Name != "" {
			accept, proxy = manifestTypes, proxyOf(c, d.Registry)
		}
		script += host.Header("ask", append(CurlVariables(d.Access), [][2]string{
			{"number", strconv.Itoa(i)}, {"url", d.URL}, {"image", d.Registry.Name}, {"accept", accept}, {"proxy", proxy},
		}...)...) + curlScript + askScript
	}
	cmd := host.Script{Text: host.Whole(script), Limit: time.Duration(len(all)) * 2 * askLimit}.Cmd()
	return host.Query(ctx, h, "asking for downloads", cmd, func(res host.Result) (failures []*Failure, _ error) {
		if res.Exit != 0 {
			return nil, res.Err()
		}
		for line := range strings.Lines(string(res.Stdout)) {
			var i, status int
			if _, err := fmt.Sscanf(line, "%d %d", &i, &status); err != nil || i < 0 || i >= len(all) {
				continue // what a login shell prints
			}
			words := strings.TrimSpace(strings.SplitN(line+" ", " ", 3)[2])
			words, _, _ = strings.Cut(words, " More details here") // curl's advice
			untrusted := strings.Contains(words, "curl: (60)")
			if untrusted { // the status may be that of a redirect
				status = 0
			}
			failures = append(failures, &Failure{Download: all[i], Status: status, Untrusted: untrusted, Words: all[i].words(words)})
		}
		return failures, nil
	})
}

// proxyOf returns how containerd reaches a registry, for ask.sh.
func proxyOf(c *inventory.Cluster, r inventory.Registry) string {
	name, _, _ := strings.Cut(r.Host(), ":")
	switch p := ProxyOf(c); {
	case p.Direct || strings.Contains(","+p.Except+",", ","+name+","):
		return "none"
	case p.URL != "":
		return p.URL
	}
	return "systemd"
}
