package locks

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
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
	if err != nil {
		return err
	}
	if own := s.etcd.storeID(); own != "" && own != id {
		return errOtherStore
	}
	return nil
}

// retryForeign notices when a member that had another store has been repaired. Requests would not, while their member works.
func (s *Store) retryForeign(ctx context.Context) {
	for index := range s.etcd.foreign.Range {
		if s.tryMember(ctx, &member{index: index.(int)}) == nil {
			s.etcd.foreign.Delete(index)
		}
	}
}

// readID makes one attempt to read idRow from a member.
func (c *client) readID(ctx context.Context, m *member, logIn func(context.Context) (string, error)) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	token, err := logIn(ctx)
	if err != nil {
		return "", err
	}
	r, err := c.exchange(ctx, m, token, c.idRequest())
	if err != nil {
		return "", err
	}
	return c.idIn(r.Responses[0].Page), nil
}

// OldVersions returns the versions of etcd's members that revoke renewed leases when the disk of their leader has hung.
// It leaves out members that do not respond.
func (s *Store) OldVersions(ctx context.Context) []string {
	versions := make([]string, len(s.cfg.URLs))
	var all sync.WaitGroup
	for i, url := range s.cfg.URLs {
		all.Go(func() { versions[i] = s.etcd.version(ctx, url) })
	}
	all.Wait()
	slices.Sort(versions)
	return slices.DeleteFunc(slices.Compact(versions), func(v string) bool { return !isOld(v) })
}

// isOld reports whether a version lacks the fix for etcd's issue 15247.
func isOld(version string) bool {
	var major, minor, patch int
	if _, err := fmt.Sscanf(version, "%d.%d.%d", &major, &minor, &patch); err != nil {
		return false
	}
	fixed := []int{3, 4, 31}
	if minor >= 5 {
		fixed = []int{3, 5, 13}
	}
	return slices.Compare([]int{major, minor, patch}, fixed) < 0
}

// version returns the version of a member, or "" if it is unknown.
func (c *client) version(ctx context.Context, url string) string {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(url, "/")+"/version", nil)
	if err != nil {
		return ""
	}
	resp, err := c.calls.RoundTrip(r)
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	var body struct{ EtcdServer string }
	_ = json.NewDecoder(io.LimitReader(resp.Body, 1<<10)).Decode(&body) // the version stays unknown
	return fmt.Sprintf("%.20s", body.EtcdServer)
}
