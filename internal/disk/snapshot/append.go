package snapshot

import (
	"bytes"
	"errors"
	"io/fs"
	"os"

	"github.com/hearsay-gossip/hearsay/internal/base/errno"
)

const (
	// fillerByte follows the last frame of a file of changes. No frame begins with it, and it is neither of the values
	// that a lost block reads as, 0x00 and 0xff.
	fillerByte = 0xa5
	// fillerMax bounds how far a file is extended at once. A smaller file is doubled, so a quiet log stays small.
	fillerMax = 256 << 10
	// smallBatch is the largest batch behind which filler is written. Filler doubles the bytes that reach the disk,
	// which pays only if many batches fit into it.
	smallBatch = fillerMax / 16
)

// fillerBlock is written one at a time, because Linux would cache a larger write in large folios, and then write a
// whole folio for each small batch.
var fillerBlock = bytes.Repeat([]byte{fillerByte}, blockSize)

var errReplaced = errors.New("file was replaced")

// appended is a file of changes on the real disk.
//
// If a write extends a file, its sync must also commit the journal of the file system, which takes about as long again.
// So the file is extended ahead with filler, and most batches overwrite blocks that are already durable. Reserving
// the blocks with fallocate would not help, since the first write to each of them changes the file's metadata too.
type appended struct {
	file   *os.File
	info   fs.FileInfo // identifies the file
	synced int64       // the end of the content at the last Sync
	end    int64       // of the content
	size   int64       // of the file, with its filler; at the last Sync
}

func openAppended(name string) (File, error) {
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &appended{file: f, info: info, synced: info.Size(), end: info.Size(), size: info.Size()}, nil
}

// Write implements [File]. If the disk is full, it goes back to the last Sync and not only to its own beginning,
// because a network file system may report the failure of an earlier write.
func (f *appended) Write(b []byte) (int, error) {
	n, err := f.file.WriteAt(b, f.end)
	f.end += int64(n)
	if errno.IsFull(err) {
		f.end = f.synced
		return 0, errno.Rewound{Err: err}
	}
	return n, err
}

// Sync implements [File]. The file stays open for long. If it was deleted or replaced meanwhile, it would still take
// writes that no start can find, so Sync fails then.
func (f *appended) Sync() error {
	if f.end > f.size {
		f.size = f.end
		if f.end-f.synced <= smallBatch {
			f.fill()
		}
	}
	if err := syncData(f.file); err != nil {
		return err
	}
	f.synced = f.end
	named, err := os.Stat(f.file.Name())
	if err == nil && !os.SameFile(f.info, named) {
		return &fs.PathError{Op: "sync", Path: f.file.Name(), Err: errReplaced}
	}
	return err
}

// fill extends the file with filler, as far as the disk has room for it.
func (f *appended) fill() {
	for goal := f.size + min(f.size, fillerMax); f.size < goal; {
		n, err := f.file.WriteAt(fillerBlock[f.size%blockSize:], f.size)
		f.size += int64(n)
		if err != nil {
			return
		}
	}
}

// Close removes the filler, and the rest of a batch that a full disk has refused, which the next start would report as
// damage.
func (f *appended) Close() error { return errors.Join(f.file.Truncate(f.end), f.file.Close()) }
