package httpapi

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/maps"
	"github.com/hearsay-gossip/hearsay/internal/base/duration"
	"github.com/hearsay-gossip/hearsay/shard"
)

const (
	mapPath     = api.MapsPath + "{map}/"
	mapKeysPath = mapPath + "keys"
	mapKeyPath  = mapKeysPath + "/{key}" // the key may have slashes

	mapBackupPath, mapRestorePath = mapPath + "backup", mapPath + "restore"

	// mapPatience is how long a request waits for the owner of a key. That is enough for a crashed owner to be replaced on a LAN,
	// and lets the error reach a command before its default timeout.
	mapPatience = 10 * time.Second
)

var mapRead, mapWrite = onPath(acl.Map, acl.Read, "map"), onPath(acl.Map, acl.Write, "map")

// hearsayMapKeys serves the keys of sharded maps.
type hearsayMapKeys struct {
	*backend
	listings, largeWrites, batchReads, batchWrites turns
}

// mapKeyEndpoints returns its endpoints. Their source is ownState, since a map itself refuses the calls for which it lacks data.
func (s *Server) mapKeyEndpoints() []endpoint {
	h := &hearsayMapKeys{
		backend:     s.backend,
		listings:    newTurns("listings and backups of maps", listingsMax),
		largeWrites: newTurns("writes of large values", largeWritesMax),
		batchReads:  newTurns("reads of several keys", batchesMax),
		batchWrites: newTurns("writes of several keys", batchesMax),
	}
	return []endpoint{
		{"GET", mapKeyPath, s.onMap(h.get), mapRead, ownState, "The value of a key of a map, with its ETag; with wait, as soon as If-None-Match no longer names that", "wait all", nil, nil},
		{"PUT", mapKeyPath, s.onMap(h.put), mapWrite, ownState, "Set a key of a map to the body, if If-Match and If-None-Match hold; ttl=never removes its expiry", "ttl", anyBytes, struct{}{}},
		{"DELETE", mapKeyPath, s.onMap(h.delete), mapWrite, ownState, "Delete a key of a map, if If-Match and If-None-Match hold", "", nil, struct{}{}},
		{"POST", mapKeyPath, s.onMap(h.add), mapWrite, ownState, "Add a number to the decimal integer at a key of a map, or to 0; ttl applies only if this creates the key", "add ttl", nil, nil},
		{"GET", mapKeysPath, s.onMap(h.readMany), mapRead, ownState, "The entries with a prefix, or those of each key, in order as JSON lines, of which the last says whether they are complete; with watch, their changes follow instead", "prefix after limit key watch keys-only", nil, nil},
		{"PUT", mapKeysPath, s.onMap(h.putAll), mapWrite, ownState, "Write the entries in the body, which has JSON lines or an array; lines of a listing need its last line, and ttl is for those without an expiry", "ttl", anyBytes, api.MapWritten{}},
		{"DELETE", mapKeysPath, s.onMap(h.deleteAll), mapWrite, ownState, "Delete the keys of a map that begin with a prefix, which must not be empty, or with all every key", "prefix all", nil, api.MapDeleted{}},
		{"GET", mapBackupPath, s.onMap(h.backup), mapRead, ownState, "A backup of a map, in the format of package shard", "", nil, nil},
		{"PUT", mapRestorePath, s.onMap(h.restore), mapWrite, ownState, "Write the keys of the backup in the body to a map", "", anyBytes, struct{}{}},
	}
}

// onMap returns a handler that gives serve the map of the path. The error of a write says whether that may have taken effect.
func (s *Server) onMap(serve func(http.ResponseWriter, *http.Request, maps.Map) error) handler {
	strict := s.strict(with(s.mapOf, serve))
	return func(w http.ResponseWriter, r *http.Request) error {
		err := strict(w, r)
		if err == nil {
			return nil
		}
		refused := *mapRefusal(err)
		refused.Uncertain = refused.Uncertain || errors.Is(err, shard.ErrUncertain)
		if !isRead(r) && !refused.Uncertain {
			refused.Problem.Error += "; nothing was changed"
		}
		return &refused
	}
}

func (b *backend) mapOf(_ http.ResponseWriter, r *http.Request) (maps.Map, error) {
	if b.cfg.Maps == nil {
		return maps.Map{}, maps.ErrUnknown
	}
	return b.cfg.Maps.Lookup(r.PathValue("map"))
}

