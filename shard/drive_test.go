package shard_test

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/base/diskspace"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot/snapshottest"
	"github.com/hearsay-gossip/hearsay/shard"
)

// syncTime is how long a sync takes, so that a power cut meets data that is not durable.
const syncTime = 2 * time.Millisecond

// disk has a node's files of its map. It can be full, hang, and lose power.
type disk struct {
	mu      sync.Mutex
	files   *snapshottest.Disk
	boots   int
	hung    chan struct{} // closed when a hang ends; nil if there is none
	written int
	removed int  // files, which only a compaction removes
	isShort bool // it has no room for more data, but still takes writes

	perByte time.Duration // that a sync takes beyond syncTime
	synced  int           // of the written bytes
}

func (f *fleet) disk(i int) *disk {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.disks[i] == nil {
		f.disks[i] = &disk{files: snapshottest.NewDisk(uint64(i))}
	}
	return f.disks[i]
}

// cutPower crashes nodes at the same moment. Their disks lose what was not synced.
func (f *fleet) cutPower(nodes ...int) {
	for _, i := range nodes {
		f.disk(i).edit(func(d *disk) {
			d.boots++
			d.files.Reboot()
		})
		f.disk(i).mend()
	}
	together(nodes, f.Crash)
}

func (d *disk) edit(f func(*disk)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f(d)
}

func (d *disk) fill() { d.edit(func(d *disk) { d.files.SetFull(true) }) }

// space returns the room on a large disk, which has less than the node's reserve while it is short.
func (d *disk) space(string) diskspace.Space {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.isShort {
		return diskspace.Space{Free: 900 << 20, Total: 1 << 40}
	}
	return diskspace.Space{Free: 1 << 40, Total: 1 << 40}
}

func (d *disk) hang() {
	d.edit(func(d *disk) {
		if d.hung == nil {
			d.hung = make(chan struct{})
		}
	})
}

// mend ends a hang, and makes room.
func (d *disk) mend() {
	d.edit(func(d *disk) {
		d.files.SetFull(false)
		d.isShort = false
		if d.hung != nil {
			close(d.hung)
			d.hung = nil
		}
	})
}

// replace puts other files in place of those of a node that is down.
func (d *disk) replace(files *snapshottest.Disk) { d.edit(func(d *disk) { d.files = files }) }

// flip flips a bit in the files of a node that is down. It takes the middle of a text if the files have that, and otherwise any place.
func (d *disk) flip(text string, random *rand.Rand) {
	d.edit(func(d *disk) {
		names := d.files.Names()
		name, at := names[random.IntN(len(names))], -1
		for _, other := range names {
			if content, _ := d.files.Content(other); text != "" && strings.Contains(string(content), text) {
				name, at = other, strings.Index(string(content), text)+len(text)/2
			}
		}
		content, _ := d.files.Content(name)
		if at < 0 {
			at = random.IntN(len(content))
		}
		content[at] ^= 1
		d.files.Replace(name, content)
	})
}

func (d *disk) bytesWritten() (n int) {
	d.edit(func(d *disk) { n = d.written })
	return n
}

// mount returns the disk as one run sees it. After a power cut, all its calls fail.
func (d *disk) mount() (m mount) {
	d.edit(func(d *disk) { m = mount{d, d.boots} })
	return m
}

type mount struct {
	disk *disk
	boot int
}

func (m mount) do(f func(*snapshottest.Disk) error) (err error) {
	m.disk.edit(func(d *disk) {
		if err = snapshottest.ErrCrashed; d.boots == m.boot {
			err = f(d.files)
		}
	})
	return err
}

func (m mount) MkdirAll(dir string) error {
	return m.do(func(d *snapshottest.Disk) error { return d.MkdirAll(dir) })
}

func (m mount) Remove(name string) error {
	return m.do(func(d *snapshottest.Disk) error {
		m.disk.removed++
		return d.Remove(name)
	})
}

func (m mount) SyncDir(dir string) error {
	return m.do(func(d *snapshottest.Disk) error { return d.SyncDir(dir) })
}

