package timeline

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Random changes of a file fail at a checksum, so the input is lines of records, which get the right ones. All series have them.
func FuzzRecords(f *testing.F) {
	samples, _ := filepath.Glob("testdata/format1/timeline/*")
	for _, path := range samples {
		text, _ := os.ReadFile(path)
		f.Add(bytes.Join(parse(text).records, []byte("\n")))
	}
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, records []byte) { // must neither panic nor hang
		text := appendLine(nil, header{format})
		for record := range bytes.Lines(records) {
			text = appendLine(text, json.RawMessage(record))
		}
		check(t, os.MkdirAll(filepath.Join(dir, dirName), 0o700))
		for _, name := range []string{"entries", "values", "statuses", "hosts"} {
			check(t, os.WriteFile(filepath.Join(dir, dirName, name+"-0000000000000001"), text, 0o600))
		}
		tl := load(Config{Dir: dir, Prefixes: []string{""}})
		texts(read(t, tl, Query{Limit: 3}))
		for key := range tl.values.byKey {
			tl.History(t.Context(), key, nil)
			_, _, _ = tl.Previous(t.Context(), key, nil, time.Now())
		}
	})
}
