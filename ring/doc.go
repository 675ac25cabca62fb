// Package ring places keys on the members of a cluster by consistent hashing, as Dynamo does.
// Every node works out by itself which N members keep a key, from the members that it knows and
// from their metadata. It also works out which members stand in for those that are suspect.
//
// [Follow] keeps the ring of a node up to date. A [Ring] never changes; [Keeper.Ring] returns
// the newest one:
//
//	keeper, err := ring.Follow(ctx, node, ring.Options{})
//	…
//	for _, replica := range keeper.Ring().Replicas(key) {
//		…
//	}
//
// Each member has [Options.Tokens] positions on a circle of 2^64, more or fewer by its weight. A
// key belongs to the member with the first token at or after the key's own position. Its
// preference list ([Ring.Replicas]) goes on round the circle and takes the first member of each
// further zone, until there are N. If there are fewer zones than N, further members follow in
// the order of the circle. Tokens depend only on the ID and the weight of a member. Therefore
//
//   - nodes that know the same members have the same ring;
//   - when a member comes, goes or changes, keys move from it or to it, and never between two
//     others;
//   - a suspect keeps its keys. The preference list also names a stand-in, which is the member
//     that would follow if the suspect were gone. Writes go to the stand-in meanwhile, with a
//     hint (Dynamo section 4.6). If the suspect dies, the stand-in already has the keys.
//
// A ring made from a node leaves out dead members. So in a partition each side soon has a ring
// of its own, and makes new copies of all keys. A ring made from node.Discovery(), as Follow
// does, holds the members on the other side for the first ten minutes of a partition. They are
// suspects, with stand-ins, so their keys do not move. Only a member that a node has dropped before
// it noticed the partition is not held, which happens mostly on the smaller side.
//
// Membership is eventually consistent, and so are rings. A ring says where to look, and not who may write. Two nodes have
// different rings for the moment that a rumor takes, and for as long as a partition lasts. On a healthy network, all nodes
// name the same owners within 45 s of the last change. That includes nodes that start while dead members are held. There is
// one exception: if a member is flapping, which means that it was declared dead several times within minutes, the other
// nodes delay its return to their rings by one to sixteen minutes. The member is on its own ring meanwhile.
//
// In Dynamo an operator decides who is on the ring. Here the failure detector does, and a member that was dropped stays off
// the ring until it returns.
//
// # Design
//
// Nodes learn of members in different orders, and must still compute the same ring. SHA-256
// therefore places both keys and tokens, and each token depends only on its member's ID and a
// counter. Consistent hashing with bounded loads would make a key's position depend on the order in
// which members joined. Rendezvous hashing would have to hash every member for each lookup.
//
// More tokens spread the keys more evenly. The table shows the members' shares of the keys on random
// rings, where 1 is an equal share. The default is 256 tokens. To reproduce the table, run
// "go test ./ring -run Balance -v"; "go test ./ring -bench ." measures lookups and joins.
//
//	members  tokens  rings  standard deviation  largest share  smallest share
//	      3     256    100                5.0%          1.151           0.872
//	     10     256    100                6.0%          1.224           0.803
//	    100     256     20                6.1%          1.199           0.808
//	     10      16    100               23.6%          1.745           0.430
//	     10      64    100               12.4%          1.476           0.612
//	     10    1024     50                2.9%          1.115           0.894
//
// The package uses no third-party ring because it needs zones, weights and stand-ins. As of November
// 2026, the rings of authzed, buraksezer, groupcache, serialx and stathat have no zones. The ring of
// dskit has zones, but depends on 95 modules.
//
// Sources: Karger et al., Consistent hashing and random trees, STOC 1997, section 4; DeCandia et
// al., Dynamo, SOSP 2007, sections 4.2, 4.3 and 4.6.
package ring
