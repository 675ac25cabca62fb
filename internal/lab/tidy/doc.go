// Package tidy checks rules of this project that neither the compiler nor the linter knows,
// for every tracked file, under go test. Among them: names fit into a module zip, no path
// of a developer's machine, no script that ignores a failure, no forgotten marker, no file
// that is too long, a comment for each package, no test that sleeps, a reason for each
// dependency, no global variable as a back door, one launcher of agents.
//
// A file may be excused from a rule in allowed, in tidy_test.go, with a reason. An entry
// that excuses nothing fails the test.
package tidy
