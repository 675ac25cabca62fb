package federation

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/tlsfiles"
)

const (
	// probePath is requested once in probeEvery from each remote gateway. One that does not answer within
	// probeTimeout is given up, with all its requests. That leaves room for three lost packets in a row
	// between continents.
	probePath    = api.Prefix + "link"
	probeEvery   = time.Second
	probeTimeout = 3 * time.Second
	// rttSamples is how many probes the round trip is the least of. Queues only ever add to it.
	rttSamples = 5
	// problemMax bounds the text of a problem, which a gateway publishes.
	problemMax = 300

	fromHeader   = "X-Hearsay-Datacenter" // of the gateway that asks
	sourceHeader = "X-Hearsay-Source"
	cutOffHeader = "X-Hearsay-Cut-Off" // in the response to a probe; see [GatewayConfig]
	indexHeader  = "X-Consul-Index"
)

// link is the way from this gateway to those of another datacenter. It is safe for concurrent use.
type link struct {
	own, name string
	files     *tlsfiles.Store
	log       *slog.Logger
	changed   func() // is called after each probe
	requests  atomic.Uint64

	mu    sync.Mutex
	peers []*peer // the one in use is the first that has a connection
}

// peer is a remote gateway. The lock of the link guards it.
type peer struct {
	addr    string
	conn    *http.ClientConn // nil unless the last probe has succeeded
	trips   []time.Duration
	cutOff  bool   // by its last probe
	phase   *phase // set before conn is
	problem string
}

// keep keeps a connection to a remote gateway until ctx ends.
func (l *link) keep(ctx context.Context, p *peer) {
	for rest := time.Duration(0); pause(ctx, rest); rest = probeEvery {
		if err := l.connect(ctx, p); ctx.Err() == nil {
			l.report(p, nil, 0, err)
		}
	}
}

// connect opens a connection, and probes it until that fails.
func (l *link) connect(ctx context.Context, p *peer) error {
	transport := &http.Transport{TLSClientConfig: l.files.Client(), Protocols: new(http.Protocols), DisableCompression: true}
	transport.Protocols.SetHTTP2(true)
	transport.TLSClientConfig.ServerName = CertificateName(l.name)
	// By default a certificate of a CA that the server does not name is withheld, and its log would say that there is none.
	own := &transport.TLSClientConfig.Certificates[0]
	transport.TLSClientConfig.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return own, nil }
	transport.TLSClientConfig.VerifyConnection = func(s tls.ConnectionState) error { return checkCertificate(&s, l.name) }
	dialing, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := transport.NewClientConn(dialing, "https", p.addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	for {
		begun := time.Now()
		probing, cancel := context.WithTimeout(ctx, probeTimeout)
		resp, err := l.exchange(probing, conn, Request{Method: http.MethodGet, Path: probePath})
		if cancel(); err == nil && resp.Status != http.StatusOK {
			err = errors.New(textOf(resp))
		}
		if err != nil {
			return err
		}
		if l.hasBetter(p, resp) {
			return errors.New("it is partitioned from its cluster, or its data is not current")
		}
		if l.report(p, conn, time.Since(begun), nil); !pause(ctx, probeEvery) {
			return ctx.Err()
		}
	}
}

// hasBetter notes whether a remote gateway is cut off or stale, and reports whether another should be
// used in its place.
func (l *link) hasBetter(p *peer, probe *Response) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	p.phase = p.phase.next(probe.isStale())
	p.cutOff = probe.isStale() || probe.Header.Get(cutOffHeader) != ""
	return p.cutOff && slices.ContainsFunc(l.peers, func(other *peer) bool { return other.conn != nil && !other.cutOff })
}

// report takes the result of a probe.
func (l *link) report(p *peer, conn *http.ClientConn, trip time.Duration, err error) {
	defer l.changed()
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil {
		if p.conn == nil {
			l.log.Info("connected to a remote gateway", "datacenter", l.name, "addr", p.addr, "rtt", trip)
			// It goes to the end, so that the link stays with the gateway in use.
			l.peers = append(slices.DeleteFunc(l.peers, func(other *peer) bool { return other == p }), p)
		}
		p.conn, p.problem, p.trips = conn, "", append(p.trips[max(len(p.trips)+1-rttSamples, 0):], trip)
		return
	}
	problem := problemOf(err)
	if problem != p.problem {
		l.log.Warn("remote gateway cannot be used", "datacenter", l.name, "addr", p.addr, "err", problem)
	}
	p.conn, p.problem, p.trips = nil, problem, nil
}

