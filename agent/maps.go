package agent

import (
	"errors"
	"fmt"

	"github.com/hearsay-gossip/hearsay/internal/agent/maps"
	"github.com/hearsay-gossip/hearsay/internal/agent/mapstatus"
	"github.com/hearsay-gossip/hearsay/internal/base/memlimit"
	"github.com/hearsay-gossip/hearsay/shard"
)

func (c *Config) validateMaps() error {
	held, err := maps.ParseAll(c.Maps)
	err = errors.Join(err, maps.CheckFit(held, memlimit.OfProcess()))
	if len(c.Maps) > 0 && c.MaxMessageSize < maps.MessageMin {
		err = errors.Join(err, fmt.Errorf("maps need a max-message-size of at least %d", maps.MessageMin))
	}
	return err
}

func (a *Agent) startMaps() {
	held, _ := maps.ParseAll(a.cfg.Maps) // they are valid
	a.maps = maps.Start(a.node, held)
	a.maps.AnswerRemovals(a.ctx)
	a.mapStatus = mapstatus.Reader{Node: a.node, Opening: a.maps.Opening, NotHeld: a.mapsNotHeld}
	for _, one := range held {
		a.mapStatus.Shares = append(a.mapStatus.Shares, mapstatus.Share{Name: one.Name, Cache: one.Cache})
	}
	a.mapStatus.Answer(a.ctx)
}

// mapsNotHeld returns why the agent does not hold some maps of its settings, by their names.
func (a *Agent) mapsNotHeld() map[string]string {
	causes := map[string]string{}
	for _, f := range a.maps.Faults() {
		causes[f.Name] = fmt.Sprintf("this agent does not hold the map %q: %v", f.Name, f.Err)
	}
	return causes
}

// closeMaps closes the maps for a stop. It fails only if keys are lost: those on the disk return with the next start, and
// an agent in development mode is not expected to keep any without a disk.
func (a *Agent) closeMaps() error {
	err := a.maps.Close()
	if err != nil {
		a.cfg.Logger.Warn("the node leaves with keys that it could not hand over", "err", err)
	}
	if errors.Is(err, shard.ErrLastCopy) && a.cfg.DataDir == "" && a.cfg.Security != Dev {
		return err
	}
	return nil
}

// HandOverMaps implements httpapi.Agent.
func (s surface) HandOverMaps(force bool) (reopen func(), err error) {
	if !s.hasPeers() { // as with the KV store, the last agent leaves with its data
		return func() {}, nil
	}
	if err := s.maps.CheckHeirs(); err != nil && !force {
		return func() {}, err
	}
	return s.maps.HandOver()
}
