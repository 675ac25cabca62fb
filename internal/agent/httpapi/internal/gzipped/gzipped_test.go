package gzipped

import (
	"bytes"
	"compress/gzip"
	"fmt"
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

// A response announces its length, so a part that is made again must not depend on what the compressor did in between.
func TestAPartDoesNotDependOnEarlierUsesOfItsCompressor(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	for _, level := range []Level{Fast, Small} {
		s := Stream{Level: level}
		texts, parts := make([][]byte, 2*tailsMax), make([][]byte, 2*tailsMax)
		for i := range texts {
			for range random.IntN(1 << random.IntN(14)) {
				texts[i] = fmt.Appendf(texts[i], `{"Node":"node-%d","Status":"passing"},`, random.IntN(500))
			}
			parts[i] = s.Next(texts[i], false)
		}
		for range 200 {
			if i := random.IntN(len(texts)); !bytes.Equal(s.Part(i, texts[i], false), parts[i]) {
				t.Fatalf("level %d: part %d has changed", level, i)
			}
		}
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
