/*
 * The identities of writes (docs/internals/design.md, "Replication"): no two writes may share
 * one, and none may be hidden, whatever the disk and the clock of their node say.
 * ./check runs this model and its mutants.
 *
 * One node starts, writes, saves, is copied to a backup, crashes, and starts again
 * from its disk or from the backup. Its clock shows any time at a start, right or
 * wrong. Two peers learn each write at any time, or never. In the end faults cease,
 * and everybody exchanges what it knows.
 *
 * A write is known by (epoch, number). A node that knows a write never accepts another
 * one with the same identity. Writes are told apart here by the order in which they were made.
 *
 * The rules:
 *
 *   - identity_is_unique: No two writes have the same epoch and sequence number.
 *   - epoch_is_later: A starting node uses a higher epoch than the epoch stored on its disk.
 *   - nothing_is_hidden: A write that any node has seen reaches all nodes.
 *   - lives_part: Even if a restart from an old disk makes the node reuse an epoch, it eventually moves
 *     to an epoch in which none of its other runs has written.
 *
 * The model assumes that each time the node starts, it numbers its writes from a random value that is
 * far from those of its other runs.
 */

#ifndef STARTS
#define STARTS 2
#endif
#ifndef WRITES
#define WRITES 2                       /* of a life */
#endif
#define ALL (STARTS * WRITES)
#define CLOCKS 2                       /* times that a clock may show, from 1 */
#define PEERS 2

#define NUMBERS 32                     /* more than the writes of an epoch */
#define EPOCH(w) (identity[w] / NUMBERS)
#define IN(set, w) (((set) >> (w)) & 1)

/* Each life numbers its writes from a point of its own. It is random among 2^41;
 * the model takes it for granted that no two are close. */
#ifdef NO_ANCHOR
#define FIRST 0
#else
#define FIRST (life * WRITES)
#endif

bool up;
byte life;                             /* counts starts */
byte epoch;                            /* of this life */
byte count;                            /* of its writes */
byte known;                            /* writes that it knows, as a set */
byte disk, saved;                      /* epoch and writes on its disk */
byte backup, copied;                   /* the same, of an older copy */

short identity[ALL];
byte maker[ALL];                       /* the life that made a write */
byte made;                             /* writes so far */
byte peer[PEERS];                      /* writes that each knows */

byte i, w, p, all;                     /* scratch: 0 between steps */
bool taken;

/* The rules: none is ever set, see claims.pml. */
hidden byte identity_is_unique, epoch_is_later, nothing_is_hidden, lives_part;

/* learn has a set take a write, unless it knows another one by that identity. */
inline learn(set, what) {
	taken = false; i = 0;
	do
	:: i < made -> taken = taken || (IN(set, i) && identity[i] == identity[what]); i++
	:: else -> break
	od;
	set = (taken -> set : set | (1 << (what)));
	i = 0; taken = false
}

/* begin is member.NextEpoch: the clock, if it is ahead of the disk, else some steps
 * above the disk. */
inline begin(shown, step) {
	up = true; life++; count = 0; known = saved;
#ifdef COUNTS_STARTS
	epoch = disk + 1;
#else
	epoch = (shown > disk -> shown : disk + step);
#endif
	assert(epoch > disk || epoch_is_later);
	disk = epoch
}

inline write() {
	identity[made] = epoch * NUMBERS + FIRST + count;
	maker[made] = life;
	i = 0;
	do
	:: i < made -> assert(identity[i] != identity[made] || identity_is_unique); i++
	:: else -> break
	od;
	i = 0;
	known = known | (1 << made);
	made++; count++
}

/* meet is what the node does with a write that somebody else knows. */
inline meet(what) {
#ifdef OWN_EPOCH_IS_KNOWN
	if
	:: EPOCH(what) == epoch -> skip    /* it takes all of these for its own */
	:: else -> learn(known, what)
	fi;
#else
	learn(known, what);
#endif
#ifndef NEVER_PARTS
	if
	:: EPOCH(what) >= epoch && maker[what] != life -> epoch = EPOCH(what) + 1; count = 0
	:: else -> skip
	fi
#endif
}

/* calm ends a run: the node is up, and all exchange what they know. */
inline calm() {
	all = known | peer[0] | peer[1];
	w = 0;
	do
	:: w < made && IN(all, w) ->
		meet(w);
		p = 0;
		do
		:: p < PEERS -> learn(peer[p], w); p++
		:: else -> break
		od;
		p = 0; w++
	:: w < made && !IN(all, w) -> w++
	:: else -> break
	od;
	assert((known == all && peer[0] == all && peer[1] == all) || nothing_is_hidden);
	w = 0;
	do
	:: w < made -> assert(!IN(all, w) || maker[w] == life || EPOCH(w) < epoch || lives_part); w++
	:: else -> break
	od;
	w = 0; all = 0
}

active proctype world() {
	do
	:: d_step { !up && life < STARTS -> begin(1, 1) }
	:: d_step { !up && life < STARTS -> begin(1, 2) }
	:: d_step { !up && life < STARTS -> begin(CLOCKS, 1) }
	:: d_step { !up && life < STARTS -> begin(CLOCKS, 2) }
	:: d_step { up && count < WRITES && made < life * WRITES -> write() }
	:: d_step { up && saved != known -> saved = known }
	:: d_step { backup != disk || copied != saved -> backup = disk; copied = saved }
	:: d_step { up && life < STARTS -> up = false; known = 0; epoch = 0; count = 0 }
	:: d_step { !up && (backup != disk || copied != saved) -> disk = backup; saved = copied }

	/* A node learns a write from one that knows it. */
	:: atomic {
		made > 0 ->
		select(w : 0 .. ALL - 1);
		select(p : 0 .. PEERS);
		if
		:: w >= made || !IN(known | peer[0] | peer[1], w) -> skip
		:: w < made && IN(known | peer[0] | peer[1], w) && p < PEERS -> learn(peer[p], w)
		:: w < made && IN(known | peer[0] | peer[1], w) && p == PEERS && up -> meet(w)
		:: else -> skip
		fi;
		w = 0; p = 0
	}
	:: d_step { up -> calm() } break
	od
}
