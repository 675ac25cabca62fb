package host

import "github.com/hearsay-gossip/hearsay/shard/internal/message"

type subscriptions struct{}

func (*Host) serveChanges(_ *message.Request, reply message.Reply) {
	reply(message.Response{Status: message.Moved})
}
