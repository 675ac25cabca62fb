package main

import (
	"testing"
	"time"
)

func TestTimesOfTheTimelineAreLocalAndInThePast(t *testing.T) {
	now := time.Date(2027, 1, 9, 14, 0, 0, 0, time.FixedZone("", 3600))
	for text, want := range map[string]string{
		"20m":                  "20m0s",
		"2d":                   "48h0m0s",
		"13:05":                "2027-01-09T13:05:00+01:00",
		"23:05:07":             "2027-01-08T23:05:07+01:00",
		"2027-01-02 03:04":     "2027-01-02T03:04:00+01:00",
		"2027-01-02T03:04:05Z": "2027-01-02T03:04:05Z",
		"-5m":                  "",
		"20":                   "",
	} {
		if got, err := parseMoment("since", text, now, time.Time{}); got.text != want || (err != nil) != (want == "") {
			t.Errorf("%s is %q, want %q: %v", text, got.text, want, err)
		}
	}
}

func TestTheEndOfATimelineFollowsItsBeginningAndIncludesItsSecond(t *testing.T) {
	now := time.Date(2027, 1, 9, 2, 45, 0, 0, time.UTC)
	for _, c := range []struct{ since, until, want string }{
		{"02:29", "03:00", "2027-01-09T03:00:00.999Z"},
		{"02:29", "02:29:57", "2027-01-09T02:29:57.999Z"},
		{"22:00", "23:00", "2027-01-08T23:00:00.999Z"},
		{"1h", "2027-01-09T02:30:00.25Z", "2027-01-09T02:30:00.25Z"},
		{"1h", "10m", "10m0s"},
	} {
		since, _ := parseMoment("since", c.since, now, time.Time{})
		if until, err := parseMoment("until", c.until, now, since.at); until.endOfSecond() != c.want {
			t.Errorf("from %s until %s ends at %q, want %q: %v", c.since, c.until, until.endOfSecond(), c.want, err)
		}
	}
}