// mapErrors are the errors of maps. Only a missing key gets 404, since an agent cannot be sure that an unknown map has no keys.
var mapErrors = []struct {
	err    error
	status int
	reason api.Reason
}{
	{maps.ErrNotExposed, http.StatusForbidden, api.ReasonMapClosed},
	{maps.ErrNoInteger, http.StatusConflict, api.ReasonNoSum},
	{maps.ErrOverflow, http.StatusConflict, api.ReasonNoSum},
	{maps.ErrUnknown, http.StatusServiceUnavailable, api.ReasonUnknownMap},
	{shard.ErrFull, http.StatusInsufficientStorage, api.ReasonMapFull},
	{shard.ErrTooLarge, http.StatusRequestEntityTooLarge, api.ReasonValueLimit},
	{shard.ErrUnavailable, http.StatusServiceUnavailable, api.ReasonUnavailable},
	{shard.ErrTaken, http.StatusServiceUnavailable, api.ReasonUnavailable},
	{hearsay.ErrTooOld, http.StatusServiceUnavailable, api.ReasonTooOld},
	{hearsay.ErrDiskDegraded, http.StatusServiceUnavailable, api.ReasonUnavailable},
	{context.DeadlineExceeded, http.StatusServiceUnavailable, api.ReasonUnavailable},
	{shard.ErrClosed, http.StatusServiceUnavailable, api.ReasonClosed},
	{context.Canceled, http.StatusServiceUnavailable, api.ReasonClosed},
}

func mapRefusal(err error) *refusal {
	for _, known := range mapErrors {
		if errors.Is(err, known.err) {
			text := strings.Replace(err.Error(), context.DeadlineExceeded.Error(), "no answer within "+mapPatience.String(), 1)
			return &refusal{known.status, api.Problem{Error: text, Reason: known.reason}}
		}
	}
	if maps.IsBadBackup(err) {
		return &refusal{http.StatusBadRequest, api.Problem{Error: err.Error(), Reason: api.ReasonBadRequest}}
	}
	refused := refusalOf(err)
	if refused.Reason == api.ReasonInternal && errors.Is(err, shard.ErrUncertain) { // too few members have confirmed the write
		return &refusal{http.StatusServiceUnavailable, api.Problem{Error: err.Error(), Reason: api.ReasonUnavailable}}
	}
	return refused
}

// withLiteralMapKey returns a request in which the key of a map is escaped as one segment. [http.ServeMux] would take its
// doubled slashes and its dots for mistakes, and redirect the client to another key.
func withLiteralMapKey(r *http.Request) *http.Request {
	isClean := !strings.Contains(r.URL.Path, "//") && !strings.Contains(r.URL.Path, "/.")
	if isClean {
		return r
	}
	rest, isOfMap := strings.CutPrefix(r.URL.EscapedPath(), api.MapsPath)
	name, rest, _ := strings.Cut(rest, "/")
	key, isKey := strings.CutPrefix(rest, "keys/")
	if !isOfMap || !isKey {
		return r
	}
	r = r.Clone(r.Context())
	r.URL.RawPath = api.MapsPath + name + "/keys/" + strings.NewReplacer("/", "%2F", ".", "%2E").Replace(key)
	return r
}

// mapKeyOf returns the key in the path.
func mapKeyOf(r *http.Request) (string, error) {
	key := r.PathValue("key")
	return key, checkMapKey(key)
}

// checkMapKey refuses a key that is too long. It also refuses an empty one, which is more likely an unset variable.
func checkMapKey(key string) error {
	switch {
	case key == "":
		return noKey(nil, nil)
	case len(key) > shard.KeyMax:
		return refuse(http.StatusBadRequest, api.ReasonBadKey, "the key is longer than "+strconv.Itoa(shard.KeyMax)+" bytes")
	}
	return nil
}

// preconditions are the entity tags in the headers If-Match and If-None-Match (RFC 9110, section 13.1). A list is nil without its header.
type preconditions struct{ match, noneMatch []string }

func preconditionsOf(r *http.Request) (p preconditions, err error) {
	if p.match, err = etagsIn(r.Header, "If-Match"); err != nil {
		return p, err
	}
	p.noneMatch, err = etagsIn(r.Header, "If-None-Match")
	for i, tag := range p.noneMatch {
		p.noneMatch[i] = strings.TrimPrefix(tag, "W/") // a proxy may have weakened it
	}
	return p, err
}

// refuseConditions is for the writes that cannot honor a condition, and must not drop one silently.
func refuseConditions(r *http.Request) error {
	if r.Header["If-Match"] != nil || r.Header["If-None-Match"] != nil {
		return badRequest("If-Match and If-None-Match apply only to GET, PUT and DELETE of a single key")
	}
	return nil
}

