package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/sleep"
)

// Reload is what may change while an agent runs.
type Reload struct {
	// Seeds: the agent tries new ones until one answers, and uses all of them at the next start.
	Seeds []string
	// TokenFile is read again; empty: writes need no token any more.
	TokenFile string
	// ACLDefaultTokenFile is read again; empty: the anonymous token applies.
	ACLDefaultTokenFile string
}

// reloadJoin bounds one attempt to join new seeds. It leaves time for a slow lookup; see [hearsay.Node.Join].
const reloadJoin = 2 * time.Minute

// Reload applies new settings, and reads the definitions of services, the files for TLS and the file
// of the ring again. If one of these fails, it stays as it was.
func (a *Agent) Reload(r Reload) error {
	defer a.watches.files.Begin("a reload of the settings")()
	errs := []error{a.reloadToken(r.TokenFile), a.certs.reload(), a.loadDefaultToken(r.ACLDefaultTokenFile), a.audit.Reopen()}
	if a.keys != nil {
		a.keys.Look()
		errs = append(errs, a.ringFiles.check(a.ring.Cluster()))
	}
	if err := a.files.load(); err != nil {
		errs = append(errs, fmt.Errorf("%w: %w", ErrConfig, err))
	}
	fresh := slices.DeleteFunc(slices.Clone(r.Seeds), func(s string) bool { return slices.Contains(a.cfg.Seeds, s) })
	if err := (hearsay.Config{Name: a.cfg.Name, Insecure: true, Seeds: fresh}).Validate(); err != nil {
		errs = append(errs, fmt.Errorf("%w: %w", ErrConfig, err))
		return errors.Join(errs...)
	}
	all := new(slices.Clone(r.Seeds))
	a.seeds.Store(all)
	if len(fresh) > 0 {
		a.running.Go(func() { a.joinFresh(fresh, all) })
	}
	return errors.Join(errs...)
}

// onReload returns [Config.OnReload] for requests, which must get an answer also if a file hangs.
func (a *Agent) onReload() func() error {
	if a.cfg.OnReload == nil {
		return nil
	}
	return func() error { return a.watches.files.Do("a reload of the settings", a.cfg.OnReload) }
}

func (a *Agent) reloadToken(file string) error {
	if file == "" && a.cfg.RequireToken {
		return fmt.Errorf("%w: require-token needs a token-file", ErrConfig)
	}
	token, err := tokenIn(file)
	if err != nil {
		return err
	}
	a.http.SetToken(token)
	return nil
}

// joinFresh tries seeds until one answers, or another reload replaces the list that they are from.
func (a *Agent) joinFresh(seeds []string, list *[]string) {
	const firstPause, longestPause = 250 * time.Millisecond, 5 * time.Second // as for the seeds of a start
	for pause := firstPause; a.seeds.Load() == list; pause = min(2*pause, longestPause) {
		ctx, cancel := context.WithTimeout(a.ctx, reloadJoin)
		contacts, err := a.node.Join(ctx, seeds...)
		cancel()
		if err == nil {
			a.cfg.Logger.Info("new seeds joined", "contacts", contacts)
			return
		}
		if pause == firstPause {
			a.cfg.Logger.Warn("new seeds do not answer", "seeds", seeds, "err", err)
		}
		if !sleep.For(a.ctx, pause) {
			return
		}
	}
}
