// Command store keeps a set of words on memberlist. It is a node for the tests of rolling upgrades.
package main

import (
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"
)

type store struct {
	words  sync.Map
	queue  memberlist.TransmitLimitedQueue
	leaves atomic.Int32
}

type word []byte

func (word) Invalidates(memberlist.Broadcast) bool { return false }
func (w word) Message() []byte                     { return w }
func (word) Finished()                             {}

func (s *store) NotifyMsg(b []byte) {
	if _, known := s.words.LoadOrStore(string(b), true); !known {
		s.queue.QueueBroadcast(word(string(b)))
	}
}

func (s *store) LocalState(bool) (state []byte) {
	for w := range s.words.Range {
		state = fmt.Append(state, w, " ")
	}
	return state
}

func (s *store) MergeRemoteState(b []byte, _ bool) {
	for _, w := range strings.Fields(string(b)) {
		s.words.Store(w, true)
	}
}

func (s *store) GetBroadcasts(overhead, limit int) [][]byte {
	return s.queue.GetBroadcasts(overhead, limit)
}

func (s *store) NodeMeta(int) []byte           { return []byte("meta") }
func (s *store) NotifyJoin(*memberlist.Node)   {}
func (s *store) NotifyUpdate(*memberlist.Node) {}
func (s *store) NotifyLeave(*memberlist.Node)  { s.leaves.Add(1) }

func main() {
	s, c := new(store), memberlist.DefaultLANConfig()
	flag.StringVar(&c.BindAddr, "ip", "", "address of the node, and its name")
	flag.IntVar(&c.BindPort, "port", 0, "for gossip")
	flag.DurationVar(&c.PushPullInterval, "push-pull", 0, "interval of state exchanges")
	web, seeds := flag.String("web", "", "address for HTTP"), flag.String("seeds", "", "addresses to join")
	secure := flag.Bool("secure", false, "use a key and a label")
	flag.Parse()
	c.Name, c.Delegate, c.Events = c.BindAddr, s, s
	if *secure {
		c.SecretKey, c.Label = []byte("0123456789abcdef"), "label"
	}
	if algorithm := reflect.ValueOf(c).Elem().FieldByName("CompressionAlgorithm"); algorithm.IsValid() {
		algorithm.SetString("snappy") // in Grafana's fork
	}
	s.queue.RetransmitMult, s.queue.NumNodes = c.RetransmitMult, func() int { return 5 }
	list, err := memberlist.Create(c)
	if err == nil && *seeds != "" {
		_, err = list.Join(strings.Fields(*seeds))
	}
	if err != nil {
		log.Fatal(err)
	}
	http.HandleFunc("POST /words/{word}", func(w http.ResponseWriter, r *http.Request) {
		s.NotifyMsg([]byte(r.PathValue("word")))
		if err := list.SendReliable(list.Members()[0], []byte(r.PathValue("word"))); err != nil {
			log.Print(err) // that member may just be stopping
		}
	})
	http.HandleFunc("GET /metrics", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, "\nmembers %d\nleaves %d\nwrites %d\n", list.NumMembers(), s.leaves.Load(), len(strings.Fields(string(s.LocalState(false)))))
	})
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	go func() { log.Fatal(http.ListenAndServe(*web, nil)) }()
	<-stop
	if err := list.Leave(time.Minute); err != nil {
		log.Fatal(err)
	}
}
