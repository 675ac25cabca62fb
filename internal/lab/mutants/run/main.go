// Command run runs the swarm on every mutant until it is caught. It fails if a harmful mutant
// survives, or a harmless mutant is caught. Most mutants share one build; see shared.go.
//
//	go run ./internal/lab/mutants/run [-runs 2000] [-nodes 30] [name ...]
//	go run ./internal/lab/mutants/run -build DIR name ...
//
// With -build, broken binaries are left in a directory, and not run: each has the
// commands swarm and replay of hearsay sim.
//
// Each patch in internal/lab/mutants breaks the rule that its first line names. A patch marked "#! oracle" must violate a
// guarantee while the checks of invariants are off. A patch marked "#! test" breaks something that schedules rarely reach,
// and must fail a package's tests. The patches harmless-* break no rule.
//
// Five known mutations only make the protocol slower or less accurate, so they have no patch:
//
//   - A node does not request the missing chunks of a large broadcast.
//   - A node does not notice that it was paused.
//   - An ack from any member counts as the probe target's ack.
//   - A node stops gossiping suspicions once its peers' state matches its own, as it does with other rumors.
//   - An overdue decision that a member is dead is postponed repeatedly.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/mutants"
)

// limit is how long one victim may take: a mutant that loops is caught as well,
// but not by an invariant.
const limit = 10 * time.Minute

// storesRuns is how many plans of stores are played for each schedule of a cluster.
const storesRuns = 10

// survivors is how many runs a harmless mutant must survive.
const survivors = 200

