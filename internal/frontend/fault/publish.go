package fault

import (
	"bytes"
	"fmt"
	"slices"
	"time"
)

// Key is the key of metadata under which a node publishes its problems. A node without any has no
// such key. The value is the byte 0xff and a line for each problem, with the first letter of its
// severity and the seconds since 1970:
//
//	disk-hung c 1798316449 sync /var/lib/hearsay/probe hangs
//
// An agent adds a line for each broken path:
//
//	> tcp 0123456789abcdef0123456789abcdef
//
// The first byte is not valid UTF-8, so no release shows the value among the metadata of a node in the catalog.
//
// Problems are published, and not collected with a query, because a node with a network problem is the least likely
// to respond. Other members relay its metadata.
const Key = "hearsay/problems"

const (
	// Mark begins the value.
	Mark = "\xff"
	// ValueMax bounds the value. With its key, its signature and the headers it fits into a datagram
	// on a path that carries only 1,280 bytes, since TCP or large packets may be what is broken.
	ValueMax = 700
	// RewordEvery is how often a node publishes other causes for the same codes.
	RewordEvery = time.Minute
)

// Encode returns the value for [Key], which is nil without problems. It shares the room that the tail leaves among the causes.
// What one does not need is left to those after it.
func Encode(problems []Problem, tail []byte) []byte {
	if len(problems) == 0 {
		return nil
	}
	heads, room := make([]string, len(problems)), ValueMax-len(Mark)-len(tail)
	for i, p := range problems {
		heads[i] = fmt.Sprintf("%s %.1s %d ", p.Code, p.Severity, max(p.Since.Unix(), 0))
		room -= len(heads[i]) + len("\n")
	}
	value := []byte(Mark)
	for i, p := range problems {
		cause := OneLine(p.Cause, room/(len(problems)-i))
		room -= len(cause)
		value = append(value, heads[i]+cause+"\n"...)
	}
	return append(value, tail...)
}

// Publisher decides when an embedded node writes [Key].
type Publisher struct {
	Value []byte // that the metadata has

	problems []Problem
	at       time.Time
}

// Publish calls write if the other members should learn of a change. The value is nil if the key is to
// be deleted. After an error the next call tries again.
func (p *Publisher) Publish(now time.Time, problems []Problem, write func(value []byte) error) error {
	value := Encode(problems, nil)
	hasSameCodes := slices.EqualFunc(problems, p.problems, func(a, b Problem) bool { return a.Code == b.Code })
	if bytes.Equal(value, p.Value) || (hasSameCodes && now.Sub(p.at) < RewordEvery) {
		return nil
	}
	if err := write(value); err != nil {
		return err
	}
	*p = Publisher{Value: value, problems: problems, at: now}
	return nil
}
