package httpapi

import (
	"hash/maphash"
	"net/http"
	"sync"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

// registering lets the registrations of one service follow each other, so that the undoing of one never removes another.
// Those of different services mostly get different locks, and then share a save.
type registering [64]sync.Mutex

var registeringSeed = maphash.MakeSeed()

// register is [catalogue.change] for the registration of a service, or of one of its checks. As in Consul, a registration
// that the disk does not take is undone, since the application has been told that it has failed. Other changes stay in
// effect, because they may say that an instance must not be used.
func (c *catalogue) register(r *http.Request, serviceID string, may, call func(*catalog.Catalog) error) error {
	turn := &c.registering[maphash.String(registeringSeed, serviceID)%uint64(len(c.registering))]
	turn.Lock()
	defer turn.Unlock()
	var revert func()
	err := c.apply(may, func(own *catalog.Catalog) (err error) {
		revert, err = own.Revertible(serviceID, func() error { return call(own) })
		return err
	})
	if err != nil {
		return err
	}
	err = c.flush(r.Context())
	switch {
	case err == nil:
		return nil
	case r.Context().Err() != nil: // the client has left without an answer, and the disk may be fine
		return Unsaved(err)
	}
	revert()
	return refuse(http.StatusInternalServerError, api.ReasonUnsaved, "the registration was undone, because it cannot be saved: "+err.Error())
}
