package memberlist

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"encoding/hex"
	"errors"
	"net/netip"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
)

var (
	legacySomeAddr   = netip.MustParseAddrPort("10.0.0.1:7946")
	legacySomeMember = legacyMember{Name: "a", Addr: legacySomeAddr, Meta: []byte("meta"), Versions: legacyVersions{1, 5, 2}, Incarnation: 70_000}
	legacySomeKey    = bytes.Repeat([]byte{1}, 16)

	legacyInPackets = []*legacyMessage{
		{Type: legacyTypePing, Seq: 1, Member: legacyMember{Name: "a"}, From: "b", Source: legacySomeAddr},
		{Type: legacyTypeIndirectPing, Seq: 300, Member: legacyMember{Name: "a", Addr: netip.MustParseAddrPort("[::ffff:10.0.0.1]:1")}, Nack: true},
		{Type: legacyTypeAck, Seq: 1 << 31, Payload: bytes.Repeat([]byte("p"), 300)},
		{Type: legacyTypeNack, Seq: 2},
		{Type: legacyTypeSuspect, Member: legacyMember{Name: "a", Incarnation: 3}, From: "b"},
		{Type: legacyTypeDead, Member: legacyMember{Name: "a", Incarnation: 3}, From: "a"},
		{Type: legacyTypeAlive, Member: legacySomeMember},
		{Type: legacyTypeUser, Payload: []byte("hello")},
	}
	legacyOnStreams = []*legacyMessage{
		legacyInPackets[0], legacyInPackets[7],
		{Type: legacyTypeError, Payload: []byte("no")},
		{
			Type: legacyTypePushPull, Members: []legacyMember{legacySomeMember, {Name: "b", Addr: legacySomeAddr, State: legacyLeft}}, Join: true,
			Payload: bytes.Repeat([]byte("state"), 100), Greeting: legacyGreeting{ID: "1", Name: "a", To: "b", Bare: true, Refusal: "no"},
		},
	}
	legacyEnvelopes = []legacyEnvelope{{Limit: 1 << 20}, {Limit: 1 << 20, Compress: true}, {Limit: 1 << 20, Compress: true, Label: "l", Keys: [][]byte{legacySomeKey}}}
)

func legacyEncodeAll(messages []*legacyMessage) (parts [][]byte) {
	for _, m := range messages {
		parts = append(parts, m.Encode())
	}
	return parts
}

func legacyUnhex(t *testing.T, text string) []byte {
	t.Helper()
	b, err := hex.DecodeString(strings.ReplaceAll(text, " ", ""))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestLegacyMessagesHaveTheirBytes(t *testing.T) {
	want := legacyUnhex(t, "03 83 ab 496e6361726e6174696f6e 03 a4 4e6f6465 a1 61 a4 46726f6d a1 62")
	if got := legacyInPackets[4].Encode(); !bytes.Equal(got, want) {
		t.Errorf("% x", got)
	}
}

func TestLegacyMessagesSurviveEachEnvelope(t *testing.T) {
	for i, e := range legacyEnvelopes {
		got, err := e.OpenPacket(e.Packets(legacyEncodeAll(legacyInPackets), i > 0)[0])
		if err != nil || !reflect.DeepEqual(got, legacyInPackets) {
			t.Errorf("envelope %d: %+v, %v", i, got, err)
		}
		for _, want := range legacyOnStreams {
			b := e.Stream(want)
			if got, err := e.ReadStream(bytes.NewReader(b)); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("envelope %d: %+v, %v", i, got, err)
			}
			for n := range b {
				if _, err := e.ReadStream(bytes.NewReader(b[:n])); err == nil {
					t.Fatalf("envelope %d: %d of %d bytes are accepted", i, n, len(b))
				}
			}
		}
	}
}

func TestLegacyPartsThatDoNotFitACompoundGetPacketsOfTheirOwn(t *testing.T) {
	e := legacyEnvelopes[0]
	messages := append(slices.Repeat(legacyInPackets[7:], 300), &legacyMessage{Type: legacyTypeUser, Payload: make([]byte, 70_000)}, legacyInPackets[0])
	var got []*legacyMessage
	packets := e.Packets(legacyEncodeAll(messages), false)
	for _, packet := range packets {
		some, err := e.OpenPacket(packet)
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, some...)
	}
	if len(packets) != 4 || !reflect.DeepEqual(got, messages) {
		t.Errorf("%d messages in %d packets", len(got), len(packets))
	}
}

