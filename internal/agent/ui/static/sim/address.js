// The settings of a run in the address of the page, so that a link shows the same picture.

import { deadCount, protocols } from "./protocol.js";

/** @typedef {import("./protocol.js").Settings} Settings */
/** @typedef {import("./protocol.js").Protocol} Protocol */

/** What the page begins with: seven people, each of whom tells one other. @type {Readonly<Settings>} */
export const toy = { nodes: 7, fanout: 1, protocol: "push", loss: 0, dead: 0, seed: 1 };

/** The largest values. With all of them the page takes about a second. */
export const most = { nodes: 10_000, fanout: 20, loss: 0.9, dead: 0.9, seed: Number.MAX_SAFE_INTEGER };

/**
 * @typedef {object} Problem
 * @property {string} name of the setting
 * @property {string} text what it was
 * @property {string} want what it has to be
 * @property {string | number} instead what is taken for it
 */

/**
 * Reads settings. What is missing is as in the toy.
 *
 * @param {URLSearchParams} query
 * @returns {{ settings: Settings, round: number, problems: Problem[] }} what is wrong is as in the toy, too, and stands in the problems
 */
export function read(query) {
	/** @type {Problem[]} */
	const problems = [];
	/** @type {(name: string, want: string, instead: string | number) => void} */
	const refuse = (name, want, instead) => void problems.push({ name, text: shortened(query.get(name) ?? ""), want, instead });
	/** @type {(name: string, from: number, to: number, other: number) => number} */
	const whole = (name, from, to, other) => {
		const text = query.get(name)?.trim() ?? "";
		if (text === "" || (/^\d+$/.test(text) && Number(text) >= from && Number(text) <= to)) {
			return text === "" ? other : Number(text);
		}
		refuse(name, `a whole number from ${from.toLocaleString("en")} to ${to.toLocaleString("en")}`, other);
		return other;
	};
	/** @type {(name: "loss" | "dead") => number} */
	const share = (name) => {
		const text = query.get(name)?.trim() ?? "";
		const [, digits = "", percent] = /^(\d*\.?\d*)\s*(%?)$/.exec(text) ?? [];
		const value = Number((Number(digits) / (percent ? 100 : 1)).toPrecision(12)); // 33.3 / 100 is 0.33299999999999996
		if (text === "" || (/\d/.test(digits) && value <= most[name])) {
			return value;
		}
		refuse(name, `a share from 0 to ${most[name] * 100} %`, 0);
		return 0;
	};
	const settings = { ...toy };
	settings.nodes = whole("nodes", 2, most.nodes, toy.nodes);
	settings.fanout = whole("fanout", 1, Math.min(most.fanout, settings.nodes - 1), toy.fanout);
	settings.loss = share("loss");
	settings.dead = share("dead");
	settings.seed = whole("seed", 0, most.seed, toy.seed);
	const protocol = query.get("protocol")?.trim().toLowerCase() || toy.protocol;
	if (isProtocol(protocol)) {
		settings.protocol = protocol;
	} else {
		refuse("protocol", `one of ${protocols.join(", ")}`, toy.protocol);
	}
	if (deadCount(settings) >= settings.nodes) {
		refuse("dead", `low enough to leave one of the ${settings.nodes} nodes alive`, 0);
		settings.dead = 0;
	}
	return { settings, round: whole("round", 0, 65536, 0), problems };
}

/** @param {string} name @returns {name is Protocol} */
const isProtocol = (name) => /** @type {readonly string[]} */ (protocols).includes(name);

/** @param {string} text */
const shortened = (text) => (text.length > 40 ? `${text.slice(0, 40)}…` : text);

/**
 * @param {Settings} settings
 * @param {number} [round]
 * @returns {string} an address, relative to the page
 */
export function link(settings, round = 0) {
	const query = new URLSearchParams();
	for (const [name, value] of Object.entries({ ...settings, round })) {
		if (value !== { ...toy, round: 0 }[name]) {
			query.set(name, String(value));
		}
	}
	return String(query) ? `?${query}` : "./";
}