// etagsIn reads a header. It restores the quotes that a shell may have removed, and refuses an empty header, with which a
// conditional write would be unconditional.
func etagsIn(h http.Header, name string) ([]string, error) {
	tags := itemsOf(h[name])
	if h[name] != nil && len(tags) == 0 {
		return nil, badRequest(name + ": want an ETag, or *")
	}
	for i, tag := range tags {
		if tag != "*" && !strings.HasSuffix(tag, `"`) {
			tags[i] = `"` + tag + `"`
		}
	}
	return tags, nil
}

func namesETag(list []string, etag string) bool {
	return etag != "" && (slices.Contains(list, etag) || slices.Contains(list, "*"))
}

func failedCondition(why string) error {
	return refuse(http.StatusPreconditionFailed, api.ReasonPrecondition, why)
}

// checkMatch returns an error unless If-Match holds.
func (p preconditions) checkMatch(etag string) error {
	switch {
	case p.match == nil || namesETag(p.match, etag):
		return nil
	case etag == "":
		return failedCondition("If-Match does not hold: the key does not exist")
	}
	return failedCondition("If-Match does not hold: the key has another ETag")
}

// ofWrite returns the condition of a write.
func (p preconditions) ofWrite() maps.Condition {
	if p.match == nil && p.noneMatch == nil {
		return nil
	}
	return func(etag string) error {
		switch err := p.checkMatch(etag); {
		case err != nil, !namesETag(p.noneMatch, etag):
			return err
		case slices.Contains(p.noneMatch, "*"):
			return failedCondition("the key already exists")
		}
		return failedCondition("If-None-Match does not hold: the key has that ETag")
	}
}

// isNews reports whether a key differs from what its reader has. A reader that names no ETag takes the key for missing.
func (p preconditions) isNews(etag string) bool {
	if p.noneMatch == nil {
		return etag != ""
	}
	return !namesETag(p.noneMatch, etag)
}

// get answers with the value of a key, or with ?all with its concurrent values in JSON.
func (h *hearsayMapKeys) get(w http.ResponseWriter, r *http.Request, m maps.Map) error {
	q := r.URL.Query()
	key, errKey := mapKeyOf(r)
	p, errHeader := preconditionsOf(r)
	all, errAll := flagOf(q, "all")
	wait, errWait := durationOf(q, "wait", 0, blockMax)
	if err := errors.Join(errKey, errHeader, errAll, errWait); err != nil {
		return err
	}
	values, err := h.read(r, m, key, p, wait, all)
	if err != nil {
		return err
	}
	if len(values) == 0 || values[0].Missing {
		return refuse(http.StatusNotFound, api.ReasonUnknownKey, "no such key: "+quote(key))
	}
	latest := &values[0]
	if err := p.checkMatch(latest.ETag); err != nil {
		return err
	}
	describeValue(w.Header(), latest)
	switch {
	case !p.isNews(latest.ETag):
		w.WriteHeader(http.StatusNotModified)
	case all:
		writeJSON(w, http.StatusOK, values)
	default:
		asDownload(w.Header())
		w.Header().Set("Content-Length", strconv.Itoa(len(latest.Value)))
		_, _ = w.Write(latest.Value) // an error means that the client is gone
	}
	return nil
}

// read returns the value of a key, or all its values, once the key is news to its reader or the wait is over.
func (h *hearsayMapKeys) read(r *http.Request, m maps.Map, key string, p preconditions, wait time.Duration, all bool) ([]api.MapEntry, error) {
	read := m.ReadNear
	isConditional := r.Header.Get("If-Match") != "" || r.Header.Get("If-None-Match") != ""
	if isConditional || wait > 0 { // a near copy may be older than the version that the client has
		read = m.Read
	}
	entry, err := patiently(r, key, read)
	if err == nil && wait > 0 && !p.isNews(entry.ETag) {
		entry, err = h.await(r, m, key, p, wait)
	}
	if err == nil && all && entry.Concurrent > 0 {
		return patiently(r, key, m.ReadApart)
	}
	return []api.MapEntry{entry}, err
}

func (h *hearsayMapKeys) await(r *http.Request, m maps.Map, key string, p preconditions, wait time.Duration) (api.MapEntry, error) {
	if err := h.waiters.mayWait(r); err != nil {
		return api.MapEntry{}, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), wait)
	defer cancel()
	entry, err := m.Await(ctx, key, p.isNews)
	if errors.Is(err, context.DeadlineExceeded) { // silence does not prove that the key is unchanged
		return patiently(r, key, m.Read)
	}
	return entry, err
}

func patiently[T any](r *http.Request, key string, read func(context.Context, string) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(r.Context(), mapPatience)
	defer cancel()
	return read(ctx, key)
}

