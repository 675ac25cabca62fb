package main

import (
	"io"
	"strings"

	"golang.org/x/sys/windows/svc/eventlog"
)

const (
	// eventID is that of all events. The messages of EventCreate.exe show the plain text for IDs from 1 to 1,000.
	eventID = 1
	// eventMax is below the 31,839 characters that Windows takes in one event.
	eventMax = 30_000
)

// eventLog takes the place of systemd's journal for a service. Each write is one event of the log "Application".
// A log file would need rotation, and a safe location before the agent has read its settings. Only the stack trace
// of a crash goes to a file, because the Go runtime cannot write it anywhere else.
type eventLog struct{ log *eventlog.Log }

// isJournal reports whether w wants a [priority] before each line.
func isJournal(w io.Writer) bool {
	_, is := w.(eventLog)
	return is
}

func openEventLog(source string) (eventLog, error) {
	// This fails if the source exists, or without an administrator's rights. Events are recorded all the same.
	_ = eventlog.InstallAsEventCreate(source, eventlog.Error|eventlog.Warning|eventlog.Info)
	log, err := eventlog.Open(source)
	return eventLog{log}, err
}

func (e eventLog) Write(line []byte) (int, error) {
	text := strings.TrimSpace(string(line[:min(len(line), eventMax)]))
	record := e.log.Error // a line without a priority says why the agent ends
	switch prefix, rest, _ := strings.Cut(text, ">"); prefix {
	case "<3":
		text = rest
	case "<4":
		record, text = e.log.Warning, rest
	case "<6", "<7":
		record, text = e.log.Info, rest
	}
	if err := record(eventID, text); err != nil {
		return 0, err
	}
	return len(line), nil
}
