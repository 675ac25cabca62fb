// Charts over the rounds of a run.

import { s } from "./svg.js";

const left = 44, right = 14, top = 10, bottom = 26, height = 230;

/**
 * @typedef {object} Frame
 * @property {number} width
 * @property {(round: number) => number} x
 * @property {(value: number) => number} y
 * @property {SVGElement[]} parts
 */

/**
 * Draws the axes.
 *
 * @param {number} width
 * @param {number} rounds the last one
 * @param {number} most the largest value
 * @param {number} least the smallest step between two marks
 * @param {(value: number) => string} label
 * @returns {Frame}
 */
export function frame(width, rounds, most, least, label) {
	const x = (/** @type {number} */ round) => left + ((width - left - right) * round) / Math.max(rounds, 1);
	const y = (/** @type {number} */ value) => height - bottom - ((height - bottom - top) * value) / most;
	const parts = [];
	for (const value of ticks(most, 4, least)) {
		parts.push(s("line", { x1: left, x2: width - right, y1: y(value), y2: y(value), class: "grid" }));
		parts.push(s("text", { x: left - 7, y: y(value) + 4, "text-anchor": "end" }, label(value)));
	}
	for (const round of ticks(Math.max(rounds, 1), Math.max(2, Math.floor(width / 55)), 1)) {
		parts.push(s("text", { x: x(round), y: height - 7, "text-anchor": "middle" }, round.toLocaleString("en")));
	}
	return { width, x, y, parts };
}

/**
 * @param {number} most
 * @param {number} count
 * @param {number} least
 * @returns {number[]} about count round numbers from 0 to most
 */
function ticks(most, count, least) {
	const power = 10 ** Math.floor(Math.log10(most / count));
	const step = Math.max(least, [1, 2, 5, 10].map((m) => m * power).find((size) => most / size <= count) ?? most);
	return Array.from({ length: Math.floor(most / step + 1e-9) + 1 }, (_, i) => i * step);
}

/**
 * @param {Frame} frame
 * @param {number[]} values by round
 * @param {string} name
 */
export function line({ x, y }, values, name) {
	const points = values.map((value, round) => `${x(round).toFixed(1)},${y(value).toFixed(1)}`);
	return s("polyline", { points: points.join(" "), class: name });
}

/**
 * Marks a round.
 *
 * @param {Frame} frame
 * @param {number} round
 */
export const mark = ({ x }, round) => s("line", { x1: x(round), x2: x(round), y1: top, y2: height - bottom, class: "mark-round" });

/**
 * @param {Frame} frame
 * @param {string} words for those who do not see it
 * @param {SVGElement[]} more
 */
export function chart({ width, parts }, words, more) {
	return s("svg", { width, height, viewBox: `0 0 ${width} ${height}`, role: "img", "aria-label": words }, ...parts, ...more);
}

/**
 * Draws a stack of values for each round, from below.
 *
 * @param {Frame} frame
 * @param {[string, number[]][]} layers a name and its values by round
 */
export function stacks({ width, x, y }, layers) {
	const count = layers[0][1].length;
	const wide = Math.max(0.5, Math.min(28, ((width - left - right) / count) * 0.7));
	const base = new Array(count).fill(0);
	return layers.map(([name, values]) => {
		const path = values.map((value, round) => {
			const from = y(base[round]);
			base[round] += value;
			const to = y(base[round]);
			return value > 0 ? `M${(x(round) - wide / 2).toFixed(1)} ${from.toFixed(1)}V${to.toFixed(1)}h${wide.toFixed(1)}V${from.toFixed(1)}z` : "";
		});
		return s("path", { d: path.join(""), class: name });
	});
}
