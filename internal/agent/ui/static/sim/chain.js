// The Markov chain of the number of nodes that know, which is exact: all who know are alike.

import { binomial, deadCount, logChoose, roundsMax } from "./protocol.js";

/** @typedef {import("./protocol.js").Settings} Settings */

/** Sizes up to which the chain is computed, as in package epidemic. Where nodes spread once, those that just learnt belong to the state. */
const most = 128, mostOnce = 32;

export class Chain {
	/** @param {Settings} settings @returns {Chain | undefined} undefined for a cluster that is too large */
	static of(settings) {
		const { nodes, protocol } = settings;
		const max = { push: most, pull: most, "push-pull": most, "infect-and-die": mostOnce }[/** @type {string} */ (protocol)] ?? 0;
		return nodes <= max ? new Chain(settings) : undefined;
	}

	/** @param {Settings} settings */
	constructor(settings) {
		this.settings = settings;
		this.live = settings.nodes - deadCount(settings);
		/** hits[r][j] is the chance that one sender reaches j of r given nodes. */
		this.hits = Array.from({ length: this.live }, (_, r) => this.#hitsAmong(r));
	}

	/** @param {number} r @param {number} l @returns {number} the chance that l of a node's targets are among r given others */
	#drawn(r, l) {
		const others = this.settings.nodes - 1, k = this.settings.fanout;
		return l > r || l > k || k - l > others - r ? 0 : Math.exp(logChoose(r, l) + logChoose(others - r, k - l) - logChoose(others, k));
	}

	/** @param {number} r */
	#hitsAmong(r) {
		const { fanout, loss } = this.settings;
		const hits = new Array(Math.min(r, fanout) + 1).fill(0);
		for (let l = 0; l < hits.length; l++) {
			const among = this.#drawn(r, l);
			for (let j = 0; j <= l; j++) {
				hits[j] += among * binomial(l, j, 1 - loss);
			}
		}
		return hits;
	}

	/** @param {number} senders @param {number} lack @returns {number[]} the chances that they reach 0, 1, … of those who lack it */
	#pushed(senders, lack) {
		let reached = new Array(lack + 1).fill(0);
		reached[0] = 1;
		for (; senders > 0; senders--) {
			const next = new Array(lack + 1).fill(0);
			reached.forEach((p, m) => p && this.hits[lack - m].forEach((hit, j) => {
				next[m + j] += p * hit;
			}));
			reached = next;
		}
		return reached;
	}

	/** @param {number[]} reached @param {number} know @returns {number[]} the same when the others ask for themselves */
	#pulled(reached, know) {
		const { fanout, loss } = this.settings;
		let fail = 0;
		for (let l = 0; l <= Math.min(know, fanout); l++) {
			fail += this.#drawn(know, l) * loss ** l;
		}
		const lack = reached.length - 1, next = new Array(lack + 1).fill(0);
		reached.forEach((p, m) => {
			for (let j = 0; p && j <= lack - m; j++) {
				next[m + j] += p * binomial(lack - m, j, 1 - Math.min(fail, 1));
			}
		});
		return next;
	}

	/** @param {number} know @param {number} senders @returns {number[]} the chances that 0, 1, … nodes learn it in a round */
	#fresh(know, senders) {
		const { protocol } = this.settings;
		const reached = this.#pushed(protocol === "pull" ? 0 : senders, this.live - know);
		return protocol === "pull" || protocol === "push-pull" ? this.#pulled(reached, know) : reached;
	}

	/** @param {number} know @param {number} senders @returns {number} the messages expected in a round */
	#sent(know, senders) {
		const { protocol, fanout, nodes } = this.settings;
		const answers = protocol === "pull" || protocol === "push-pull" ? (fanout * (this.live - know) * know) / (nodes - 1) : 0;
		return (protocol === "pull" ? 0 : fanout * senders) + answers;
	}

	/** Follows the chain from the one node that begins. */
	evolve() {
		const once = this.settings.protocol === "infect-and-die";
		const width = this.live + 1;
		/** @type {Map<number, number[]>} */
		const moves = new Map();
		/** @type {number[]} */
		const informed = [], allBy = [];
		let now = new Float64Array(width * width), copies = 0;
		now[width + 1] = 1;
		for (let round = 0; ; round++) {
			const next = new Float64Array(now.length);
			let share = 0, all = 0, open = 0;
			now.forEach((p, i) => {
				if (p === 0) {
					return;
				}
				const know = Math.floor(i / width), senders = i % width;
				share += (p * know) / this.live;
				all += know === this.live ? p : 0;
				if (once ? senders === 0 : know === this.live) {
					next[i] += p;
					return;
				}
				open += p;
				copies += p * this.#sent(know, senders);
				const move = moves.get(i) ?? this.#fresh(know, senders);
				moves.set(i, move);
				move.forEach((m, j) => {
					next[(know + j) * width + (once ? j : know + j)] += p * m;
				});
			});
			informed.push(share);
			allBy.push(all);
			if (open < 1e-12 || round === roundsMax) {
				return { informed, allBy, copies: copies / this.live };
			}
			now = next;
		}
	}
}
