package backup

import (
	"bytes"
	"encoding/hex"
	"errors"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
)

var sample = message.Entry{Key: "k", Value: "v", Found: true, Expires: 4}

func sampleFile(t testing.TB) []byte {
	var file bytes.Buffer
	w := NewWriter(&file)
	if err := errors.Join(w.Add(sample), w.Close()); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

func read(file []byte) (entries []message.Entry, _ error) {
	err := Read(bytes.NewReader(file), func(e message.Entry) error {
		entries = append(entries, e)
		return nil
	})
	return entries, err
}

// Backups are stored data, so this file must stay readable.
func TestFileOfFormat1Opens(t *testing.T) {
	file, _ := hex.DecodeString("68656172736179206d617020310a00000005016b01760482997a060000000084e22802")
	if got, err := read(file); err != nil || !slices.Equal(got, []message.Entry{sample}) {
		t.Errorf("the file has %v, %v; today's is %x", got, err, sampleFile(t))
	}
}

func TestEachTruncationAndEachFlippedBitIsNoticed(t *testing.T) {
	file := sampleFile(t)
	for i := range file {
		if _, err := read(file[:i]); !errors.Is(err, errTruncated) {
			t.Errorf("%d bytes give %v", i, err)
		}
		flipped := slices.Clone(file)
		flipped[i] ^= 1
		if got, err := read(flipped); err == nil || (len(got) > 0 && got[0] != sample) {
			t.Errorf("a flip in byte %d gives %v, %v", i, got, err)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add(sampleFile(f))
	f.Fuzz(func(_ *testing.T, file []byte) { _, _ = read(file) }) // must neither panic nor hang
}
