package seal

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// More peers take turns than a box keeps ciphers for: it understands all of them, and keeps
// no cipher, since none is used again soon.
func TestPacketsOpenAfterTheirCipherWasLetGo(t *testing.T) {
	to := testBox(t, 1, 1)
	var peers []*Box
	for i := range 3 * ciphersKept {
		peers = append(peers, testBox(t, byte(i+2), 1))
	}
	for round := range 4 {
		for i, b := range peers {
			text := fmt.Sprint(round, i)
			now := member.Time(round) * member.Time(time.Second)
			mustOpen(t, to, now, sealTo(t, b, now, to, text), text)
		}
	}
	if slices.ContainsFunc(to.in.ciphers.kept[:], func(k keptCipher) bool { return k.aead != nil }) {
		t.Error("the cipher of a peer that is seldom heard is kept")
	}
}

func TestABusyPeerKeepsItsCipher(t *testing.T) {
	to, busy := testBox(t, 1, 1), testBox(t, 2, 1)
	for range 2 {
		mustOpen(t, to, 0, sealTo(t, busy, 0, to, "first"), "first")
	}
	isKept := func() bool {
		return slices.ContainsFunc(to.in.ciphers.kept[:], func(k keptCipher) bool { return k.session == busy.out.session.id && k.aead != nil })
	}
	for i := range 4 * ciphersKept {
		seldom := testBox(t, byte(i+3), 1)
		mustOpen(t, to, 0, sealTo(t, seldom, 0, to, "once"), "once")
		if !isKept() {
			t.Fatalf("the cipher was dropped after packets of %d other peers", i+1)
		}
		mustOpen(t, to, 0, sealTo(t, busy, 0, to, "again"), "again")
	}
}

func TestPeersThatTakeTurnsKeepTheirCiphersOnlyWhileTheyAreBusy(t *testing.T) {
	to := testBox(t, 1, 1)
	var peers []*Box
	for i := range ciphersKept {
		peers = append(peers, testBox(t, byte(i+2), 1))
	}
	for _, step := range []struct {
		at               time.Duration
		senders, ciphers int
	}{
		{0, ciphersKept, 0},
		{time.Second, ciphersKept, ciphersKept},
		{10 * time.Second, 1, 0},
		{11 * time.Second, ciphersKept, 1},
	} {
		now := member.Time(step.at)
		for _, b := range peers[:step.senders] {
			mustOpen(t, to, now, sealTo(t, b, now, to, "text"), "text")
		}
		ciphers, keys := 0, make(map[sessionKey]bool)
		for _, k := range to.in.ciphers.kept {
			keys[k.derived] = true
			if k.aead != nil {
				ciphers++
			}
		}
		if ciphers != step.ciphers || len(keys) != len(peers) {
			t.Errorf("at %v: %d ciphers and %d keys, want %d and %d", step.at, ciphers, len(keys), step.ciphers, len(peers))
		}
	}
}
