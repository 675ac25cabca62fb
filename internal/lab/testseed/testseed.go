// Package testseed gives simulated tests other random seeds, so that no test passes only by its seed.
//
//	TEST_SEED=7 go test ./sim/... ./rotation
//
// TEST_SEED is a number of up to 64 bits, in decimal or with the prefix 0x. If it is unset or 0, tests use the
// seeds in their source. Tests of trace hashes and of recorded schedules always do.
package testseed

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// Variable is the name of the environment variable.
const Variable = "TEST_SEED"

// Shift returns the random seed to use in place of a seed in the source of a test. It adds the same
// offset to all seeds, so different seeds stay different.
func Shift[S ~uint64](seed S) S {
	// The cache of go test notices only variables that are read while tests run, so the value is not kept.
	value, err := parse(os.Getenv(Variable))
	if err != nil {
		panic(err)
	}
	// Many tests count their seeds up. A large odd factor keeps those of neighboring values apart.
	return seed + S(value*0xd1342543de82ef95)
}

func parse(text string) (uint64, error) {
	digits, isHex := strings.CutPrefix(cmp.Or(text, "0"), "0x")
	base := 10
	if isHex {
		base = 16
	}
	value, err := strconv.ParseUint(digits, base, 64)
	if err != nil {
		return 0, fmt.Errorf("%s=%q: want a number of up to 64 bits, such as 7 or 0x9f3c", Variable, text)
	}
	return value, nil
}

// Tests are the tests of a package that calls [Shift]. Its TestMain runs them.
type Tests struct{ M *testing.M }

// Run runs the tests and returns their exit code. If they fail with other seeds, it prints how to repeat them.
func (t Tests) Run() int {
	value, err := parse(os.Getenv(Variable))
	if err != nil {
		fmt.Println(err)
		return 2
	}
	code := t.M.Run()
	if code != 0 && value != 0 {
		settings := Variable + "=" + os.Getenv(Variable)
		if os.Getenv("LARGE_TESTS") != "" {
			settings += " LARGE_TESTS=1"
		}
		fmt.Printf("The tests ran with other random seeds. To repeat a failure:\n\t%s go test -run TEST PACKAGE\n", settings)
	}
	return code
}

// Median calls measure with the seeds from 1 to runs, and returns the median of the results. It is for a time or a
// rate that has rare outliers. A test must check all other results in each run.
func Median[T cmp.Ordered](runs int, measure func(seed uint64) T) T {
	results := make([]T, runs)
	for i := range results {
		results[i] = measure(uint64(i + 1))
	}
	slices.Sort(results)
	return results[runs/2]
}
