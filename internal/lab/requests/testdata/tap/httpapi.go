package httpapi

// tools/requests adds this file to the agent.

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"sync"
)

var tapped sync.Map // keeps the address of each catalog in use, since it names the agent

type tappedResponse struct {
	http.ResponseWriter
	text bytes.Buffer
}

func (w *tappedResponse) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *tappedResponse) Write(b []byte) (int, error) {
	w.text.Write(b)
	return w.ResponseWriter.Write(b)
}

// tap appends each request to a file: a read when it arrives, since it may never end, and a write with its response.
func (s *Server) tap(path string, next http.Handler) http.Handler {
	tapped.Store(s, nil)
	file, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		panic(err)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body bytes.Buffer
		response, token := &tappedResponse{ResponseWriter: w}, tokenOf(r)
		if !s.token.matches(token) {
			token = ""
		}
		if isRead(r) {
			defer next.ServeHTTP(w, r)
		} else {
			r.Body = io.NopCloser(io.TeeReader(r.Body, &body))
			next.ServeHTTP(response, r)
			_, _ = io.CopyN(io.Discard, r.Body, 1<<16) // a refusal has not read it
		}
		agent, info := fmt.Sprintf("%d %p", os.Getpid(), s.cfg.Catalog.Reader), s.cfg.Agent.Describe()
		if info.Security == "dev" { // all of these have one ID
			info.Cluster = agent
		}
		_ = json.NewEncoder(file).Encode(map[string]any{
			"Agent": agent, "Cluster": info.Cluster, "Name": s.cfg.Node.Self().Name, "Flags": s.tappedFlags(), "Token": token,
			"Method": r.Method, "Target": r.RequestURI, "Header": r.Header, "Body": body.Bytes(), "Response": response.text.Bytes(),
		})
	})
}

func (s *Server) tappedFlags() (flags string) {
	self := s.cfg.Node.Self()
	add := func(set bool, flag string) {
		if set {
			flags += " " + flag
		}
	}
	add(self.Zone != "", "--zone="+self.Zone)
	add(s.datacenter() != "dc1", "--datacenter="+s.datacenter())
	add(s.cfg.Tokens != nil && s.cfg.Tokens.Enforces(), "--acl=enforce")
	add(s.cfg.Tokens != nil && !s.cfg.Tokens.Enforces(), "--acl=log")
	add(s.token.isSet(), "--token-file=token")
	add(s.cfg.RequireToken, "--require-token")
	return flags
}
