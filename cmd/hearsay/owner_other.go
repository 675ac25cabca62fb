//go:build !unix

package main

import "os"

// isOtherUsers reports false, since each user of these systems has a temporary directory of their own.
func isOtherUsers(os.FileInfo) bool { return false }
