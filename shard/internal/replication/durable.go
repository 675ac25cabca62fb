package replication

// Durable is how far one disk has a shard. A disk counts in tickets, which all shards share, so Durable translates tickets to indexes.
type Durable struct {
	shard *Shard
	// synced is the last change that the disk has.
	//
	// Invariant: it never falls, since only passMarks sets it.
	synced Index
	// marks[:pending] are the indexes that the disk will have next, in order. A third mark replaces the second, so a disk that hangs takes
	// no memory. That delays little, since one sync mostly covers both.
	marks   [2]mark
	pending int
	// isSubscribed is set if the disk will call HandleSync.
	//
	// Invariant: it is set while any mark is pending.
	isSubscribed bool
}

// mark says that a disk has the changes up to an index once it has synced a ticket.
type mark struct {
	ticket uint64
	at     Index
}

func newDurable(s *Shard) Durable { return Durable{shard: s, synced: none} }

// Shard returns the ID of the shard. It never changes, so the driver may call it at any time.
func (d *Durable) Shard() int { return d.shard.id }

// expect notes that a disk has the changes up to an index once it has synced a ticket.
func (d *Durable) expect(disk Disk, ticket uint64, at Index) {
	d.pending = min(d.pending+1, len(d.marks))
	d.marks[d.pending-1] = mark{ticket, at}
	d.follow(disk)
	d.shard.assert(d.pending == 0 || d.isSubscribed, "a disk reports the sync of each pending mark")
}

// HandleSync is called after a sync of the disk, and sends the responses that have waited for it.
func (d *Durable) HandleSync(disk Disk) {
	d.isSubscribed = false
	d.follow(disk)
	if p := d.shard.primary; p != nil && !p.isWaiting {
		p.advance()
	}
}

// follow passes the marks that the disk has synced, and subscribes to the next sync if any remain.
func (d *Durable) follow(disk Disk) {
	d.passMarks(disk.Synced())
	if d.pending == 0 || d.isSubscribed {
		return
	}
	d.isSubscribed = true
	disk.Notify(d)
	d.passMarks(disk.Synced()) // a real disk runs concurrently, and may have synced just before the subscription
}

// passMarks moves on to the last mark whose ticket is synced.
func (d *Durable) passMarks(ticket uint64) {
	for d.pending > 0 && d.marks[0].ticket <= ticket {
		d.synced = max(d.synced, d.marks[0].at)
		d.marks[0] = d.marks[1]
		d.pending--
	}
}
