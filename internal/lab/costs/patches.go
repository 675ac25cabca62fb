package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// A patch changes a source file for the build of the player alone, through go build -overlay.
type patch struct {
	file     string
	old, new string // old must occur once; $0 in new stands for it
	add      string // declarations
}

// goPatches apply to the standard library.
var goPatches = []patch{
	// With one processor and no automatic garbage collection, these make a run depend on its random seed alone.
	// No goroutine is preempted by the clock, and what ran before the bubble does not shift the scheduler's turns.
	{file: "runtime/proc.go", old: "func retake(now int64) uint32 {", new: "$0 return 0;"},
	{file: "runtime/proc.go", old: "pp.schedtick%61 == 0", new: "false"},
	// Maps, math/rand, select and simultaneous timers draw from one seeded generator, SplitMix64.
	{file: "runtime/rand.go", old: "globalRand.state.Init(*seed)", new: "clear(seed[:]); $0"},
	{file: "runtime/rand.go", old: "func rand() uint64 {", new: "$0 if getg().bubble != nil { return bubbleRand() };", add: `
var BubbleSeed uint64

//go:nosplit
func bubbleRand() uint64 {
	BubbleSeed += 0x9e3779b97f4a7c15
	x := (BubbleSeed ^ BubbleSeed>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}`},
	{file: "runtime/select.go", old: "cheaprandn(", new: "randn("},
	{file: "runtime/time.go", old: "t.rand = cheaprand()", new: "t.rand = uint32(bubbleRand())"},

	// These count expensive work and skip it. Signatures and keys keep their sizes, and a wrong signature still fails.
	{file: "os/file_posix.go", old: "func (f *File) Sync() error {", new: "$0 Syncs++; return nil;", add: "var Syncs int"},
	{
		file: "crypto/ecdh/x25519.go", old: "func x25519ScalarMult(dst, scalar, point []byte) {",
		new: "$0 for i := range dst { dst[i] = scalar[i] ^ point[i] }; return;",
	},
	{file: "crypto/ed25519/ed25519.go", old: "import (", new: `$0 "crypto/sha256";`, add: `
var Checks int

func digest(public, message []byte) []byte {
	h := sha256.New()
	h.Write(public)
	h.Write(message)
	return append(h.Sum(make([]byte, 0, SignatureSize)), public...)
}`},
	{
		file: "crypto/ed25519/ed25519.go", old: "opts crypto.SignerOpts) (signature []byte, err error) {",
		new: "$0 return Sign(priv, message), nil;",
	},
	{
		file: "crypto/ed25519/ed25519.go", old: "func Sign(privateKey PrivateKey, message []byte) []byte {",
		new: "$0 return digest(privateKey[SeedSize:], message);",
	},
	{
		file: "crypto/ed25519/ed25519.go", old: "func Verify(publicKey PublicKey, message, sig []byte) bool {",
		new: "$0 Checks++; return string(sig) == string(digest(publicKey, message));",
	},
}

// treePatches apply to the measured code.
var treePatches = []patch{
	// An fdatasync counts as an fsync.
	{file: "internal/disk/snapshot/sync_linux.go", old: "func syncData(f *os.File) error {", new: "$0 return f.Sync();"},
	// The nodes of a process share a cache of good signatures, which would hide the checks of all but one of them.
	{file: "internal/base/sigcache/sigcache.go", old: "if !ed25519.Verify(pub, msg, sig) {", new: "return ed25519.Verify(pub, msg, sig); $0"},
}

// overlay has the patched text of files, by path.
type overlay map[string]string

func (o overlay) apply(root string, patches []patch) error {
	for _, p := range patches {
		path := filepath.Join(root, p.file)
		if o[path] == "" {
			text, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			o[path] = string(text)
		}
		if n := strings.Count(o[path], p.old); n != 1 {
			return fmt.Errorf("%s has %q %d times, not once: adapt %s/patches.go", p.file, p.old, n, home)
		}
		o[path] = strings.Replace(o[path], p.old, strings.ReplaceAll(p.new, "$0", p.old), 1) + p.add + "\n"
	}
	return nil
}

// write stores the overlay at a path in the format of go build, and its files beside it.
func (o overlay) write(path string) error {
	replace := map[string]string{}
	for file, text := range o {
		patched := fmt.Sprintf("%s.%d", path, len(replace))
		replace[file] = patched
		if err := os.WriteFile(patched, []byte(text), 0o600); err != nil {
			return err
		}
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o600)
}
