package problem

import (
	"bytes"
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/frontend/fault"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// Key is the key of metadata under which a node publishes its problems; see [fault.Key].
const Key = fault.Key

const (
	// publishedMax bounds the problems in the value, so that each has some room for its cause.
	publishedMax = 10
	// pathsMax bounds the broken paths in the value. More than one already shows which end is at fault.
	pathsMax = 4
	// spreadEach is the usual time between the writes of two agents that find a problem of the load together.
	spreadEach = 3 * time.Second

	unknownRemedy = "Run hearsay info on that host, whose release is newer."
)

// Publisher decides when an agent writes [Key]. Its zero value has published nothing.
type Publisher struct {
	value []byte
	codes []api.ProblemCode
	paths []Path
	at    time.Time

	delay   time.Duration // of a change that concerns only the load
	changed time.Time     // since when one waits; zero if none does
}

// Spread sets for how long a change waits that concerns only problems of the load. If all agents published those at
// once, the packets would prolong the overload, or bring it back. share is the agent's own, from 0 to 1.
func (p *Publisher) Spread(share float64, members int) {
	p.delay = time.Duration(share * float64(min(time.Duration(members)*spreadEach, fault.RewordEvery)))
}

// Publish calls write if the other members should learn of a change. The value is nil if the key is to
// be deleted. After an error the next call tries again.
func (p *Publisher) Publish(now time.Time, problems []api.AgentProblem, paths []Path, write func(value []byte) error) error {
	own := slices.DeleteFunc(slices.Clone(problems), func(one api.AgentProblem) bool { return kindOf(one.Code).common })
	own = own[:min(len(own), publishedMax)]
	var codes []api.ProblemCode
	for _, one := range own {
		codes = append(codes, one.Code)
	}
	paths = paths[:min(len(paths), pathsMax)]
	value := encode(own, paths)
	onlyReworded := slices.Equal(codes, p.codes) && slices.Equal(paths, p.paths) && now.Sub(p.at) < fault.RewordEvery
	if onlyReworded || bytes.Equal(value, p.value) {
		p.changed = time.Time{}
		return nil
	}
	if p.changed.IsZero() {
		p.changed = now
	}
	if differOnlyInLoad(p.codes, codes) && slices.Equal(paths, p.paths) && now.Sub(p.changed) < p.delay {
		return nil
	}
	if err := write(value); err != nil {
		return err
	}
	*p = Publisher{value: value, codes: codes, paths: paths, at: now, delay: p.delay}
	return nil
}

// differOnlyInLoad reports whether two lists differ, and only in problems of the load.
func differOnlyInLoad(before, after []api.ProblemCode) bool {
	ofLoad := func(c api.ProblemCode) bool { return kindOf(c).ofLoad }
	others := func(codes []api.ProblemCode) []api.ProblemCode { return slices.DeleteFunc(slices.Clone(codes), ofLoad) }
	return !slices.Equal(before, after) && slices.Equal(others(before), others(after))
}

func encode(problems []api.AgentProblem, paths []Path) []byte {
	var tail []byte
	for _, p := range paths {
		tail = fmt.Appendf(tail, "> %s %v\n", p.Fault, p.To)
	}
	lines := make([]fault.Problem, len(problems))
	for i, p := range problems {
		lines[i] = fault.Problem{Code: string(p.Code), Severity: p.Severity, Cause: p.Cause, Since: p.Since}
	}
	return fault.Encode(lines, tail)
}

// linesOf returns the lines of a published value.
func linesOf(value []byte) iter.Seq[string] {
	text, marked := strings.CutPrefix(string(value[:min(len(value), fault.ValueMax)]), fault.Mark)
	if !marked {
		text = ""
	}
	return strings.Lines(text)
}

// DecodePaths returns the broken paths in the value that a member has published under [Key].
func DecodePaths(of member.NodeID, value []byte) (all []Path) {
	for one := range linesOf(value) {
		fields := strings.Fields(one)
		if len(fields) != 3 || fields[0] != ">" {
			continue
		}
		p := Path{From: of, Fault: view.PathFault(fields[1])}
		if p.To.UnmarshalText([]byte(fields[2])) == nil && pathCodes[p.Fault] != "" {
			all = append(all, p)
		}
	}
	return all
}

var line = regexp.MustCompile(`^([a-z][a-z0-9-]{0,39}) ([a-z]) ([0-9]{1,11}) (.*)\n$`)

// Decode returns the problems in the value that a member has published under [Key]. It skips what it
// cannot read.
func Decode(of *view.Member, value []byte) (all []api.AgentProblem) {
	for one := range linesOf(value) {
		fields := line.FindStringSubmatch(one)
		if fields == nil || len(all) == publishedMax {
			continue
		}
		seconds, _ := strconv.ParseInt(fields[3], 10, 64) // the pattern allows only numbers that fit
		p := api.AgentProblem{
			Node: of.Name, NodeID: of.ID.String(), Code: api.ProblemCode(fields[1]), Severity: warning,
			Cause: fault.OneLine(fields[4], fault.CauseMax), Since: time.Unix(seconds, 0).UTC(), Remedy: unknownRemedy,
		}
		if fields[2] == critical[:1] {
			p.Severity = critical
		}
		if k := kindOf(p.Code); k != nil {
			p.Remedy = k.Remedy()
		}
		all = append(all, p)
	}
	return all
}

// KeyFileKey is the key of metadata under which an agent publishes its [OutdatedKeyFile]. Unlike the
// problem it is written before the agent confirms a step of a rotation, so that the command can name the file.
const KeyFileKey = "hearsay/key-file"

// OutdatedKeyFile is the ring.key of a secret directory that lacks the key in use, since the agent cannot
// write it. A new host that gets this file is locked out. The zero value means that there is none.
type OutdatedKeyFile struct {
	Path    string
	Current string // the file that the agent keeps up to date
}

// Encode returns the value for [KeyFileKey]; nil if the key is to be deleted.
func (f OutdatedKeyFile) Encode() []byte {
	if f.Path == "" {
		return nil
	}
	return []byte(fault.Mark + fault.OneLine(f.Path, fault.CauseMax) + "\n" + fault.OneLine(f.Current, fault.CauseMax))
}

// DecodeKeyFile reads the value of [KeyFileKey].
func DecodeKeyFile(value []byte) OutdatedKeyFile {
	path, current, _ := strings.Cut(strings.TrimPrefix(string(value), fault.Mark), "\n")
	return OutdatedKeyFile{fault.OneLine(path, fault.CauseMax), fault.OneLine(current, fault.CauseMax)}
}

func keyFileOutdated(s *Sight) finding {
	return foundIf(s.KeyFile.Path != "", "%s lacks the ring key in use, which is in %s", s.KeyFile.Path, s.KeyFile.Current)
}
