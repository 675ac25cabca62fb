package oracle

import "slices"

// Flushed says that the disk of a running node has all that its readers have been shown. It returns that, as
// [Oracle.Started] takes it after a power cut.
func (o *Oracle) Flushed(i int) *Data {
	o.Stored(i, o.Backup(i))
	return o.nodes[i].disk
}

// Stored is [Oracle.Flushed] for a save that has taken some time. data is what [Oracle.Backup] returned when it began.
func (o *Oracle) Stored(i int, data *Data) { o.nodes[i].disk = data }

// Saved says that the writer was told that some members, itself included, have a write on their disks. From then
// on it must outlive power cuts. A driver that calls it must report each save with [Oracle.Flushed].
func (o *Oracle) Saved(w *Write, disks int) {
	w.disks = max(w.disks, disks)
	has := func(i int) bool {
		n := &o.nodes[i]
		if n.disk != nil && !o.lacks(&run{Data: n.disk, node: i}, w) {
			return true
		}
		return o.lenient(DiskChanged, n.lostDisk >= w.at)
	}
	o.checked(OnDisks)
	if have := len(o.where(has)); have < disks {
		o.failf(OnDisks, w.by.node, "only %d disks have %v, which was confirmed on %d", have, w, disks)
	}
}

// Synced says that a plain write has returned at a node with a disk. From then on it is lost only with that disk,
// whatever happens to the others.
func (o *Oracle) Synced(w *Write) {
	w.synced = true
	o.checked(OnOwnDisk)
	i := w.by.node
	if disk := o.nodes[i].disk; disk == nil || o.lacks(&run{Data: disk, node: i}, w) {
		o.failf(OnOwnDisk, i, "its disk lacks %v, which has returned", w)
	}
}

// keptOnDisk reports whether one of some nodes must still have a write on its disk.
func (o *Oracle) keptOnDisk(w *Write, core []int) bool {
	if writer := w.by.node; w.synced && o.nodes[writer].lostDisk < w.at && slices.Contains(core, writer) {
		return true
	}
	gone := o.where(func(i int) bool {
		n := &o.nodes[i]
		ranSince := n.run != nil || n.stopped >= w.at
		return n.lostDisk >= w.at || (ranSince && !slices.Contains(core, i))
	})
	return w.disks > len(gone)
}
