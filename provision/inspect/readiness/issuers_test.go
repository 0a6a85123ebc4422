package readiness

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/droverctl/drover/inventory"
	"github.com/droverctl/drover/inventory/diag"
)

func TestDiscoveryOfProviders(t *testing.T) {
	srv := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch realm, file, _ := strings.Cut(r.URL.Path[1:], "/"); {
		case realm == "away":
			w.WriteHeader(http.StatusBadGateway)
		case realm == "unknown":
			w.WriteHeader(http.StatusNotFound)
		case file == "keys" && realm == "keyless":
			fmt.Fprint(w, `{"keys": []}`)
		case file == "keys":
			fmt.Fprint(w, `{"keys": [{}]}`)
		default:
			fmt.Fprintf(w, `{"issuer": "https://%s/%s", "jwks_uri": "https://%[1]s/%[2]s/keys"}`, r.Host, realm)
		}
	}))
	srv.Config.ErrorLog = log.New(io.Discard, "", 0)
	srv.StartTLS()
	defer srv.Close()
	for realm, want := range map[string]string{"corp": "", "corp/": "calls itself", "away": "502", "unknown": "404", "keyless": "no keys"} {
		f := discover(t.Context(), srv.Client(), inventory.OIDC{Issuer: srv.URL + "/" + realm})
		if (f == nil) != (want == "") || f != nil && (!strings.Contains(f.Text, want) || (f.Severity == diag.Warning) != (realm == "away")) {
			t.Errorf("%s: got %+v, want %q", realm, f, want)
		}
	}
	if f := discover(t.Context(), &http.Client{}, inventory.OIDC{Issuer: srv.URL + "/corp"}); f == nil || !strings.Contains(f.Fix, "CA") || f.Severity != diag.Error {
		t.Errorf("an unknown CA: %+v", f)
	}
}
