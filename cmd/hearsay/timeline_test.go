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
		if got, err := parseMoment("since", text, now); got.text != want || (err != nil) != (want == "") {
			t.Errorf("%s is %q, want %q: %v", text, got.text, want, err)
		}
	}
}
