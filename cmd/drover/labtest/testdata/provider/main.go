// Provider is an OpenID Connect provider for the lab tests: zitadel's, with its example's storage and login form.
//
//	provider ISSUER ADDRESS USER=GROUP,GROUP…
//
// It serves plain HTTP at ADDRESS. Each user's password is "only-for-the-lab". It has the public clients "kubernetes" and
// "other".
package main

import (
	"context"
	"log"
	"net/http"
	"os"
	"strings"

	"github.com/zitadel/oidc/v3/example/server/exampleop"
	"github.com/zitadel/oidc/v3/example/server/storage"
	"github.com/zitadel/oidc/v3/pkg/oidc"
	"github.com/zitadel/oidc/v3/pkg/op"
)

// users has the groups of each user.
type users map[string][]string

func (u users) GetUserByID(id string) *storage.User {
	if u[id] == nil {
		return nil
	}
	return &storage.User{ID: id, Username: id, Password: "only-for-the-lab"}
}

func (u users) GetUserByUsername(name string) *storage.User { return u.GetUserByID(name) }
func (users) ExampleClientID() string                       { return "service" }

// withGroups adds the claim groups to ID tokens.
type withGroups struct {
	*storage.Storage
	users users
}

func (s withGroups) SetUserinfoFromRequest(ctx context.Context, info *oidc.UserInfo, r op.IDTokenRequest, scopes []string) error {
	info.AppendClaims("groups", s.users[r.GetSubject()])
	return s.Storage.SetUserinfoFromRequest(ctx, info, r, scopes)
}

func main() {
	all := users{}
	for _, arg := range os.Args[3:] {
		name, groups, _ := strings.Cut(arg, "=")
		all[name] = strings.Split(groups, ",")
	}
	storage.RegisterClients(storage.NativeClient("kubernetes"), storage.NativeClient("other"))
	log.Fatal(http.ListenAndServe(os.Args[2], exampleop.SetupServer(os.Args[1], withGroups{storage.NewStorage(all), all}, nil, false)))
}
