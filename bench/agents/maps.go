package agents

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
)

const (
	// MapName is the name of the map that agents hold.
	MapName = "bench"
	// keysOfClient is how many keys each client writes and reads in turn.
	keysOfClient = 20
)

// Maps measures a durable map of agents beside etcd, both through their HTTP interfaces. The temporary directory must be on a disk.
func Maps() harness.Workload {
	var s site
	var etcd string
	var span time.Duration
	return s.workload(harness.Workload{
		Name: "maps", About: "agents: rate of durable writes and of reads of a sharded map over HTTP, beside etcd", Nodes: []int{servers}, Runs: 1,
		Flags: func(flags *flag.FlagSet) {
			flags.StringVar(&etcd, "etcd", "etcd", "the `file` of etcd")
			flags.DurationVar(&span, "span", 2*time.Second, "length of one turn of a system")
		},
	}, func(ctx context.Context, f *harness.Figures) error {
		members, _, err := s.startEtcd(ctx, etcd)
		if err != nil {
			return err
		}
		ours := s.ours()
		if err := ours.formWithMap(ctx); err != nil {
			return err
		}
		stores := []store{{"hearsay", ours.agents, mapPut, mapGet}, {"etcd", members, etcdPut, etcdGet}}
		return errors.Join(
			timeStores(ctx, f, stores, "writes", span, func(s store) keyCall { return s.put }),
			timeStores(ctx, f, stores, "reads", span, func(s store) keyCall { return s.get }),
		)
	})
}

// formWithMap starts a cluster whose agents hold a map, and returns when that has settled.
func (c *cluster) formWithMap(ctx context.Context) error {
	if err := os.Setenv("HEARSAY_MAPS", MapName); err != nil { // each measurement is a process of its own
		return err
	}
	if err := c.form(ctx, c.nodes); err != nil {
		return err
	}
	return run(ctx, c.program, "map", "status", MapName, "--wait", "--http", c.last().ip+":8500")
}

// MapHolders describes agents that hold the map [MapName] for a workload of another package.
type MapHolders struct {
	Program, Dir string
	Count        int
	Diskless     bool
}

// Start starts the agents, and returns the HTTP address of one. The caller must stop the processes, also after an error.
func (h MapHolders) Start(ctx context.Context) (processes []*launch.Process, addr string, err error) {
	s := site{hearsay: h.Program, dir: h.Dir, nodes: h.Count}
	c := s.ours()
	c.diskless = h.Diskless
	if err = c.formWithMap(ctx); err == nil {
		addr = c.last().ip + ":8500"
	}
	for _, a := range s.made {
		if a.Process != nil {
			processes = append(processes, a.Process)
		}
	}
	return processes, addr, err
}

// store is a system whose clients are spread evenly over its members.
type store struct {
	name     string
	members  []*agent
	put, get keyCall
}

// keyCall writes a value, or reads a key and checks that it has the value.
type keyCall func(ctx context.Context, at *agent, key string, value []byte) error

var errWrongValue = errors.New("a read has returned the wrong value")

func mapKeyURL(at *agent, key string) string {
	return at.url("/v1/hearsay/maps/" + MapName + "/keys/" + key)
}

func mapPut(ctx context.Context, at *agent, key string, value []byte) error {
	return send(ctx, "PUT", mapKeyURL(at, key), value)
}

func mapGet(ctx context.Context, at *agent, key string, value []byte) error {
	got, _, err := request(ctx, "GET", mapKeyURL(at, key), nil)
	if err == nil && !bytes.Equal(got, value) {
		return errWrongValue
	}
	return err
}

type etcdRequest struct {
	Key   []byte `json:"key"`
	Value []byte `json:"value,omitempty"`
}

func etcdCall(ctx context.Context, at *agent, call string, r etcdRequest) ([]byte, error) {
	body, _ := json.Marshal(r) // cannot fail
	answer, _, err := request(ctx, "POST", "http://"+at.ip+":2379/v3/kv/"+call, body)
	return answer, err
}

func etcdPut(ctx context.Context, at *agent, key string, value []byte) error {
	_, err := etcdCall(ctx, at, "put", etcdRequest{[]byte(key), value})
	return err
}

func etcdGet(ctx context.Context, at *agent, key string, value []byte) error {
	answer, err := etcdCall(ctx, at, "range", etcdRequest{Key: []byte(key)})
	if err == nil && !bytes.Contains(answer, base64.StdEncoding.AppendEncode(nil, value)) {
		return errWrongValue
	}
	return err
}

// timeStores lets the stores take turns at one call, and notes the medians. The ratio is that of adjacent turns.
func timeStores(ctx context.Context, f *harness.Figures, stores []store, name string, span time.Duration, callOf func(store) keyCall) error {
	rates, cpu := make([][]float64, len(stores)), make([][]time.Duration, len(stores))
	var ratios []float64
	for turn := range turns {
		for i, s := range stores {
			used, begun := costOf(s.members...), time.Now()
			calls, err := s.load(ctx, callOf(s), span)
			if err != nil {
				return fmt.Errorf("%s: %w", s.name, err)
			}
			rates[i] = append(rates[i], float64(calls)/time.Since(begun).Seconds())
			time.Sleep(span / 2) // so that what follows the calls does not delay the other system
			cpu[i] = append(cpu[i], used().cpu/time.Duration(calls))
		}
		ratios = append(ratios, rates[0][turn]/rates[1][turn])
	}
	for i, s := range stores {
		f.Add(s.name+": "+name+", median of the turns", "/s", harness.Quantile(rates[i], turns, 0.5, 0))
		f.Millis(s.name+": CPU of all members for one of the "+name, harness.Quantile(cpu[i], turns, 0.5, 0))
	}
	f.Add(name+": rate of hearsay for each of etcd", "", harness.Quantile(ratios, turns, 0.5, 0))
	return nil
}

// load lets each client call all its keys, and go on until a time has passed. It returns the number of calls.
func (s store) load(ctx context.Context, call keyCall, span time.Duration) (int64, error) {
	var calls atomic.Int64
	end := time.Now().Add(span)
	err := benchcluster.Together(manyClients, func(client int) error {
		for n := 0; n < keysOfClient || time.Now().Before(end); n++ {
			number := client*keysOfClient + n%keysOfClient
			if err := call(ctx, s.members[client%len(s.members)], fmt.Sprint("key-", number), fmt.Appendf(nil, "%0100d", number)); err != nil {
				return err
			}
			calls.Add(1)
		}
		return nil
	})
	return calls.Load(), err
}