func (m mount) Rename(from, to string) error {
	return m.do(func(d *snapshottest.Disk) error { return d.Rename(from, to) })
}

// get is [mount.do] for a call with a result.
func (m mount) get[T any](name string, f func(*snapshottest.Disk, string) (T, error)) (result T, _ error) {
	err := m.do(func(d *snapshottest.Disk) (err error) {
		result, err = f(d, name)
		return err
	})
	return result, err
}

func (m mount) List(dir string) ([]string, error) { return m.get(dir, (*snapshottest.Disk).List) }

func (m mount) Open(name string) (io.ReadCloser, error) {
	content, err := m.get(name, (*snapshottest.Disk).Content)
	return io.NopCloser(strings.NewReader(string(content))), err
}

func (m mount) Create(name string) (snapshot.File, error) {
	f, err := m.get(name, (*snapshottest.Disk).Create)
	return file{m, f, f}, err
}

func (m mount) Append(name string) (snapshot.File, error) {
	f, err := m.get(name, (*snapshottest.Disk).Append)
	return file{m, f, f}, err
}

func (m mount) Resume(string, int64, int64) (snapshot.File, error) { return nil, errors.ErrUnsupported }

func (m mount) Lock(name string) (io.Closer, error) {
	lock, err := m.get(name, (*snapshottest.Disk).Lock)
	return file{mount: m, closer: lock}, err
}

type file struct {
	mount  mount
	inner  snapshot.File
	closer io.Closer
}

func (f file) Write(b []byte) (n int, _ error) {
	err := f.mount.do(func(*snapshottest.Disk) (err error) {
		n, err = f.inner.Write(b)
		f.mount.disk.written += n
		return err
	})
	return n, err
}

func (f file) Sync() error {
	takes := syncTime
	f.mount.disk.edit(func(d *disk) {
		takes += time.Duration(d.written-d.synced) * d.perByte
		d.synced = d.written
	})
	time.Sleep(takes)
	var hung chan struct{}
	f.mount.disk.edit(func(d *disk) { hung = d.hung })
	if hung != nil {
		<-hung
	}
	return f.mount.do(func(*snapshottest.Disk) error { return f.inner.Sync() })
}

func (f file) Close() error {
	return f.mount.do(func(*snapshottest.Disk) error { return f.closer.Close() })
}

// start starts nodes, and waits until they have opened the map.
func (f *fleet) start(nodes ...int) {
	for _, i := range nodes {
		before := f.at(i)
		f.Start(i)
		for began := time.Now(); f.at(i) == before; {
			if time.Since(began) > 10*time.Minute {
				f.t.Fatalf("n%d does not open the map", i)
			}
			time.Sleep(syncTime)
		}
	}
}

// stopAll stops the running nodes at the same moment.
func (f *fleet) stopAll() {
	together(f.Running(), func(i int) {
		if err := f.Stop(i); err != nil {
			f.t.Errorf("n%d: %v", i, err)
		}
	})
}

func TestReadWaitsOnlyForWritesOfItsKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, hearsaytest.Options{Nodes: 1, Disks: true}, func(int) shard.Options[string] {
			return shard.WithShards(shard.Options[string]{Merge: union}, 1)
		})
		f.settle()
		f.put(0, "idle", "v")
		f.put(0, "deleted", "v")
		f.disk(0).hang()
		defer f.disk(0).mend()
		within := func() context.Context {
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			t.Cleanup(cancel)
			return ctx
		}
		wantError(t, f.at(0).Put(within(), "busy", "v"), context.DeadlineExceeded, true)
		wantError(t, f.at(0).Delete(within(), "deleted"), context.DeadlineExceeded, true)
		for key, want := range map[string]error{"busy": context.DeadlineExceeded, "deleted": context.DeadlineExceeded, "idle": nil, "missing": nil} {
			if _, _, err := f.at(0).Get(within(), key); !errors.Is(err, want) {
				t.Errorf("Get of %s: %v, want %v", key, err, want)
			}
		}
	})
}
