package memberlist

import "sync"

// queues tells the nodes of this process that a [TransmitLimitedQueue] got a message, so that
// it need not wait for the next gossip interval. A queue does not know which node reads it,
// so all are told: there is rarely more than one, and to look into an empty queue is cheap.
var queues waker

// waker wakes all who listen.
type waker struct {
	mu        sync.Mutex
	listeners map[chan struct{}]bool
}

// listen returns a channel that receives after each wake; several wakes may be one.
func (w *waker) listen() chan struct{} {
	c := make(chan struct{}, 1)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.listeners == nil {
		w.listeners = make(map[chan struct{}]bool)
	}
	w.listeners[c] = true
	return c
}

func (w *waker) leave(c chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.listeners, c)
}

func (w *waker) wake() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for c := range w.listeners {
		select {
		case c <- struct{}{}:
		default: // a wake-up is already pending
		}
	}
}
