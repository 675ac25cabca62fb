package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/base/volatile"
)

const (
	// diskPatience is how long a disk may take for one small write and its fsync.
	diskPatience = 8 * time.Second
	// spareSpace is what a data directory needs besides room for its next snapshot.
	spareSpace = 64 << 20
)

// Disk tries a data directory. It is safe for concurrent use.
type Disk struct {
	write func() DiskResult

	mu      sync.Mutex
	pending *diskTrial // the write that has not returned; nil if there is none
}

type diskTrial struct {
	done   chan struct{}
	result DiskResult // set before done is closed
}

// DiskResult says what is wrong with a disk. It is zero if nothing is.
type DiskResult struct {
	Code   api.ProblemCode `json:"code"`
	Detail string          `json:"detail"`
}

// NewDisk returns the disk of a directory, or nil if dir is empty.
func NewDisk(dir string) *Disk {
	if dir == "" {
		return nil
	}
	return &Disk{write: func() DiskResult { return tryDirectory(dir) }}
}

// Try writes, syncs and removes a small file, and looks at the free space. Calls share a write that
// has not returned, so a disk that hangs holds one thread.
func (d *Disk) Try(ctx context.Context) DiskResult {
	t := d.begin()
	select {
	case <-t.done:
		return t.result
	case <-time.After(diskPatience):
		return DiskResult{api.ProblemDiskHung, fmt.Sprintf("has not finished a write in %v", diskPatience)}
	case <-ctx.Done():
		return DiskResult{api.FindingNotTried, "could not be tried in time"}
	}
}

func (d *Disk) begin() *diskTrial {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.pending == nil {
		t := &diskTrial{done: make(chan struct{})}
		d.pending = t
		go func() {
			t.result = d.write()
			d.mu.Lock()
			d.pending = nil
			d.mu.Unlock()
			close(t.done)
		}()
	}
	return d.pending
}

// tryDirectory tries a directory. If that does not exist yet, it tries the one in which an agent would
// create it.
func tryDirectory(dir string) DiskResult {
	files, err := os.ReadDir(dir)
	for errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
		_, err = os.Stat(dir)
	}
	if err == nil {
		err = writeFile(dir)
	}
	if err != nil {
		if failed, is := errors.AsType[*fs.PathError](err); is {
			err = failed.Err // without the name of the temporary file
		}
		return DiskResult{api.ProblemDiskFailing, "cannot be written (" + err.Error() + ")"}
	}
	if place := volatile.Of(dir); place != volatile.None {
		return DiskResult{api.ProblemDataInMemory, "is " + string(place)}
	}
	largest := int64(0)
	for _, f := range files {
		if info, err := f.Info(); err == nil { // the agent may have removed it
			largest = max(largest, info.Size())
		}
	}
	if free, known := freeSpace(dir); known && free < float64(spareSpace+largest) {
		return DiskResult{api.FindingDiskLow, fmt.Sprintf("has only %.0f MiB of free space", free/(1<<20))}
	}
	return DiskResult{}
}

// TryIfFull returns why a new file cannot be written to a directory that has no free space. It writes nothing while there is some.
func TryIfFull(dir string) error {
	if free, known := freeSpace(dir); !known || free > 0 {
		return nil
	}
	err := writeFile(dir) // root may have space in reserve
	if failed, is := errors.AsType[*fs.PathError](err); is {
		return fmt.Errorf("write in %s: %w", dir, failed.Err) // without the name of the temporary file, so that the text stays the same
	}
	return err
}

func writeFile(dir string) error {
	f, err := os.CreateTemp(dir, "doctor-")
	if err != nil {
		return err
	}
	_, err = f.Write(make([]byte, 4096))
	return errors.Join(err, f.Sync(), f.Close(), os.Remove(f.Name()))
}

// Findings returns the finding for the disk of a member, if there is one.
func (r DiskResult) Findings(name string) []api.Finding {
	remedy := "Check the device, its free space, and that the agent's user may write to --data."
	switch r.Code {
	case "":
		return nil
	case api.ProblemDataInMemory:
		remedy = "Move it to a disk or a volume, or use --data off."
	case api.FindingDiskLow:
		remedy = "Free some space, or the next snapshot may fail."
	case api.FindingNotTried:
		remedy = "Run hearsay doctor again."
	}
	return []api.Finding{{Code: r.Code, Members: []string{name}, Cause: "the data directory of " + name + " " + r.Detail, Remedy: remedy}}
}
