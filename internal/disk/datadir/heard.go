package datadir

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
)

// heardFile, in the data directory, lists the messages that the node had received when it stopped.
// It exists between a stop and the next start, and for a moment after a loss report. After any other crash there is
// none, since nobody knows which messages were delivered last.
const heardFile = "heard"

// takeHeard reads the file and removes it; nil if there is none, or it is damaged.
func (d *Dir) takeHeard() []byte {
	name := filepath.Join(d.cfg.Dir, heardFile)
	b, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err = errors.Join(err, os.Remove(name)); err != nil {
		d.cfg.Logger.Warn("messages that were sent while this agent was stopped are lost", "err", err)
		return nil
	}
	if n := len(b) - crc32.Size; n >= 0 && crc32.ChecksumIEEE(b[:n]) == binary.BigEndian.Uint32(b[n:]) {
		return b[:n]
	}
	return nil
}

// saveHeard writes the file, or removes it if heard is nil.
func (d *Dir) saveHeard(heard []byte) error {
	if heard == nil {
		name := filepath.Join(d.cfg.Dir, heardFile)
		defer d.Watch.Begin("remove " + name)()
		_ = os.Remove(name) // there is seldom one, and an outdated one only repeats messages
		return nil
	}
	heard = binary.BigEndian.AppendUint32(heard, crc32.ChecksumIEEE(heard))
	return d.writeFile(heardFile, heard)
}

// wasRunning reports whether the last run has ended without closing the directory, which removes the fence. A node that has never met a member
// leaves no heardFile even after a clean stop.
func (d *Dir) wasRunning() bool {
	_, err := os.Stat(filepath.Join(d.cfg.Dir, fenceFile))
	return err == nil
}
