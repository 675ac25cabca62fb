package maps

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/hearsay-gossip/hearsay/shard"
)

var (
	// ErrNoInteger means that a counter was not changed, because the key has another kind of value.
	ErrNoInteger = errors.New("the value is no decimal integer of 64 bits")
	// ErrOverflow means that a counter was not changed, because the sum is too large or too small.
	ErrOverflow = errors.New("the sum does not fit into 64 bits")
)

// addOperation is the name under which agents run [add] for each other. A program's map must not have another operation of this name.
const addOperation = "hearsay/add"

// addition is the argument of that operation.
type addition struct {
	N   int64 `json:"n"`
	TTL int64 `json:"ttl,omitzero"` // in nanoseconds
}

type counter = shard.Op[addition, int64]

func declareCounter(m *shard.Map[[]byte]) counter {
	return m.Op(addOperation, add, ErrNoInteger, ErrOverflow)
}

// Add adds a number to the value of a key, or to 0 if the key is missing, and returns the sum. The TTL applies only if
// this creates the key, and 0 means that of the map. An existing key keeps its expiry.
func (m Map) Add(ctx context.Context, key string, n int64, ttl time.Duration) (int64, error) {
	return m.counter.Call(ctx, key, addition{N: n, TTL: int64(ttl)})
}

func add(e *shard.Edit[[]byte], a addition) (int64, error) {
	var old int64
	if e.Found {
		// As in Valkey, "007" and "+7" are no integers, since the sum would lose their form.
		old, _ = strconv.ParseInt(string(e.Value), 10, 64) // after an error, the comparison fails
		if strconv.FormatInt(old, 10) != string(e.Value) {
			return 0, ErrNoInteger
		}
	}
	sum := old + a.N
	if hasWrapped := (sum > old) != (a.N > 0); hasWrapped {
		return 0, ErrOverflow
	}
	value := strconv.AppendInt(nil, sum, 10)
	switch ttl := time.Duration(a.TTL); {
	case e.Found:
		e.SetUntil(value, e.Expires)
	case ttl == 0:
		e.Set(value)
	case ttl == shard.Forever:
		e.SetUntil(value, time.Time{})
	default:
		e.SetUntil(value, time.Now().Add(ttl))
	}
	return sum, nil
}
