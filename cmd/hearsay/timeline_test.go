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
		if got, _, err := parsePeriod(text, "", now); got.text != want || (err != nil) != (want == "") {
			t.Errorf("%s is %q, want %q: %v", text, got.text, want, err)
		}
	}
}

func TestTheEndOfATimelineFollowsItsBeginningAndIncludesAllThatItNames(t *testing.T) {
	now := time.Date(2027, 1, 9, 2, 45, 0, 0, time.UTC)
	for _, c := range []struct{ since, until, want string }{
		{"02:29", "03:00", "2027-01-09T03:00:59.999Z"},
		{"02:29", "02:29:57", "2027-01-09T02:29:57.999Z"},
		{"22:00", "23:00", "2027-01-08T23:00:59.999Z"},
		{"02:05", "02:05", "2027-01-09T02:05:59.999Z"},
		{"14:05", "14:05", "2027-01-08T14:05:59.999Z"},
		{"14:05:30", "14:05", "2027-01-08T14:05:59.999Z"},
		{"2027-01-02 14:05", "2027-01-02 14:05", "2027-01-02T14:05:59.999Z"},
		{"2027-01-02", "2027-01-02", "2027-01-02T23:59:59.999Z"},
		{"2027-01-02 14:05", "2027-01-02", "2027-01-02T23:59:59.999Z"},
		{"2027-01-02", "2027-01-01", ""},
		{"1h", "2027-01-09T02:30:00Z", "2027-01-09T02:30:00.999Z"},
		{"1h", "2027-01-09T02:30:00.25Z", "2027-01-09T02:30:00.25Z"},
		{"1h", "10m", "10m0s"},
	} {
		if _, until, err := parsePeriod(c.since, c.until, now); until.text != c.want || (err != nil) != (c.want == "") {
			t.Errorf("from %s until %s ends at %q, want %q: %v", c.since, c.until, until.text, c.want, err)
		}
	}
}

func TestADayWithAChangeOfTheClocksEndsAtMidnight(t *testing.T) {
	zone, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Skip(err)
	}
	const want = "2026-10-25T23:59:59.999+01:00"
	if _, until, err := parsePeriod("2026-10-25", "2026-10-25", time.Now().In(zone)); until.text != want {
		t.Errorf("it ends at %q, want %q: %v", until.text, want, err)
	}
}
