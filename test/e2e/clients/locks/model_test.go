//go:build e2e && linux

package locks

import (
	"math"
	"testing"

	"github.com/anishathalye/porcupine"
)

type verb string

const (
	get     verb = "get"
	put     verb = "put"
	cas     verb = "cas"
	remove  verb = "delete"
	acquire verb = "acquire"
	release verb = "release"
)

type outcome string

const (
	succeeded outcome = "succeeded"
	refused   outcome = "refused" // the response was false
	failed    outcome = "failed"  // an error that rules out any effect
	unknown   outcome = "unknown" // the write may take effect at any later time, or never
)

// entry is what a read returns. It is zero if the key does not exist.
type entry struct {
	value, holder string
	index         uint64
}

// operation is a request for one key, with its result. No two writes have the same value.
type operation struct {
	verb           verb
	value, session string
	// seen is the result of a get. For a cas, it is the entry whose index the client has sent.
	seen       entry
	outcome    outcome
	start, end int64
}

// register is the sequential specification of a key whose sessions never end. It shares no code with the agent.
//
// A write does not return its index, so the first read after the write reveals the index. It must be higher than
// all earlier indexes of the key, which makes it usable as a fencing token.
type register struct {
	value, holder string
	index         uint64 // the highest index that a read has returned
	revealed      bool   // whether index belongs to the present value
}

// step reports whether an operation can have its result in this state, and returns the next state.
func (r register) step(op operation) (bool, register) {
	if op.verb == get {
		return r.read(op.seen)
	}
	next := register{value: op.value, holder: r.holder, index: r.index}
	applies := true
	switch op.verb {
	case cas:
		applies = r.value == op.seen.value // since values are unique, they match exactly if the indexes do
	case remove:
		next = register{index: r.index}
	case acquire:
		applies = r.holder == "" || r.holder == op.session
		next.holder = op.session
	case release:
		applies = r.holder == op.session
		next.holder = ""
	}
	if !applies {
		return op.outcome != succeeded, r
	}
	return op.outcome != refused, next
}

func (r register) read(seen entry) (bool, register) {
	switch {
	case seen.value != r.value || seen.holder != r.holder:
		return false, r
	case r.value == "":
		return true, r
	case r.revealed:
		return seen.index == r.index, r
	}
	return seen.index > r.index, register{r.value, r.holder, seen.index, true}
}

var model = porcupine.Model{
	Init: func() any { return register{} },
	Step: func(state, op, _ any) (bool, any) { return state.(register).step(op.(operation)) },
}

// check decides whether the history of one key is linearizable.
//
// A write with an unknown outcome never ends, so the checker can place it anywhere after its start. Placing it
// after all other operations is the same as never applying it. A failed write is left out, so that no read may
// return its value.
func check(history []operation) porcupine.CheckResult {
	var ops []porcupine.Operation
	for _, op := range history {
		switch op.outcome {
		case failed:
			continue
		case unknown:
			op.end = math.MaxInt64
		}
		ops = append(ops, porcupine.Operation{Input: op, Call: op.start, Return: op.end})
	}
	return porcupine.CheckOperationsTimeout(model, ops, patience)
}

func TestCheckerTellsRightHistoriesFromWrongHistories(t *testing.T) {
	// Each session writes its own name.
	write := func(v verb, name string, o outcome) operation {
		return operation{verb: v, value: name, session: name, outcome: o}
	}
	read := func(value string, index uint64) operation {
		return operation{verb: get, seen: entry{value: value, index: index}, outcome: succeeded}
	}
	a, b, maybeB := write(put, "a", succeeded), write(put, "b", succeeded), write(put, "b", unknown)
	for want, histories := range map[porcupine.CheckResult]map[string][]operation{
		porcupine.Ok: {
			"an unknown write is never applied": {a, maybeB, read("a", 1)},
			"an unknown write is applied late":  {a, maybeB, read("a", 1), read("b", 2)},
			"an unknown acquire holds the lock": {write(acquire, "a", unknown), write(acquire, "b", refused)},
			"a deletion frees the lock":         {write(acquire, "a", succeeded), write(remove, "", succeeded), write(acquire, "b", succeeded)},
		},
		porcupine.Illegal: {
			"a read is stale":                   {a, b, read("a", 1)},
			"a write is lost":                   {a, read("", 0)},
			"a deleted value returns":           {a, write(remove, "", succeeded), read("a", 1)},
			"a lock has two holders":            {write(acquire, "a", succeeded), write(acquire, "b", succeeded)},
			"another session releases the lock": {write(acquire, "a", succeeded), write(release, "b", succeeded)},
			"a free lock is refused":            {write(acquire, "a", refused)},
			"two clients create the key":        {write(cas, "a", succeeded), write(cas, "b", succeeded)},
			"a refused write is applied":        {a, write(cas, "b", refused), read("b", 2)},
			"a failed write is applied":         {write(put, "a", failed), read("a", 1)},
			"an unknown write is applied early": {read("b", 1), maybeB},
			"an unknown write is applied twice": {maybeB, read("b", 1), a, read("b", 3)},
			"the index does not grow":           {a, read("a", 2), b, read("b", 2)},
			"the index changes without a write": {a, read("a", 1), read("a", 2)},
		},
	} {
		for name, history := range histories {
			for i := range history {
				history[i].start = int64(2 * i)
				history[i].end = int64(2*i + 1)
			}
			if got := check(history); got != want {
				t.Errorf("%s: got %s, want %s", name, got, want)
			}
		}
	}
}
