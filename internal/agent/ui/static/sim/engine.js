// Gossip in rounds, as package epidemic plays it: the same settings and random seed give the same run,
// message by message. A test holds them equal.

import { deadCount, mongers, roundsMax, stopAfter, stops } from "./protocol.js";
import { Stream, chance } from "./random.js";
import { pushRounds } from "./theory.js";

/** @typedef {import("./protocol.js").Settings} Settings */

/** @typedef {"news" | "late" | "known" | "lost" | "dead" | "nothing"} Outcome "late" reached a node that had heard it in the same round; "nothing" is a question to a node that does not know either */

/**
 * @typedef {object} Contact
 * @property {number} from who told it
 * @property {number} to
 * @property {boolean} asked whether "to" had asked for it
 * @property {Outcome} outcome
 */

/**
 * @typedef {object} Round
 * @property {number} know live nodes that know after it
 * @property {number} asked questions of nodes that did not know
 * @property {Record<Outcome, number>} count what became of messages, and of questions without an answer
 * @property {Contact[]} contacts in small clusters
 */

/**
 * @typedef {object} Run
 * @property {Settings} settings
 * @property {number} live
 * @property {Uint8Array} dead 1 for a dead node
 * @property {Int32Array} learnt the round in which a node learnt it, or -1
 * @property {Round[]} rounds from round 0, in which one node knows
 */

/** The number of nodes that have names, and whose contacts are kept. */
export const named = 26;

/** @param {number} n @returns {number} the bits that n has */
const bits = (n) => 32 - Math.clz32(n);

/**
 * Plays one run.
 *
 * @param {Settings} settings
 * @param {number} [index] another number is another run of the same random seed
 * @returns {Run}
 */
export function play(settings, index = 0) {
	const trial = new Trial(settings, index);
	while (!trial.over() && trial.rounds.length <= roundsMax) {
		trial.step();
	}
	const { live, dead, learnt, rounds } = trial;
	return { settings, live, dead, learnt, rounds };
}

class Trial {
	/** Whether a node knew when the round began. */
	#known;
	/** Whether it spreads the rumor: all who know, or fewer where nodes stop. */
	#active;
	/** Contacts of each node that count towards its end. */
	#contacts;
	#fanout;
	#random;
	#loss;
	/** @type {Median | undefined} */
	#median;
	#know = 0;

	/**
	 * @param {Settings} settings
	 * @param {number} index
	 */
	constructor(settings, index) {
		const { nodes, fanout, protocol, loss, seed } = settings;
		this.settings = settings;
		this.live = nodes - deadCount(settings);
		this.dead = new Uint8Array(nodes);
		this.learnt = new Int32Array(nodes).fill(-1);
		/** @type {Round[]} */
		this.rounds = [];
		this.pushes = protocol === "digest" ? pushRounds(settings) : 0;
		this.#known = new Uint8Array(nodes);
		this.#active = stops(protocol) ? new Uint8Array(nodes) : this.#known;
		this.#contacts = new Uint8Array(nodes);
		this.#fanout = fanout;
		this.#random = new Stream(seed, index);
		this.#loss = chance(loss);
		if (protocol === "median-counter") {
			this.#median = new Median(nodes);
		}
		this.#strike(nodes - 1);
		this.#begin();
		this.#learn(0);
		this.#settle();
	}