func describeValue(h http.Header, e *api.MapEntry) {
	h.Set("ETag", e.ETag)
	if !e.Expires.IsZero() {
		h.Set(api.ExpiresHeader, e.Expires.Format(time.RFC3339Nano))
	}
	if e.Concurrent > 0 {
		h.Set(api.ConcurrentHeader, strconv.Itoa(e.Concurrent))
	}
}

// asDownload marks an answer with bytes that a client has stored. As a page, they could act with the dashboard's token.
func asDownload(h http.Header) {
	h.Set("Content-Type", "application/octet-stream")
	h.Set("Content-Security-Policy", "default-src 'none'; sandbox")
}

// writeContext returns the context of a write. It goes on if the agent stops, since its outcome would otherwise be unknown.
func writeContext(r *http.Request) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(r.Context()), mapPatience)
}

func (h *hearsayMapKeys) put(w http.ResponseWriter, r *http.Request, m maps.Map) error {
	key, errKey := mapKeyOf(r)
	p, errHeader := preconditionsOf(r)
	ttl, errTTL := mapTTLOf(r.URL.Query())
	if err := errors.Join(errKey, errHeader, errTTL); err != nil {
		return err
	}
	body := http.MaxBytesReader(innermost(w), r.Body, shard.ValueMax)
	value, err := io.ReadAll(io.LimitReader(body, smallValueMax+1))
	if err == nil && len(value) > smallValueMax {
		if err := h.largeWrites.take(r); err != nil {
			return err
		}
		defer h.largeWrites.release()
		value, err = io.ReadAll(io.MultiReader(bytes.NewReader(value), body))
	}
	if err != nil {
		return bodyRefusal(err, "the value", api.ReasonValueLimit)
	}
	ctx, cancel := writeContext(r)
	defer cancel()
	etag, err := m.Write(ctx, key, value, ttl, p.ofWrite())
	if err == nil {
		w.Header().Set("ETag", etag)
	}
	return reply(w, struct{}{}, err)
}

// mapTTLOf reads ?ttl=. It refuses an empty one and 0, which would keep the value for longer than its writer expects.
func mapTTLOf(q url.Values) (time.Duration, error) {
	if !q.Has("ttl") {
		return 0, nil
	}
	if q.Get("ttl") == "never" {
		return shard.Forever, nil
	}
	ttl, err := duration.Parse(q.Get("ttl"))
	if err != nil || ttl <= 0 {
		return 0, badRequest("ttl: want a duration above 0, such as 30s, or never")
	}
	return ttl, nil
}

func (*hearsayMapKeys) delete(w http.ResponseWriter, r *http.Request, m maps.Map) error {
	key, errKey := mapKeyOf(r)
	p, errHeader := preconditionsOf(r)
	if err := errors.Join(errKey, errHeader); err != nil {
		return err
	}
	ctx, cancel := writeContext(r)
	defer cancel()
	return reply(w, struct{}{}, m.Remove(ctx, key, p.ofWrite()))
}

// add adds ?add= to a counter, and answers with the sum.
func (*hearsayMapKeys) add(w http.ResponseWriter, r *http.Request, m maps.Map) error {
	q := r.URL.Query()
	key, errKey := mapKeyOf(r)
	n, errNumber := addendOf(q)
	ttl, errTTL := mapTTLOf(q)
	if err := errors.Join(errKey, errNumber, errTTL, refuseConditions(r), refuseForm(r)); err != nil {
		return err
	}
	ctx, cancel := writeContext(r)
	defer cancel()
	sum, err := m.Add(ctx, key, n, ttl)
	if err == nil {
		write(w, http.StatusOK, plainText, strconv.AppendInt(nil, sum, 10))
	}
	return err
}

func addendOf(q url.Values) (int64, error) {
	text := strings.TrimPrefix(q.Get("add"), " ") // a plus that was not escaped arrives as a space
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || len(q["add"]) > 1 {
		return 0, badRequest("add: want one decimal integer of 64 bits, such as ?add=1; to set a value, use PUT")
	}
	return n, nil
}

// refuseForm refuses a POST that a page has made a browser send as a form; see [decode]. A POST without a body cannot be asked for
// a content type, and many clients give it that of a form. But only browsers ask for XHTML in return.
func refuseForm(r *http.Request) error {
	if strings.Contains(r.Header.Get("Accept"), "application/xhtml+xml") {
		return refuse(http.StatusForbidden, api.ReasonCrossOrigin, "the header Accept shows that a browser has sent a form")
	}
	return nil
}
