package connections

import (
	"bytes"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/view"
)

// The tests with whole nodes are in test/api.

// liveMembers lists every member as alive.
type liveMembers struct{}

func (liveMembers) Self() view.Member { return view.Member{State: member.Alive} }
func (liveMembers) Edition() uint64   { return 1 }

func (liveMembers) LookupID(id member.NodeID) (view.Member, bool) {
	return view.Member{ID: id, State: member.Alive}, true
}

// The reader comes before the connection's goroutine has begun to read the rest.
func TestAReaderGetsTheLastBytesOfAPeerThatIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := New(Config{Ring: seal.DevRing("test"), Members: func() Members { return liveMembers{} }})
		defer table.Close()
		near, far := net.Pipe()
		socket := NewSocket(near)
		c := table.newConn(&seal.Conn{Conn: socket}, socket, new(view.Member), "api")
		c.end(view.ErrGone)
		go func() {
			synctest.Wait()
			go c.run()
			_, _ = io.WriteString(far, "last words") // the reader checks what has arrived
		}()
		if got, err := io.ReadAll(c); string(got) != "last words" || !errors.Is(err, view.ErrGone) {
			t.Errorf("got %q and %v", got, err)
		}
	})
}

func TestAPeerThatNeverClosesKeepsALimitedNumberOfSocketsOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := New(Config{Ring: seal.DevRing("test"), Members: func() Members { return liveMembers{} }})
		var waiting [2]atomic.Int64
		linger := func(peer byte) {
			near, _ := net.Pipe()
			socket := NewSocket(near)
			c := table.newConn(&seal.Conn{Conn: socket}, socket, &view.Member{ID: member.NodeID{1, peer}}, "api")
			waiting[peer].Add(1)
			go func() {
				c.linger()
				waiting[peer].Add(-1)
			}()
		}
		for range peerConnsMax + 10 {
			linger(0)
		}
		synctest.Wait()
		linger(1)
		synctest.Sleep(time.Hour)
		if careless, other := waiting[0].Load(), waiting[1].Load(); careless != peerConnsMax || other != 1 {
			t.Errorf("%d sockets wait for the member, and %d for another one", careless, other)
		}
		table.Close()
		synctest.Sleep(time.Second)
		if len(table.usage) > 0 {
			t.Errorf("after the stop, %v is still counted", table.usage)
		}
	})
}

func FuzzGreetings(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x00\x00\x00\x12\x34\x00\x03api"))
	f.Add([]byte("\x00\x00\x00\x00\x00\x00\x12\x34\xff\xff"))
	f.Add([]byte("\x00\x00\x00\x00\x00\x00\x12\x34\x00"))
	f.Fuzz(func(t *testing.T, text []byte) {
		var again bytes.Buffer
		if epoch, name, err := readRequest(bytes.NewReader(text)); err == nil {
			err = errors.Join(checkName(name), writeRequest(&again, epoch, name))
			if err != nil || !bytes.HasPrefix(text, again.Bytes()) {
				t.Errorf("the request %x is written as %x; error %v", text, again.Bytes(), err)
			}
		}
		again.Reset()
		if epoch, err := readAnswer(bytes.NewReader(text)); err == nil {
			err = writeAnswer(&again, epoch, accepted)
			if err != nil || !bytes.HasPrefix(text, again.Bytes()) {
				t.Errorf("the answer %x is written as %x; error %v", text, again.Bytes(), err)
			}
		}
	})
}
