// Package behaviour has the tests of compat/memberlist that use only its exported API.
//
// They cannot be in that package's directory. go mod tidy loads the tests of each package that a
// program imports, and refuses a replacement that is also imported by its own path.
package behaviour
