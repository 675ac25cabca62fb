package dns

// tools/requests adds this file to the agent.

import (
	"encoding/json"
	"fmt"
	"os"

	miekg "github.com/miekg/dns"
)

// tap appends the questions of a query to a file.
func (s *Server) tap(path string, req *miekg.Msg) *miekg.Msg {
	file, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		panic(err)
	}
	defer file.Close()
	for _, q := range req.Question {
		_ = json.NewEncoder(file).Encode(map[string]any{
			"Agent": fmt.Sprintf("%d %p", os.Getpid(), s.cfg.Catalog), "Method": "DNS", "Target": q.Name + " " + miekg.TypeToString[q.Qtype],
		})
	}
	return req
}
