package sim

// unreadMax is how many values of a kind a node keeps until they are asked for. A mass failure of
// 1,000 members is about 3,000 events.
const unreadMax = 4096

// unread holds events, messages or questions that were not asked for yet.
type unread[T any] struct {
	values []T
	// lost is how many values were dropped since values was full. If there are any, take replaces
	// the last entry of values by a marker that counts them.
	lost int
}

// add reports whether there was room for the value.
func (u *unread[T]) add(v T) bool {
	if len(u.values) < unreadMax {
		u.values = append(u.values, v)
		return true
	}
	u.lost++
	return false
}

// take returns all values. If some were lost, mark makes a marker from their number and the first
// of them.
func (u *unread[T]) take(mark func(lost int, first *T) T) []T {
	values, lost := u.values, u.lost
	*u = unread[T]{}
	if lost > 0 {
		last := &values[unreadMax-1]
		*last = mark(lost+1, last)
	}
	return values
}
