package provision

import (
	"context"
	"fmt"

	"github.com/droverctl/drover/provision/internal/trust"
)

// warnOfKeys tells that the cluster's keys were read where a signature should have been enough.
func (s *Session) warnOfKeys() {
	if why := s.state.KeysRead; why != nil {
		s.Warnings = append(s.Warnings, fmt.Sprintf("the cluster's keys were read to look at it, as %v", why))
	}
}

// keys reads the cluster's keys, for a run that signs something. Looking goes without.
func (s *Session) keys(ctx context.Context) error {
	b := s.access.Bundle
	if s.state.CAHolder == "" || b.HasKeys() || !s.scope.Changes() {
		return nil
	}
	master, err := s.fleet.SecretsReader(ctx, s.state.CAHolder)
	if err != nil {
		return err
	}
	read, err := trust.Read(ctx, master)
	if err != nil {
		return err
	}
	if read.UID() != s.state.UID {
		return fmt.Errorf("%s has the keys of another cluster than a moment ago", s.state.CAHolder)
	}
	*b = *read
	return nil
}
