package storedquery

import (
	"context"
	"errors"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/agent/records"
)

// formerNames are the names that queries have answered.
type formerNames struct{ table *records.Table[bool] }

// The beginnings of the keys: a name, or the prefix of a template, follows.
const (
	exactKey  = "name/"
	prefixKey = "prefix/"
)

// keyOf returns a name as it is in a key, which cannot have the byte 0.
func keyOf(name string) string { return strings.ToLower(strings.ReplaceAll(name, "\x00", "\x01")) }

// add remembers the name of a query. The last record that fits is the empty prefix, which stands for all names.
func (f formerNames) add(ctx context.Context, q *query) error {
	if !q.isNamed() {
		return nil
	}
	key := exactKey + keyOf(q.Name)
	if q.isTemplate() {
		key = prefixKey + keyOf(q.Name)
	}
	rows := f.table.Rows()
	if len(rows.All) >= records.QueryNames.Max-1 {
		key = prefixKey
	}
	if rows.Has(key) {
		return nil
	}
	if err := f.table.Put(ctx, key, true); !errors.Is(err, records.ErrFull) {
		return err
	}
	return nil // agents have filled the table at the same time; see has
}

func (f formerNames) has(name string) bool {
	rows := f.table.Rows()
	if len(rows.All) == 0 || len(name) > nameMax {
		return false
	}
	name = keyOf(name)
	for end := range len(name) + 1 {
		if rows.Has(prefixKey + name[:end]) {
			return true
		}
	}
	return rows.Has(exactKey+name) || len(rows.All) >= records.QueryNames.Max
}