func TestLegacyUnknownKeysOfAnyTypeAreSkipped(t *testing.T) {
	b := legacyUnhex(t, "0b 83 a1 78 93 cb 0000000000000000 81 c0 d5 01 0000 ff  a1 79 c4 01 00  a5 5365714e6f d1 0007")
	if got, err := legacyEnvelopes[0].OpenPacket(b); err != nil || got[0].Seq != 7 {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestLegacyKeysAndLabelsMustMatch(t *testing.T) {
	plain, keyed := legacyEnvelopes[0], legacyEnvelopes[2]
	other := bytes.Repeat([]byte{2}, 32)
	for name, c := range map[string]struct {
		from, to legacyEnvelope
		ok       bool
	}{
		"a second key":       {keyed, legacyEnvelope{Label: "l", Keys: [][]byte{other, legacySomeKey}}, true},
		"another key":        {keyed, legacyEnvelope{Label: "l", Keys: [][]byte{other}}, false},
		"another label":      {keyed, legacyEnvelope{Label: "x", Keys: keyed.Keys}, false},
		"plaintext":          {plain, keyed, false},
		"accepted plaintext": {legacyEnvelope{Keys: keyed.Keys, SendPlaintext: true}, legacyEnvelope{Keys: keyed.Keys, AcceptPlaintext: true}, true},
	} {
		c.to.Limit = 1 << 20
		_, packetErr := c.to.OpenPacket(c.from.Packets(legacyEncodeAll(legacyInPackets), true)[0])
		_, streamErr := c.to.ReadStream(bytes.NewReader(c.from.Stream(legacyOnStreams[0])))
		if packetErr == nil != c.ok || streamErr == nil != c.ok {
			t.Errorf("%s: %v; %v", name, packetErr, streamErr)
		}
	}
}

func TestLegacyThePaddingOfTheFirstVersionIsRemoved(t *testing.T) {
	block, _ := aes.NewCipher(legacySomeKey)
	gcm, _ := cipher.NewGCMWithRandomNonce(block)
	packet := gcm.Seal([]byte{0}, nil, append([]byte("\x08hello"), bytes.Repeat([]byte{10}, 10)...), []byte("l"))
	if got, err := legacyEnvelopes[2].OpenPacket(packet); err != nil || string(got[0].Payload) != "hello" {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestLegacySnappyHasLiteralsAndThreeKindsOfCopies(t *testing.T) {
	got, err := legacyUnsnap(legacyUnhex(t, "0f 04 6162 09 02 f0 00 63 0a 0300 0b 01000000"), 100)
	if want := "ababababcabcccc"; err != nil || string(got) != want {
		t.Errorf("%q, %v", got, err)
	}
}

func TestLegacyInputOverALimitIsRefusedWithLittleMemory(t *testing.T) {
	e := legacyEnvelope{Limit: 1 << 16, BlockLimit: 1 << 10, Compress: true}
	nested := legacyInPackets[0].Encode()
	for range legacyDepthMax + 1 {
		nested = legacyCompound([][]byte{nested})
	}
	bomb := e.Stream(&legacyMessage{Type: legacyTypeUser, Payload: make([]byte, 1<<22)})
	stream := func(b []byte) error { _, err := e.ReadStream(bytes.NewReader(b)); return err }
	packet := func(b []byte) error { _, err := e.OpenPacket(b); return err }
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for name, err := range map[string]error{
		"state":      stream(legacyNewFields([]byte{byte(legacyTypePushPull)}).number("UserStateLen", 1<<31).b),
		"members":    stream(legacyNewFields([]byte{byte(legacyTypePushPull)}).number("Nodes", legacyMembersMax+1).b),
		"ciphertext": stream(legacyUnhex(t, "0a 00000401")),
		"name":       stream(legacyUnhex(t, "00 81 a4 4e6f6465 db 00010000")),
		"depth":      stream(legacyUnhex(t, "00 81 a1 78"+strings.Repeat("91", 100))),
		"LZW":        stream(bomb),
		"Snappy":     packet(legacyNewFields([]byte{byte(legacyTypeCompressed)}).number("Algo", 1).raw("Buf", legacyUnhex(t, "ffffffff07")).b),
		"LZW packet": packet(bomb),
		"layers":     packet(nested),
	} {
		if !errors.Is(err, errLegacyLimit) {
			t.Errorf("%s: %v", name, err)
		}
	}
	e.Limit, e.BlockLimit = 1<<31-1, 0
	if err := stream(legacyUnhex(t, "0a 70000000")); err == nil {
		t.Error("a length without its bytes is accepted")
	}
	if runtime.ReadMemStats(&after); after.TotalAlloc-before.TotalAlloc > 4<<20 {
		t.Errorf("%d bytes were allocated", after.TotalAlloc-before.TotalAlloc)
	}
}

// FuzzDecode gives bytes to both decoders, and what they accept to a machine.
func FuzzLegacyDecode(f *testing.F) {
	for _, e := range legacyEnvelopes[:2] {
		f.Add(e.Packets(legacyEncodeAll(legacyInPackets), false)[0])
		for _, m := range legacyOnStreams {
			f.Add(e.Stream(m))
		}
	}
	f.Add(legacyNewFields([]byte{byte(legacyTypeCompressed)}).number("Algo", 1).raw("Buf", []byte("\x08\x04\x08b\x09\x01")).b)
	f.Fuzz(func(t *testing.T, b []byte) {
		e, m := legacyEnvelope{Limit: 1 << 16}, legacyNewCluster(0, 2).nodes[0]
		messages, _ := e.OpenPacket(b) // those before an error count, too
		if msg, err := e.ReadStream(bytes.NewReader(b)); err == nil {
			messages = append(messages, msg)
		}
		for _, msg := range messages {
			once := msg.EncodeForStream()
			e.Limit = 2 * len(once)
			again, err := e.ReadStream(bytes.NewReader(once))
			if err != nil || !bytes.Equal(again.EncodeForStream(), once) {
				t.Fatalf("%+v becomes %+v: %v", msg, again, err)
			}
			m.Receive(legacyEpoch, legacySomeAddr, msg)
			m.Merge(legacyEpoch, msg.Members)
			m.Tick(m.Deadline(legacyEpoch))
		}
		if m.Self().State != legacyAlive {
			t.Errorf("the node itself is in state %d", m.Self().State)
		}
	})
}
