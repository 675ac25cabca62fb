package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"
)

const (
	// retryEvery is the pause before an agent that does not answer is asked again.
	retryEvery = 200 * time.Millisecond
	// newsMax bounds the news about one service: more than 100,000 instances.
	newsMax = 128 << 20
)

// agent is the agent whose catalogue is read.
type agent struct {
	addr       string // for people
	url, token string
	http       *http.Client
}

func newAgent(s *settings) (*agent, error) {
	token, err := s.token()
	if path, isSocket := strings.CutPrefix(s.HTTP, "unix://"); isSocket {
		dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", path)
		}
		return &agent{s.HTTP, "http://localhost", token, &http.Client{Transport: &http.Transport{DialContext: dial}}}, err
	}
	if _, _, err := net.SplitHostPort(s.HTTP); err != nil {
		return nil, fmt.Errorf("--http: want HOST:PORT or unix:///path: %w", err)
	}
	return &agent{s.HTTP, "http://" + s.HTTP, token, http.DefaultClient}, err
}

// news is an event of the stream of all services.
type news struct {
	// Kind is "resync" before the list of all services, "current" after it, or "service".
	Kind      string
	Service   string
	Instances []instance
}

// instance is what a proxy has to know of an instance.
type instance struct {
	Node    struct{ Node, Address, Datacenter string }
	Service struct {
		ID, Address string
		Port        int
		Weights     struct{ Passing, Warning int }
	}
	Checks []struct{ Type, Status string }
}

// follow gives a feed the catalogue and its changes, until the context ends. While the agent does not
// answer, or does not know its cluster yet, the feed stays as it is.
func (a *agent) follow(ctx context.Context, to *feed, log *slog.Logger) {
	failing := false
	for ctx.Err() == nil {
		err := a.read(ctx, func(n *news) {
			if n.Kind == "current" && failing {
				failing = false
				log.Info("the agent answers again")
			}
			to.take(n)
		})
		if ctx.Err() == nil && !failing {
			failing = true
			log.Warn("the agent does not answer; proxies keep what they have", "agent", a.addr, "err", err)
		}
		select {
		case <-time.After(retryEvery):
		case <-ctx.Done():
		}
	}
}

var errAgent = errors.New("agent refused the request")

// read passes on the news of one connection until it ends.
func (a *agent) read(ctx context.Context, each func(*news)) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, a.url+"/v1/hearsay/services/watch", nil)
	if err != nil {
		return err
	}
	if a.token != "" {
		req.Header.Set("Authorization", "Bearer "+a.token)
	}
	resp, err := a.http.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(io.LimitReader(resp.Body, 1024)) // best effort: the request has already failed
		return fmt.Errorf("%w: %s: %s", errAgent, resp.Status, bytes.TrimSpace(text))
	}
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(nil, newsMax)
	for lines.Scan() {
		data, found := bytes.CutPrefix(lines.Bytes(), []byte("data: "))
		if !found {
			continue
		}
		var n news
		if err := json.Unmarshal(data, &n); err != nil {
			return fmt.Errorf("malformed answer of the agent: %w", err)
		}
		each(&n)
	}
	if err := lines.Err(); err != nil {
		return err
	}
	return io.ErrUnexpectedEOF
}
