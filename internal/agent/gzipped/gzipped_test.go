package gzipped

import (
	"bytes"
	"compress/gzip"
	"io"
	"math/rand/v2"
	"testing"
)

func TestAPartRefersToTheEndOfTheOneBefore(t *testing.T) {
	s, item := Stream{Level: Small}, make([]byte, 1000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(item)
	s.Next(item, false)
	if got := len(s.Next(item, true)); got > len(item)/10 {
		t.Errorf("a repeated item takes %d bytes", got)
	}
}

func TestPartsMakeOneMemberAndCanBeMadeAgain(t *testing.T) {
	for seed := range uint64(12) {
		random := rand.New(rand.NewPCG(seed, 0))
		s := Stream{Level: []Level{Fast, Small}[seed%2]}
		texts := make([][]byte, 1+random.IntN(2*tailsMax))
		var parts [][]byte
		for i := range texts {
			letters := 1 + random.IntN(1<<random.IntN(9))
			for range random.IntN(1 << random.IntN(18)) {
				texts[i] = append(texts[i], byte(random.IntN(letters)))
			}
			parts = append(parts, s.Next(texts[i], i == len(texts)-1))
			again := random.IntN(i + 1)
			if !bytes.Equal(s.Part(again, texts[again], again == len(texts)-1), parts[again]) {
				t.Fatalf("random seed %d: part %d has changed", seed, again)
			}
		}
		packed := bytes.NewReader(bytes.Join(parts, nil))
		r, err := gzip.NewReader(packed)
		if err != nil {
			t.Fatal(err)
		}
		r.Multistream(false)
		got, err := io.ReadAll(r)
		if err != nil || !bytes.Equal(got, bytes.Join(texts, nil)) || packed.Len() > 0 {
			t.Errorf("random seed %d: read %d bytes, and left %d: %v", seed, len(got), packed.Len(), err)
		}
	}
}