	/**
	 * Draws the dead nodes. The first node is not among them.
	 *
	 * @param {number} others
	 */
	#strike(others) {
		for (let top = others - deadCount(this.settings); top < others; top++) {
			const pick = this.#random.below(top + 1);
			this.dead[this.dead[1 + pick] ? 1 + top : 1 + pick] = 1;
		}
	}

	over() {
		return stops(this.settings.protocol) ? !this.#active.includes(1) : this.#know === this.live;
	}

	#begin() {
		this.rounds.push({ know: 0, asked: 0, count: { news: 0, late: 0, known: 0, lost: 0, dead: 0, nothing: 0 }, contacts: [] });
	}

	get #round() {
		return this.rounds[this.rounds.length - 1];
	}

	step() {
		const { protocol } = this.settings;
		this.#begin();
		if (protocol === "digest" && this.rounds.length - 1 > this.pushes) {
			this.#fanout = 1;
			this.#pull();
		} else if (protocol === "pull") {
			this.#pull();
		} else if (protocol === "push-pull") {
			this.#call();
		} else if (this.#median) {
			this.#compare(this.#median);
		} else {
			this.#push();
		}
		this.#settle();
	}

	/** Ends a round: who heard the rumor in it knows it from now on. */
	#settle() {
		const now = this.rounds.length - 1;
		this.learnt.forEach((round, node) => {
			if (round === now) {
				this.#known[node] = this.#active[node] = 1;
			}
		});
		this.#round.know = this.#know;
	}

	/** @param {number} node */
	#learn(node) {
		this.learnt[node] = this.rounds.length - 1;
		this.#know++;
	}

	/**
	 * @param {number} self
	 * @returns {number[]} others, all different (Bentley and Floyd, CACM 30(9), 1987)
	 */
	#targets(self) {
		const others = this.settings.nodes - 1;
		/** @type {number[]} */
		const chosen = [];
		for (let top = others - this.#fanout; top < others; top++) {
			const pick = this.#random.below(top + 1);
			chosen.push(chosen.includes(pick) ? top : pick);
		}
		return chosen.map((other) => (other >= self ? other + 1 : other));
	}

	/**
	 * @param {number} from
	 * @param {number} to
	 * @param {boolean} asked
	 * @param {Outcome} outcome
	 */
	#note(from, to, asked, outcome) {
		const round = this.#round;
		round.count[outcome]++;
		if (this.settings.nodes <= named) {
			round.contacts.push({ from, to, asked, outcome });
		}
	}

	/**
	 * Carries the rumor to a node.
	 *
	 * @param {number} from
	 * @param {number} to
	 * @param {boolean} asked
	 * @returns {Outcome}
	 */
	#send(from, to, asked) {
		const lost = this.#random.hits(this.#loss);
		/** @type {Outcome} */
		let outcome = "news";
		if (this.dead[to]) {
			outcome = "dead";
		} else if (lost) {
			outcome = "lost";
		} else if (this.#known[to]) {
			outcome = "known";
		} else if (this.learnt[to] >= 0) {
			outcome = "late";
		} else {
			this.#learn(to);
		}
		this.#note(from, to, asked, outcome);
		return outcome;
	}

	/** Lets all who spread the rumor tell others. */
	#push() {
		const { protocol } = this.settings;
		for (let node = 0; node < this.dead.length; node++) {
			if (!this.#active[node]) {
				continue;
			}
			const targets = this.#targets(node);
			if (protocol === "infect-and-die") {
				this.#active[node] = 0;
			}
			for (const to of targets) {
				const outcome = this.#send(node, to, false);
				if (mongers(protocol) && (outcome === "known" || protocol.startsWith("blind")) && this.#tired(node)) {
					this.#active[node] = 0;
				}
			}
		}
	}

	/**
	 * Counts a contact, or tosses a coin.
	 *
	 * @param {number} node
	 * @returns {boolean} whether the node stops
	 */
	#tired(node) {
		if (this.settings.protocol.endsWith("coin")) {
			return this.#random.hits(chance(1 / stopAfter));
		}
		return ++this.#contacts[node] >= stopAfter;
	}

	/** Lets all who do not know ask others. */
	#pull() {
		for (let node = 0; node < this.dead.length; node++) {
			if (!this.dead[node] && !this.#known[node]) {
				this.#targets(node).forEach((other) => this.#ask(node, other));
			}
		}
	}

	/**
	 * @param {number} node
	 * @param {number} other
	 */
	#ask(node, other) {
		this.#round.asked++;
		if (this.#known[other]) {
			this.#send(other, node, true);
		} else {
			this.#note(other, node, true, "nothing");
		}
	}

	/** Lets all call others: who knows tells it, who does not asks. */
	#call() {
		for (let node = 0; node < this.dead.length; node++) {
			if (this.dead[node]) {
				continue;
			}
			for (const other of this.#targets(node)) {
				if (this.#known[node]) {
					this.#send(node, other, false);
				} else {
					this.#ask(node, other);
				}
			}
		}
	}

	/**
	 * Lets all call others, and compare how often they have heard the rumor.
	 *
	 * @param {Median} median
	 */
	#compare(median) {
		const { nodes } = this.settings;
		/** @type {(from: number, to: number, asked: boolean) => void} */
		const tell = (from, to, asked) => {
			const outcome = this.#send(from, to, asked);
			if (outcome === "news") {
				median.phase[to] = 1;
			}
			if (outcome !== "lost" && outcome !== "dead") {
				median.hear(from, to, this.#active[to] === 1, outcome === "known");
			}
		};
		for (let node = 0; node < nodes; node++) {
			if (this.dead[node]) {
				continue;
			}
			for (const other of this.#targets(node)) {
				const lacks = !this.#known[node];
				this.#round.asked += Number(lacks);
				if (this.#active[node]) {
					tell(node, other, false);
				}
				if (this.#active[other]) {
					tell(other, node, lacks);
				} else if (lacks) {
					this.#note(other, node, true, "nothing");
				}
			}
		}
		const old = this.rounds.length - 1 >= 2 * (bits(nodes) + 2 * median.cap) + 2;
		for (let node = 0; node < nodes; node++) {
			if (this.learnt[node] >= 0 && (!median.advance(node) || old)) {
				this.#active[node] = 0;
			}
		}
	}
}

/**
 * The counters of the protocol median-counter (Karp, Schindelhauer, Shenker, Vöcking, FOCS 2000,
 * section 3). A node's phase is 0 before it knows, its counter up to the cap, then up to twice
 * the cap while it goes on for some rounds, and above that it is silent.
 */
class Median {
	/** @param {number} nodes */
	constructor(nodes) {
		this.cap = Math.max(2, bits(bits(nodes - 1) - 1));
		this.phase = new Uint8Array(nodes);
		this.phase[0] = 1; // the node that begins
		/** Partners with a counter as high as a node's own, less those with a lower one, in this round. */
		this.balance = new Int32Array(nodes);
		/** Whether a partner was above the cap. */
		this.above = new Uint8Array(nodes);
	}

	/**
	 * @param {number} from
	 * @param {number} to
	 * @param {boolean} active whether "to" spreads the rumor
	 * @param {boolean} knew
	 */
	hear(from, to, active, knew) {
		const partner = this.phase[from];
		if (partner > this.cap && (active || !knew)) {
			this.above[to] = 1;
		} else if (active && knew && this.phase[to] <= this.cap) {
			this.balance[to] += partner >= this.phase[to] ? 1 : -1;
		}
	}

	/**
	 * Ends a round for a node.
	 *
	 * @param {number} node
	 * @returns {boolean} whether it goes on
	 */
	advance(node) {
		const phase = this.phase[node];
		if (phase <= this.cap && this.above[node]) {
			this.phase[node] = this.cap + 1;
		} else if (phase > this.cap || this.balance[node] > 0) {
			this.phase[node] = Math.min(phase + 1, 2 * this.cap + 1);
		}
		this.balance[node] = this.above[node] = 0;
		return this.phase[node] <= 2 * this.cap;
	}
}
