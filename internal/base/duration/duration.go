// Package duration reads the durations that people write in flags, settings and requests.
package duration

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

// withDays matches the sign, the number of days, and the smaller units.
var withDays = regexp.MustCompile(`^([-+]?)([0-9.]{1,30})d((?:[0-9].*)?)$`)

// Parse is [time.ParseDuration], but a duration may also begin with days of 24 hours, as in "7d" or "1d12h".
func Parse(text string) (time.Duration, error) {
	if !strings.Contains(text, "d") {
		return time.ParseDuration(text)
	}
	if parts := withDays.FindStringSubmatch(text); parts != nil {
		// ParseDuration adds up repeated units, and detects an overflow.
		if d, err := time.ParseDuration(parts[1] + strings.Repeat(parts[2]+"h", 24) + parts[3]); err == nil {
			return d, nil
		}
	}
	return 0, fmt.Errorf("time: invalid duration %q", text)
}
