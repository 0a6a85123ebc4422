package loop

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/droverctl/drover/manifests"
)

// askLimit is more than the two checks of etcd in an API server's /readyz, which take 2 seconds each to fail.
const askLimit = 6 * time.Second

// Page returns the body at a URL, whatever its status. Each call has a connection of its own, and 6 seconds.
func Page(ctx context.Context, config *tls.Config, url string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	client := http.Client{Timeout: askLimit, Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	answer, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	page, err := io.ReadAll(io.LimitReader(answer.Body, 4<<20))
	return string(page), err
}

// EtcdPage is Page for a path of this master's etcd, such as /metrics. It uses the client port, because the inventory
// may move the port of the metrics.
func EtcdPage(ctx context.Context, path string) (string, error) {
	const dir = manifests.PKIDir + "/etcd/"
	ca, err := os.ReadFile(dir + "ca.crt")
	if err != nil {
		return "", err
	}
	pair, err := tls.LoadX509KeyPair(dir+"healthcheck-client.crt", dir+"healthcheck-client.key")
	if err != nil {
		return "", err
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{pair}}
	config.RootCAs.AppendCertsFromPEM(ca)
	return Page(ctx, config, fmt.Sprintf("https://127.0.0.1:%d%s", manifests.EtcdClientPort, path))
}
