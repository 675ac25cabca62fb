//go:build !windows

package main

func runProcess(t *terminal) int { return run(t) }
