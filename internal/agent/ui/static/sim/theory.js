// The expected course of a run, by the formulas of package epidemic: the exact Markov chain of
// small clusters, and the mean field of large ones.

import { Chain } from "./chain.js";
import { binomial, deadCount, roundsMax, stopAfter, stops } from "./protocol.js";

/** @typedef {import("./protocol.js").Settings} Settings */

/**
 * @typedef {object} Theory
 * @property {boolean} exact
 * @property {number[]} informed expected share of live nodes that know, by round
 * @property {number[]} allBy chance that all live nodes know, by round
 * @property {number} copies messages with the rumor for each live node, NaN where there is no theory
 */

/**
 * @param {Settings} settings
 * @returns {Theory}
 */
export function predict(settings) {
	const chain = Chain.of(settings);
	return chain ? { exact: true, ...chain.evolve() } : { exact: false, ...meanField(settings) };
}

/**
 * @param {Theory} theory
 * @returns {number} the expected number of rounds until all know, of the runs in which they do; NaN if there are none
 */
export function expectedRounds({ allBy }) {
	const all = allBy[allBy.length - 1];
	return all < 1e-9 ? NaN : allBy.reduce((sum, by) => sum + 1 - by / all, 0);
}

/** So few nodes are none. */
const settled = 1e-9;

/** Expected numbers of live nodes, moved as if they were certain. */
class Field {
	/** @param {Settings} settings */
	constructor(settings) {
		this.settings = settings;
		this.lack = settings.nodes - deadCount(settings) - 1;
		this.know = 1;
		this.round = 0;
		const { protocol } = settings;
		this.pushes = protocol === "digest" ? pushRounds(settings) : 0;
		/**
		 * Nodes that spread, by the contacts they have counted; undefined where all who know do.
		 *
		 * @type {number[] | undefined}
		 */
		this.hot = undefined;
		if (stops(protocol) && protocol !== "median-counter") {
			this.hot = new Array(protocol.endsWith("counter") ? stopAfter : 1).fill(0);
			this.hot[0] = 1;
		}
	}

	get senders() {
		return this.hot ? this.hot.reduce((a, b) => a + b) : this.know;
	}

	/** @returns {number} the messages of the round */
	step() {
		const { protocol, fanout, nodes, loss } = this.settings;
		const senders = this.senders;
		const pulls = protocol === "pull" || (protocol === "digest" && ++this.round > this.pushes);
		const asks = pulls || protocol === "push-pull" || protocol === "median-counter";
		const questions = protocol === "digest" ? 1 : fanout;
		let missed = 1, sent = 0;
		if (!pulls) {
			missed = Math.exp(senders * Math.log1p(-((1 - loss) * fanout) / (nodes - 1)));
			sent = senders * fanout;
		}
		if (asks) {
			missed *= (1 - Math.min(((1 - loss) * this.know) / (nodes - 1), 1)) ** questions;
			sent += (this.lack * questions * this.know) / (nodes - 1);
		}
		const fresh = this.lack * (1 - missed);
		if (this.hot) {
			this.#cool(this.hot);
			this.hot[0] += fresh;
		}
		this.lack -= fresh;
		this.know += fresh;
		return sent;
	}

	/**
	 * Lets nodes stop.
	 *
	 * @param {number[]} hot
	 */
	#cool(hot) {
		const { protocol, fanout, nodes, loss } = this.settings;
		const counts = protocol.startsWith("feedback") ? Math.min(1, ((1 - loss) * (this.know - 1)) / (nodes - 1)) : 1;
		if (protocol === "infect-and-die") {
			hot[0] = 0;
		} else if (protocol.endsWith("coin")) {
			hot[0] *= (1 - counts / stopAfter) ** fanout;
		} else {
			for (let j = hot.length - 1; j >= 0; j--) {
				const acting = hot[j];
				hot[j] = 0;
				for (let c = 0; c <= fanout && j + c < hot.length; c++) {
					hot[j + c] += acting * binomial(fanout, c, counts);
				}
			}
		}
	}

	over() {
		return (this.hot && this.senders < settled) || this.lack < settled;
	}
}

/**
 * @param {Settings} settings
 * @returns {number} the rounds in which "digest" pushes: until n/ln n live nodes know
 */
export function pushRounds(settings) {
	const field = new Field({ ...settings, protocol: "push" });
	const live = field.lack + 1;
	let rounds = 0;
	while (field.know * Math.log(live) < live && rounds < roundsMax) {
		field.step();
		rounds++;
	}
	return rounds;
}

/**
 * @param {Settings} settings
 * @returns {Omit<Theory, "exact">}
 */
function meanField(settings) {
	const field = new Field(settings);
	const live = field.lack + 1;
	/** @type {number[]} */
	const informed = [];
	/** @type {number[]} */
	const allBy = [];
	const note = () => {
		informed.push(field.know / live);
		allBy.push(Math.exp(-field.lack));
	};
	let copies = 0;
	for (note(); !field.over() && informed.length <= roundsMax; note()) {
		copies += field.step() * (field.hot ? 1 : 1 - allBy[allBy.length - 1]);
	}
	for (let more = 0; field.hot && field.senders >= settled && informed.length + more <= roundsMax; more++) {
		copies += field.step(); // all know, and some still send
	}
	return { informed, allBy, copies: settings.protocol === "median-counter" ? NaN : copies / live };
}
