package backup

import (
	"bytes"
	"errors"
	"slices"
	"testing"
)

// Random changes of a file fail at a checksum, so the input is the content of a block whose checksum is right.
func FuzzBlock(f *testing.F) {
	f.Add([]byte("\x01k\x01v\x04"))
	f.Fuzz(func(t *testing.T, block []byte) {
		var file, again bytes.Buffer
		w := NewWriter(&file)
		w.block = append(w.block, block...)
		err := w.Close()
		entries, errRead := read(file.Bytes())
		if IsBad(errRead) {
			return
		}
		w = NewWriter(&again)
		for _, e := range entries {
			err = errors.Join(err, w.Add(e))
		}
		err = errors.Join(err, errRead, w.Close())
		if same, errAgain := read(again.Bytes()); errors.Join(err, errAgain) != nil || !slices.Equal(same, entries) {
			t.Errorf("the entries %v have become %v; errors %v and %v", entries, same, err, errAgain)
		}
	})
}
