package estimate

import (
	"testing"
	"time"
)

func TestTheLongestWaitIsBoundedAndFades(t *testing.T) {
	c := NewCPU(period)
	check(t, "a short wait counts", c.OnWait(at(0), WaitMin-1), false)
	c.OnWait(at(0), time.Minute)
	c.OnWait(at(0), 10*ms)
	check(t, "delay", c.Delay(at(0)), 4*period)
	check(t, "delay of an earlier datagram", c.DelaySince(at(-5000)), 4*period)
	check(t, "delay after two periods", c.Delay(at(2000)), period)
	check(t, "delay after eight periods", c.Delay(at(8000)), 0)
}

func TestOnlyADatagramFromBeforeATimeoutMayBeItsResponse(t *testing.T) {
	c := NewCPU(period)
	c.OnUnread(30 * ms)
	again, unread := c.MayBeUnread(at(100), at(80))
	check(t, "arrived before the timeout", unread, true)
	check(t, "next look", again, at(130))
	_, unread = c.MayBeUnread(at(100), at(60))
	check(t, "arrived after the timeout", unread, false)
}
