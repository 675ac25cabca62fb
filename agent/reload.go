package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/problem"
	"github.com/hearsay-gossip/hearsay/internal/base/hang"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

// Reload is what may change while an agent runs.
type Reload struct {
	// Seeds: the agent tries new ones until one answers, and uses all of them at the next start.
	Seeds []string
	// TokenFile is read again; empty: writes need no token any more.
	TokenFile string
	// ACLDefaultTokenFile is read again; empty: the anonymous token applies.
	ACLDefaultTokenFile string
	// Incomplete says that the caller could not read all its settings, or cannot apply them all.
	Incomplete bool
}

// reloadJoin bounds one attempt to join new seeds. It leaves time for a slow lookup; see [hearsay.Node.Join].
const reloadJoin = 2 * time.Minute

// Reload applies new settings, and reads the definitions of services, the files for TLS and the file
// of the ring again. If one of these fails, it stays as it was.
//
// A token is added or replaced in any case. It is removed only if r is complete and nothing else fails,
// since settings that were cut short look like a request to remove it. A token that stays for that reason is an error.
func (a *Agent) Reload(r Reload) error {
	defer a.watches.files.Begin("a reload of the settings")()
	errs := []error{a.certs.reload(), a.audit.Reopen()}
	if a.keys != nil {
		a.keys.Look()
		errs = append(errs, a.ringFiles.check(a.ring.Cluster()))
	}
	if err := a.files.load(); err != nil {
		errs = append(errs, fmt.Errorf("%w: %w", ErrConfig, err))
	}
	errs = append(errs, a.reloadSeeds(r.Seeds))
	if r.TokenFile == "" && a.cfg.RequireToken {
		errs = append(errs, fmt.Errorf("%w: require-token needs a token-file", ErrConfig))
	}
	tokens := []tokenSetting{
		{"token-file", r.TokenFile, &a.tokenFile, a.loadToken},
		{"acl-default-token-file", r.ACLDefaultTokenFile, &a.defaultTokenFile, a.loadDefaultToken},
	}
	for _, t := range tokens {
		if file := cmp.Or(t.wanted, *t.inForce.Load()); file != "" {
			errs = append(errs, t.use(file))
		}
	}
	whole := !r.Incomplete && errors.Join(errs...) == nil
	for _, t := range tokens {
		switch {
		case t.wanted != "" || *t.inForce.Load() == "":
		case whole:
			a.cfg.Logger.Warn("a reload has removed a token", "setting", t.name)
			errs = append(errs, t.use(""))
		default:
			errs = append(errs, fmt.Errorf("%w: %s stays in force, since the settings are empty or not all of them were applied", ErrConfig, t.name))
		}
	}
	if !whole && a.reloadFaults.rechecking.CompareAndSwap(false, true) {
		a.running.Go(a.recheckUntilValid)
	}
	return errors.Join(errs...)
}

// reloadFaults holds the lasting faults that reloads have revealed.
type reloadFaults struct {
	rechecking atomic.Bool            // recheckUntilValid is running
	start      atomic.Pointer[string] // why the next start would fail
	seeds      atomic.Pointer[string] // why the new seeds cannot be joined
}

// recheckUntilValid tracks whether the agent could start again after a failed reload. The operator may correct
// the mistake without another reload. A valid change that only needs a restart is not a fault.
func (a *Agent) recheckUntilValid() {
	defer a.reloadFaults.rechecking.Store(false)
	defer a.reloadFaults.start.Store(nil)
	for sleep.For(a.ctx, problem.Every) {
		err := a.recheck()
		if err == nil {
			return
		}
		if !errors.Is(err, hang.ErrHung) { // that is a problem of its own, and says nothing about the settings
			a.reloadFaults.start.Store(new(err.Error()))
		}
	}
}

// Reloaded returns the settings that are in force, of those that may change. Give them to the next
// start after [ErrRestart].
func (a *Agent) Reloaded() Reload {
	return Reload{Seeds: slices.Clone(*a.seeds.Load()), TokenFile: *a.tokenFile.Load(), ACLDefaultTokenFile: *a.defaultTokenFile.Load()}
}

// tokenSetting is a setting that names the file of a token, during a reload.
type tokenSetting struct {
	name    string
	wanted  string
	inForce *atomic.Pointer[string]
	load    func(file string) error
}

func (t tokenSetting) use(file string) error {
	err := t.load(file)
	if err == nil {
		t.inForce.Store(&file)
	}
	return err
}

// HasNewSeeds reports whether a reload has added a seed.
func (s surface) HasNewSeeds() bool {
	return slices.ContainsFunc(*s.seeds.Load(), func(seed string) bool { return !slices.Contains(s.cfg.Seeds, seed) })
}

func (a *Agent) reloadSeeds(seeds []string) error {
	fresh := slices.DeleteFunc(slices.Clone(seeds), func(s string) bool { return slices.Contains(a.cfg.Seeds, s) })
	if err := (hearsay.Config{Name: a.cfg.Name, Insecure: true, Seeds: fresh}).Validate(); err != nil {
		return fmt.Errorf("%w: %w", ErrConfig, err)
	}
	all := new(slices.Clone(seeds))
	a.seeds.Store(all)
	if len(fresh) > 0 {
		a.running.Go(func() { a.joinFresh(fresh, all) })
	}
	return nil
}

// onReload returns [Config.OnReload] for requests, which must get an answer also if a file hangs.
func (a *Agent) onReload() func() error {
	if a.cfg.OnReload == nil {
		return nil
	}
	return func() error { return a.watches.files.Do("a reload of the settings", a.cfg.OnReload) }
}

func (a *Agent) loadToken(file string) error {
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
	var failure *string
	defer func() { a.reloadFaults.seeds.CompareAndSwap(failure, nil) }() // a later reload may have its own failure
	for pause := firstPause; a.seeds.Load() == list; pause = min(2*pause, longestPause) {
		ctx, cancel := context.WithTimeout(a.ctx, reloadJoin)
		contacts, err := a.node.Join(ctx, seeds...)
		cancel()
		if err == nil {
			a.cfg.Logger.Info("new seeds joined", "contacts", contacts)
			return
		}
		if isOnlySelf(err) {
			// A seed host gets the same list as the other hosts. Keep trying, because a name may gain more addresses.
			a.reloadFaults.seeds.CompareAndSwap(failure, nil)
		} else {
			if failure == nil {
				a.cfg.Logger.Warn("new seeds do not answer", "seeds", seeds, "err", err)
			}
			failure = new("the seeds that were added by a reload do not respond: " + err.Error())
			a.reloadFaults.seeds.Store(failure)
		}
		if !sleep.For(a.ctx, pause) {
			return
		}
	}
}

// isOnlySelf reports whether a join has failed only because all its addresses belong to this node.
func isOnlySelf(err error) bool {
	var joined interface{ Unwrap() []error }
	if !errors.As(err, &joined) {
		return errors.Is(err, hearsay.ErrSelf)
	}
	return !slices.ContainsFunc(joined.Unwrap(), func(reason error) bool { return !errors.Is(reason, hearsay.ErrSelf) })
}
