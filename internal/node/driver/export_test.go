package driver

// StartTwo is for tests that import the root package, which imports this one.
var StartTwo = startTwo
