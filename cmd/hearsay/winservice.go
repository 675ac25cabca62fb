package main

import (
	"errors"
	"os"
	"path/filepath"
	"runtime/debug"
)

// serviceLink connects an agent with the service manager of Windows.
type serviceLink struct {
	started chan struct{}  // closed when the agent listens
	reloads chan os.Signal // gets a value when the manager asks for a reload
}

// onStarted tells the manager, if there is one, that the agent listens.
func (s *serviceLink) onStarted() {
	if s != nil {
		close(s.started)
	}
}

// recordCrashes makes Go write the stack trace of a crash to a file, since a service has no standard error.
func recordCrashes(dataDir string) error {
	if dataDir == "" {
		return errors.New("there is no data directory")
	}
	if err := os.MkdirAll(dataDir, 0o700); err != nil {
		return err
	}
	file, err := os.OpenFile(filepath.Join(dataDir, "crash.log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(debug.SetCrashOutput(file, debug.CrashOptions{}), file.Close())
}
