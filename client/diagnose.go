package client

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"iter"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// LogOptions say which lines of a log [Client.Log] returns, and in which form.
type LogOptions struct {
	Level string // least level: debug, info, warn or error; empty: info
	JSON  bool   // one object a line, else text
}

// Log returns the lines that the agent logs from now on, whatever the level of its own log is. The
// sequence ends like that of [Client.Events].
func (c *Client) Log(ctx context.Context, o LogOptions) iter.Seq2[string, error] {
	q := url.Values{"loglevel": {o.Level}}
	if o.JSON {
		q.Set("logjson", "true")
	}
	return func(yield func(string, error) bool) {
		resp, err := c.exchange(ctx, http.MethodGet, "/v1/agent/monitor?"+q.Encode(), "", nil)
		if err != nil {
			yield("", err)
			return
		}
		defer resp.Body.Close()
		lines := bufio.NewScanner(resp.Body)
		lines.Buffer(nil, eventMax)
		for lines.Scan() {
			if !yield(lines.Text(), nil) {
				return
			}
		}
		yield("", fmt.Errorf("log: %w", endOf(ctx, lines.Err())))
	}
}

// Metrics returns the metrics of the agent in the text format of Prometheus.
func (c *Client) Metrics(ctx context.Context) ([]byte, error) {
	return c.page(ctx, http.MethodGet, "/metrics")
}

// Profile returns a profile of the agent's process: "cpu", measured for some time, or one that
// runtime/pprof knows, such as "heap" and "goroutine". It needs the right to write.
func (c *Client) Profile(ctx context.Context, name string, during time.Duration) ([]byte, error) {
	q := url.Values{"seconds": {strconv.Itoa(max(int(during.Seconds()), 1))}}
	return c.page(ctx, http.MethodPost, api.Prefix+"profile/"+segment(name)+"?"+q.Encode())
}

// page returns the undecoded body of an answer.
func (c *Client) page(ctx context.Context, method, path string) ([]byte, error) {
	resp, err := c.exchange(ctx, method, path, "", nil)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	page, err := io.ReadAll(io.LimitReader(resp.Body, answerMax))
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", method, path, err)
	}
	return page, nil
}

// News returns events of some kinds, such as "joined" and [api.KindMessage], or of all. If topics
// are given, it leaves out messages on others. With recent it begins with the last messages that
// reached the agent before. The sequence begins and ends like that of [Client.Events].
func (c *Client) News(ctx context.Context, recent bool, kinds, topics []string) iter.Seq2[api.Event, error] {
	q := url.Values{"kind": kinds, "topic": topics}
	if recent {
		q.Set("recent", "")
	}
	return eventsAt[api.Event](ctx, c, http.MethodGet, api.Prefix+"events?"+q.Encode(), nil)
}

// NewsSince is [Client.News] with recent, for a reader that comes back and has all messages up to a time of the agent's
// clock. If the agent no longer has some later ones, there is a marker [api.KindLagged] with the count 1.
func (c *Client) NewsSince(ctx context.Context, since time.Time, kinds, topics []string) iter.Seq2[api.Event, error] {
	q := url.Values{"kind": kinds, "topic": topics, "recent": {""}, "since": {since.Format(time.RFC3339Nano)}}
	return eventsAt[api.Event](ctx, c, http.MethodGet, api.Prefix+"events?"+q.Encode(), nil)
}

// Doctor makes the agent and a sample of the members try their network paths and disks. It returns
// what they find, with the problems of all agents. It takes up to 14 s.
func (c *Client) Doctor(ctx context.Context) (api.Diagnosis, error) {
	return ask[api.Diagnosis](ctx, c, http.MethodPost, api.Prefix+"doctor", struct{}{})
}

// RecentLog returns the last lines of the agent's log as text, from level info on.
func (c *Client) RecentLog(ctx context.Context) ([]byte, error) {
	return c.page(ctx, http.MethodGet, api.Prefix+"log")
}

// Problems returns what is wrong with the agent, the critical problems first. A healthy agent has none.
func (c *Client) Problems(ctx context.Context) ([]api.AgentProblem, error) {
	return ask[[]api.AgentProblem](ctx, c, http.MethodGet, api.Prefix+"problems", nil)
}

// ClusterProblems returns the problems of the agent, and those that the other live members have
// published, ordered by the names of the members. It asks no other member, and does not wait.
func (c *Client) ClusterProblems(ctx context.Context) ([]api.AgentProblem, error) {
	return ask[[]api.AgentProblem](ctx, c, http.MethodGet, api.Prefix+"problems?all", nil)
}

// proofMax is more than a secret for diagnosis has.
const proofMax = 128

// doWithProof sends a request. If the agent then names the file with its secret for diagnosis, it sends
// the request again: with the secret if this user can read it and the agent is on this host, or else without.
func (c *Client) doWithProof(req *http.Request) (*http.Response, error) {
	req.Header.Set(api.DiagnosisHeader, "?")
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, err
	}
	file := resp.Header.Get(api.DiagnosisHeader)
	if file == "" || resp.StatusCode != http.StatusUnauthorized {
		return resp, nil
	}
	_ = discard(resp) // it has no body
	secret, header := readProof(file), req.Header.Clone()
	header.Del(api.DiagnosisHeader)
	prove := func(got httptrace.GotConnInfo) { // the transport calls it before each attempt to write the request
		header.Del(api.DiagnosisHeader)
		if secret != "" && staysOnHost(got.Conn) {
			header.Set(api.DiagnosisHeader, secret)
		}
	}
	again := req.WithContext(httptrace.WithClientTrace(req.Context(), &httptrace.ClientTrace{GotConn: prove}))
	again.Header = header
	if req.GetBody != nil {
		if again.Body, err = req.GetBody(); err != nil {
			return nil, err
		}
	}
	return c.http.Do(again)
}

// staysOnHost reports whether a connection is to a Unix socket, to loopback, or to the address that it comes from.
func staysOnHost(conn net.Conn) bool {
	remote, isTCP := conn.RemoteAddr().(*net.TCPAddr)
	if local, is := conn.LocalAddr().(*net.TCPAddr); is && isTCP {
		return remote.IP.IsLoopback() || remote.IP.Equal(local.IP)
	}
	_, isSocket := conn.RemoteAddr().(*net.UnixAddr)
	return isSocket
}

// readProof returns the secret for diagnosis in a file; empty if there is none. The other end has chosen
// the file, so it must not get the contents of any other.
func readProof(file string) string {
	if info, err := os.Lstat(file); err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return ""
	}
	f, err := os.Open(file)
	if err != nil {
		return ""
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, proofMax))
	if err != nil || !strings.HasPrefix(string(text), api.DiagnosisPrefix) {
		return ""
	}
	return strings.TrimSpace(string(text))
}
