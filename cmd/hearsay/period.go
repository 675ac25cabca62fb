package main

import (
	"cmp"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/duration"
)

// moment is the value of --since or --until. It is zero without that flag.
type moment struct {
	text string // for the agent, which counts a duration back from its own clock
	at   time.Time
}

func momentAt(at time.Time) moment { return moment{at.Format(time.RFC3339Nano), at} }

// hourBefore returns the moment an hour earlier, in the same form. The zero moment is now.
func (m moment) hourBefore() moment {
	at := m.at.Add(-time.Hour)
	if ago, err := time.ParseDuration(cmp.Or(m.text, "0")); err == nil {
		return moment{(ago + time.Hour).String(), at}
	}
	return momentAt(at)
}

// parsePeriod reads --since and --until. A time stands for all of its second, minute or day, so the period lasts from the
// beginning of the one to the end of the other.
func parsePeriod(sinceText, untilText string, now time.Time) (since, until moment, err error) {
	since, _, errSince := parseMoment("since", sinceText, now, time.Time{})
	_, until, errUntil := parseMoment("until", untilText, now, since.at)
	if err := cmp.Or(errSince, errUntil); err != nil {
		return moment{}, moment{}, err
	}
	if untilText != "" && until.at.Before(since.at) {
		return moment{}, moment{}, usagef("--until %s is before --since %s", untilText, sinceText)
	}
	return since, until, nil
}

// parseMoment reads how long ago something was, or its time, and returns the first and the last moment that the text stands
// for. A time of day is the last time that it has come. If that was yesterday and before the earliest time that makes
// sense, it is today.
func parseMoment(flag, text string, now, earliest time.Time) (first, last moment, err error) {
	if text == "" {
		return moment{}, moment{}, nil
	}
	if ago, err := duration.Parse(text); err == nil && ago >= 0 {
		m := moment{ago.String(), now.Add(-ago)}
		return m, m, nil
	}
	for _, layout := range []string{time.RFC3339, time.DateTime, "2006-01-02T15:04:05", "2006-01-02 15:04", time.DateOnly, time.TimeOnly, "15:04"} {
		at, err := time.ParseInLocation(layout, text, now.Location())
		if err != nil {
			continue
		}
		if !strings.Contains(layout, "2006") {
			at = time.Date(now.Year(), now.Month(), now.Day(), at.Hour(), at.Minute(), at.Second(), 0, now.Location())
			if yesterday := at.AddDate(0, 0, -1); at.After(now) && !lastOf(yesterday, layout).Before(earliest) {
				at = yesterday
			}
		}
		return momentAt(at), momentAt(lastOf(at, layout)), nil
	}
	return moment{}, moment{}, usagef("--%s %s: want how long ago, such as 20m or 2d, or a time such as 14:05 or '2006-01-02 14:05'", flag, text)
}

// lastOf returns the last millisecond of the second, minute or day that a time in a layout names.
func lastOf(at time.Time, layout string) time.Time {
	switch {
	case layout == time.DateOnly:
		return at.AddDate(0, 0, 1).Add(-time.Millisecond)
	case strings.HasSuffix(layout, "15:04"):
		return at.Add(time.Minute - time.Millisecond)
	case at.Nanosecond() == 0:
		return at.Add(time.Second - time.Millisecond)
	}
	return at
}
