package main

import (
	"fmt"
	"io"
	"net/http"
	"strconv"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// reload NAME STATUS asks an agent to reload, as `consul reload` does. It prints the warnings and the body.
func cmdReload(ts *testscript.TestScript, _ bool, args []string) {
	req, err := http.NewRequest(http.MethodPut, "http://"+ts.Getenv(args[0]+"_HTTP")+"/v1/agent/reload", nil) //nolint:noctx // bounded by the agent
	ts.Check(err)
	if token := ts.Getenv("HEARSAY_TOKEN"); token != "" {
		req.Header.Set("X-Consul-Token", token)
	}
	resp, err := http.DefaultClient.Do(req)
	ts.Check(err)
	defer http.DefaultClient.CloseIdleConnections()
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	ts.Check(err)
	if strconv.Itoa(resp.StatusCode) != args[1] {
		ts.Fatalf("%d %s", resp.StatusCode, body)
	}
	for _, warning := range resp.Header.Values(api.ProblemHeader) {
		fmt.Fprintln(ts.Stdout(), "warning:", warning)
	}
	fmt.Fprintf(ts.Stdout(), "%s\n", body)
}
