package locks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
)

// Examine contacts etcd for an operator, so that [Store.Status] is current. If requests work, it also tries each
// URL, because requests use a spare URL only after a failure. It returns an error for each URL that is unusable.
func (s *Store) Examine(ctx context.Context) error {
	s.etcd.login.failed.Clear() // the operator may have just corrected the user
	s.probe(ctx)
	if s.Status().Failure != "" {
		return nil
	}
	errs := make([]error, len(s.cfg.URLs))
	var all sync.WaitGroup
	for i := range errs {
		all.Go(func() {
			m := &member{index: i}
			if err := s.tryMember(ctx, m); isRefusal(err) {
				errs[i] = fmt.Errorf("%s: %w", s.cfg.URLs[i], err)
			} else if err != nil {
				errs[i] = s.etcd.explain(m, err)
			}
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

// tryMember checks that a member responds, and that it has the same data as the member in use. It never changes the
// shared login: a token from another etcd would make the agent's requests fail over to that etcd.
func (s *Store) tryMember(ctx context.Context, m *member) error {
	token := *cmp.Or(s.etcd.login.token.Load(), new(""))
	id, err := s.etcd.readID(ctx, m, func(context.Context) (string, error) { return token, nil })
	if err != nil && s.cfg.User != "" { // another etcd refuses the token, or blocks on it
		id, err = s.etcd.readID(ctx, m, func(ctx context.Context) (string, error) {
			password, err := s.cfg.Password()
			if err != nil {
				return "", err
			}
			return s.etcd.logIn(ctx, m, password)
		})
	}
	if own := s.id.Load(); err == nil && own != nil && *own != id {
		return errors.New("this member belongs to another etcd")
	}
	return err
}

// readID makes one attempt to read idRow from a member.
func (c *client) readID(ctx context.Context, m *member, logIn func(context.Context) (string, error)) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	token, err := logIn(ctx)
	if err != nil {
		return "", err
	}
	body := object{"success": []object{c.pageRequest(only(idRow), 1, 0)}}
	r, err := c.exchange(ctx, m, token, request{path: txnPath, body: body, pages: 1})
	if err != nil {
		return "", err
	}
	rows := make(map[string]row)
	c.addRows(rows, r.Responses[0].Page)
	return string(rows[idRow].value), nil
}