func main() {
	l := lab{}
	flag.IntVar(&l.runs, "runs", 2000, "runs until a mutant counts as a survivor")
	flag.IntVar(&l.nodes, "nodes", 30, "nodes of a run at most")
	flag.IntVar(&l.workers, "workers", 2, "mutants at once")
	flag.Uint64Var(&l.seed, "seed", 1, "random seed of the first run")
	dir := flag.String("build", "", "directory for the binaries of the mutants named, which are built and not run")
	flag.Parse()
	var err error
	if *dir != "" {
		err = build(*dir, flag.Args())
	} else {
		err = l.run(flag.Args())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

// lab builds and runs victims.
type lab struct {
	runs, nodes, workers int
	seed                 uint64
	root, scratch        string
	binaries             map[string]string // of the mutants in the shared build, by name
}

// outcome is the result of one mutant.
type outcome struct {
	mutants.Mutant
	mutants.End
	err error
}

func (l *lab) run(names []string) error {
	chosen, err := choose(names)
	if err != nil {
		return err
	}
	if l.root, err = mutants.Root(); err != nil {
		return err
	}
	if l.scratch, err = os.MkdirTemp("", "mutants"); err != nil {
		return err
	}
	if err := l.buildShared(chosen); err != nil {
		return errors.Join(err, os.RemoveAll(l.scratch))
	}
	done := l.all(chosen)
	errs := []error{os.RemoveAll(l.scratch)}
	var runs []int
	for i := range done {
		errs = append(errs, done[i].verdict())
		if done[i].Invariant != "" {
			runs = append(runs, done[i].Runs)
		}
	}
	if len(runs) > 0 {
		slices.Sort(runs)
		fmt.Printf("%d broken builds caught: median %d runs, at worst %d\n", len(runs), runs[len(runs)/2], runs[len(runs)-1])
	}
	return errors.Join(errs...)
}

// buildShared builds one victim for all the mutants that fit into it.
func (l *lab) buildShared(chosen []mutants.Mutant) error {
	read := func(path string) ([]byte, error) { return os.ReadFile(filepath.Join(l.root, path)) }
	shared := sharedBuild{read: read, files: make(map[string]*source)}
	binary := filepath.Join(l.scratch, "shared")
	l.binaries = make(map[string]string)
	for _, m := range chosen {
		if m.Test != "" {
			continue
		}
		fits, err := shared.add(&m)
		if err != nil {
			return err
		}
		if fits {
			l.binaries[m.Name] = binary
		}
	}
	if len(l.binaries) == 0 {
		return nil
	}
	fmt.Printf("%d of %d mutants share one build\n", len(l.binaries), len(chosen))
	return shared.overlay().BuildVictim(l.root, binary)
}

// build leaves the binaries of mutants in a directory, to be run by hand.
func build(dir string, names []string) error {
	if len(names) == 0 {
		return errors.New("-build needs the names of mutants")
	}
	chosen, err := choose(names)
	if err != nil {
		return err
	}
	root, err := mutants.Root()
	if err != nil {
		return err
	}
	for i := range chosen {
		binary, err := chosen[i].Build(root, dir)
		if err != nil {
			return err
		}
		fmt.Println(binary)
	}
	return nil
}

func choose(names []string) ([]mutants.Mutant, error) {
	all, err := mutants.All()
	if err != nil || len(names) == 0 {
		return all, err
	}
	var chosen []mutants.Mutant
	for _, name := range names {
		i := slices.IndexFunc(all, func(m mutants.Mutant) bool { return m.Name == name })
		if i < 0 {
			return nil, fmt.Errorf("no mutant %q", name)
		}
		chosen = append(chosen, all[i])
	}
	return chosen, nil
}

// all runs mutants, some at once, and prints each as it ends.
func (l *lab) all(chosen []mutants.Mutant) []outcome {
	done := make([]outcome, len(chosen))
	var group sync.WaitGroup
	slots := make(chan struct{}, max(l.workers, 1))
	var print sync.Mutex
	for i := range chosen {
		slots <- struct{}{}
		group.Go(func() {
			o := l.one(chosen[i])
			done[i] = o
			print.Lock()
			fmt.Println(o.line())
			print.Unlock()
			<-slots
		})
	}
	group.Wait()
	return done
}

// one runs a mutant until it is caught.
func (l *lab) one(m mutants.Mutant) outcome {
	o := outcome{Mutant: m}
	if m.Test != "" {
		o.End, o.err = m.RunTest(l.root, l.scratch)
		return o
	}
	binary, built := l.binaries[m.Name]
	if !built {
		if binary, o.err = m.Build(l.root, l.scratch); o.err != nil {
			return o
		}
	}
	runs := l.runs
	switch {
	case m.Harmless:
		runs = survivors
	case m.Stores:
		runs *= storesRuns
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	cmd := exec.CommandContext(ctx, binary, "-seed", strconv.FormatUint(l.seed, 10), "-runs", strconv.Itoa(runs),
		"-nodes", strconv.Itoa(l.nodes), fmt.Sprintf("-twice=%v", m.Twice), fmt.Sprintf("-stores=%v", m.Stores), fmt.Sprintf("-oracle=%v", m.Oracle))
	if m.Near != "" {
		cmd.Args = append(cmd.Args, "-near", filepath.Join(l.root, "internal", "sim", "stores", "testdata", m.Near+".json"))
	}
	var said bytes.Buffer
	cmd.Stderr = &said
	cmd.Env = append(os.Environ(), switchVariable+"="+m.Name)
	text, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(text, &o.End)
	}
	if err != nil {
		o.err = fmt.Errorf("%s: %w\n%s", m.Name, err, said.String())
	}
	return o
}

// verdict returns an error if the outcome is not the expected one.
func (o *outcome) verdict() error {
	switch caught := o.Invariant != ""; {
	case o.err != nil:
		return o.err
	case caught && o.Harmless:
		return fmt.Errorf("%s is harmless and was caught: %s seed %s: %s", o.Name, o.Invariant, o.Seed, o.End.What)
	case !caught && !o.Harmless:
		return fmt.Errorf("%s survived %d runs", o.Name, o.Runs)
	}
	return nil
}

func (o *outcome) line() string {
	if o.err != nil {
		return o.Name + ": " + o.err.Error()
	}
	return fmt.Sprintf("%-26s %-5s after %3d runs  %s  %s", o.Name, cmpOr(o.Invariant, "none"), o.Runs, o.Seed, o.End.What)
}

func cmpOr(text, instead string) string {
	if text == "" {
		return instead
	}
	return text
}