// problemOf returns a text that stays the same while the cause does: it has no local port.
func problemOf(err error) string {
	if errors.Is(err, context.DeadlineExceeded) {
		return "no response within " + probeTimeout.String()
	}
	text := err.Error()
	if _, after, found := strings.Cut(text, "->"); found {
		_, text, _ = strings.Cut(after, ": ")
	}
	return strings.ToValidUTF8(text[:min(len(text), problemMax)], "")
}

func (l *link) state() linkState {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := linkState{State: api.LinkDown}
	for _, p := range l.peers {
		switch {
		case p.conn != nil:
			return linkState{State: api.LinkUp, RTT: slices.Min(p.trips).Round(time.Microsecond)}
		case p.problem == "":
			s.State = api.LinkConnecting
		case s.Problem == "":
			s.Problem = p.addr + ": " + p.problem
		}
	}
	return s
}

// connections returns copies of the peers that can be asked.
func (l *link) connections() (all []peer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.peers {
		if p.conn != nil && p.conn.Err() == nil {
			all = append(all, *p)
		}
	}
	return all
}

// do is a [doer]. It repeats a read at the other remote gateways if one fails, but never a write.
func (l *link) do(ctx context.Context, req Request) (resp *Response, err error) {
	err = errors.New("its link is down")
	for _, p := range l.connections() {
		l.requests.Add(1)
		resp, err = l.ask(ctx, &p, req)
		if err == nil && isUnavailable(resp) {
			err = errors.New(textOf(resp))
		}
		if err == nil || !isRead(req.Method) || ctx.Err() != nil {
			break
		}
	}
	return resp, err
}

// ask sends a request to one remote gateway. A blocking query waits only while that is as current or as
// stale as it was for the last response.
func (l *link) ask(ctx context.Context, p *peer, req Request) (*Response, error) {
	ctx, cancel := context.WithTimeout(ctx, req.timeout())
	defer cancel()
	if req.Index != 0 && req.wasStale == p.phase.stale {
		blocking, interrupt := context.WithCancel(ctx)
		defer interrupt()
		defer context.AfterFunc(p.phase.over, interrupt)()
		if resp, err := l.exchange(blocking, p.conn, req); err == nil || p.phase.over.Err() == nil {
			return resp, err
		}
	}
	req.Index = 0
	return l.exchange(ctx, p.conn, req)
}

// isUnavailable reports whether a response says that its agent is loading, too old or stopping.
func isUnavailable(resp *Response) bool {
	reason := api.Reason(resp.Header.Get(api.ReasonHeader))
	return resp.Status >= http.StatusInternalServerError && (reason == api.ReasonNotReady || reason == api.ReasonStale || reason == api.ReasonClosed)
}

func textOf(resp *Response) string {
	return strings.TrimSpace(string(resp.Body[:min(len(resp.Body), problemMax)]))
}

func (l *link) exchange(ctx context.Context, conn *http.ClientConn, req Request) (*Response, error) {
	query := req.Query
	if req.Index != 0 {
		query = strings.TrimPrefix(query+"&"+url.Values{"index": {strconv.FormatUint(req.Index, 10)}, "wait": {req.Wait.String()}}.Encode(), "&")
	}
	out, err := http.NewRequestWithContext(ctx, req.Method, "https://"+CertificateName(l.name)+req.Path+"?"+query, bytes.NewReader(req.Body))
	if err != nil {
		return nil, errors.New("the request is malformed") // the cause would show its path
	}
	out.Header = http.Header{fromHeader: {l.own}, sourceHeader: {req.Source}, http.CanonicalHeaderKey(api.TokenHeader): {req.Token}}
	in, err := conn.RoundTrip(out)
	if err != nil {
		return nil, err
	}
	defer in.Body.Close()
	resp := &Response{Status: in.StatusCode, Header: in.Header, Source: in.Header.Get(sourceHeader)}
	if resp.Body, err = io.ReadAll(io.LimitReader(in.Body, bodyMax+1)); err != nil {
		return nil, err
	}
	if len(resp.Body) > bodyMax {
		return &Response{
			Status: http.StatusInternalServerError, Header: http.Header{"Content-Type": {"text/plain; charset=utf-8"}},
			Body: fmt.Appendf(nil, "the response has more than %d bytes, which is too much for a link\n", bodyMax),
		}, nil
	}
	resp.Index, _ = strconv.ParseUint(in.Header.Get(indexHeader), 10, 64) // 0 if there is none
	for name := range resp.Header {
		if !isPassedOn(name) {
			delete(resp.Header, name)
		}
	}
	return resp, nil
}

// isPassedOn reports whether clients get a header of a remote gateway.
func isPassedOn(name string) bool {
	return name == "Content-Type" || name == "Location" || name == "Allow" ||
		name != indexHeader && name != sourceHeader && (strings.HasPrefix(name, "X-Consul-") || strings.HasPrefix(name, "X-Hearsay-"))
}
