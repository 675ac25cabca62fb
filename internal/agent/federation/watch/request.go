package watch

import (
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"strings"
	"time"
)

// Request is an HTTP request for another datacenter. Between agents it travels as JSON, so gateways
// of another release ignore what they do not know.
type Request struct {
	Datacenter string
	Method     string
	Path       string // escaped
	Query      string // encoded, and without the parameters that the other fields stand for
	Token      string
	Body       []byte `json:"-"`

	// A read with an Index is a blocking query that takes up to Wait. If Source is set, the index
	// counts only at the agent that [Response].Source names so, and any other answers at once.
	Index  uint64
	Source string
	Wait   time.Duration
	// Follow accepts a kept response as long as a blocking query keeps it current, and starts that query.
	Follow bool
	// Stale accepts the last response while the datacenter is unreachable.
	Stale bool `json:"-"`
	// Have is the [Sum] of a body that the caller has. The response then leaves that body out.
	Have string `json:",omitempty"`
	Lane Lane   `json:",omitempty"`
	// Heartbeat asks a gateway for [Response].Lags alone.
	Heartbeat bool `json:",omitempty"`
}

// Lane is a class of requests. Those of one never wait for those of the other.
// Each lane of a link has its own connection, so that heartbeats and failover do not wait behind bulk data.
type Lane uint8

// The lanes.
const (
	Bulk   Lane = iota
	Urgent      // DNS and failover
	Lanes
)

// Response is the answer of another datacenter. Its header and body are shared, and never change.
type Response struct {
	Status int
	Header http.Header
	Body   []byte `json:"-"`
	Same   bool   `json:",omitempty"` // the body is that of [Request].Have
	Index  uint64 // 0: none
	Source string // identifies the agent, and its run, to which the index belongs
	// Poll says that a blocking query would not see all changes, so the caller should read again in a while.
	Poll   bool   `json:",omitempty"`
	Rights Rights `json:",omitzero"`
	// Lag is how long ago the stage that answers had its last proof for the response. For a heartbeat,
	// Lags has the longest one of all that is waited for.
	Lag  time.Duration        `json:",omitempty"`
	Lags [Lanes]time.Duration `json:",omitzero"`
	// Staleness is set by the last stage. Between stages it travels in Header.
	Staleness `json:"-"`
}

// Watchable reports whether a response is a state that a blocking query can follow.
func (r *Response) Watchable() bool {
	return r.Index != 0 && (r.Status == http.StatusOK || r.Status == http.StatusNotFound)
}

// isEmpty reports whether a response has found nothing.
func (r *Response) isEmpty() bool {
	return r.Status == http.StatusNotFound || len(r.Body) <= len("null\n")
}

// Sum returns a name for a body.
func Sum(body []byte) string {
	sum := sha256.Sum256(body)
	return base64.RawURLEncoding.EncodeToString(sum[:15])
}

// Rights are what a datacenter says of a token.
type Rights struct {
	// Revision changes when any token of the datacenter may have lost a right.
	Revision string
	// View is equal for tokens that get the same responses; empty if the token shares none.
	View string
	// Catalog, unless it is empty, takes the place of View for nodes and services.
	Catalog string
	Expires time.Time `json:",omitzero"`
}

// Class returns a text that is equal for tokens that get the same responses for a path, or "".
func (r *Rights) Class(path string) string {
	if r.Catalog != "" && r.View != "" && (strings.HasPrefix(path, "/v1/health/") || strings.HasPrefix(path, "/v1/catalog/")) {
		return r.Catalog
	}
	return r.View
}

// Expired reports whether the token has.
func (r *Rights) Expired(now time.Time) bool { return !r.Expires.IsZero() && !now.Before(r.Expires) }
