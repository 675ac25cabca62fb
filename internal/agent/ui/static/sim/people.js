// A few people in a circle, and who spoke to whom.

import { name } from "./words.js";
import { s } from "./svg.js";

/** @typedef {import("./engine.js").Run} Run */
/** @typedef {import("./engine.js").Contact} Contact */

const size = 400, middle = size / 2;

/** How long a message flies, in milliseconds. */
const flight = 700;

/**
 * @param {Run} run
 * @param {number} at
 * @param {boolean} moving whether messages fly
 * @returns {SVGElement}
 */
export function people(run, at, moving) {
	const count = run.dead.length;
	const radius = Math.min(26, 330 / count);
	/** @param {number} node @returns {[number, number]} */
	const place = (node) => {
		const angle = (2 * Math.PI * node) / count;
		return [middle + 150 * Math.sin(angle), middle - 150 * Math.cos(angle)];
	};
	const contacts = run.rounds[at].contacts;
	const quiet = contacts.filter(({ outcome }) => outcome !== "news"), loud = contacts.filter(({ outcome }) => outcome === "news");
	return s("svg", { viewBox: `-40 0 ${size + 80} ${size}`, class: moving ? "people moving" : "people", "aria-hidden": "true" },
		s("defs", {}, ...["news", "other"].map((id) => s("marker", { id: `head-${id}`, class: id, viewBox: "0 0 8 8", refX: 7, refY: 4, markerWidth: 7, markerHeight: 7, markerUnits: "userSpaceOnUse", orient: "auto" }, s("path", { d: "M0 0 8 4 0 8z" })))),
		...[...quiet, ...loud].flatMap((contact) => arrow(contact, place, radius, moving)),
		...Array.from(run.dead, (_, node) => person(run, at, node, place(node), radius)));
}

/**
 * @param {Contact} contact
 * @param {(node: number) => [number, number]} place
 * @param {number} radius
 * @param {boolean} moving
 * @returns {SVGElement[]}
 */
function arrow({ from, to, asked, outcome }, place, radius, moving) {
	// A question without an answer points at the one who was asked.
	const [start, end] = outcome === "nothing" ? [place(to), place(from)] : [place(from), place(to)];
	const length = Math.hypot(end[0] - start[0], end[1] - start[1]);
	const along = [(end[0] - start[0]) / length, (end[1] - start[1]) / length];
	// Two who speak to each other have a line each.
	const aside = [-along[1] * 4, along[0] * 4];
	/** @param {number[]} point @param {number} gap */
	const near = (point, gap) => [0, 1].map((i) => point[i] + along[i] * gap + aside[i]);
	const stop = outcome === "lost" ? -length / 2 : -radius - 4;
	const [x1, y1] = near(start, radius + 2), [x2, y2] = near(end, stop);
	const kind = asked && outcome === "nothing" ? "asked" : outcome;
	const parts = [s("line", { x1, y1, x2, y2, class: `arrow ${kind}`, "marker-end": `url(#head-${kind === "news" ? "news" : "other"})` })];
	if (outcome === "lost") {
		parts.push(s("path", { d: `M${x2 - 5} ${y2 - 5}l10 10m0 -10l-10 10`, class: "cross" }));
	}
	if (moving && outcome !== "nothing") {
		const dot = s("circle", { r: 5, class: `flying ${kind}` });
		const way = [[x1, y1, 1], [x2, y2, 1], [x2, y2, 0]].map(([x, y, opacity], i) => ({ transform: `translate(${x}px, ${y}px)`, opacity, offset: [0, 0.9, 1][i] }));
		dot.animate(way, { duration: flight, easing: "ease-in-out", fill: "both" });
		parts.push(dot);
	}
	return parts;
}

/**
 * @param {Run} run
 * @param {number} at
 * @param {number} node
 * @param {[number, number]} place
 * @param {number} radius
 */
function person({ learnt, dead }, at, node, [x, y], radius) {
	const knows = learnt[node] >= 0 && learnt[node] <= at;
	const state = dead[node] ? "away" : !knows ? "unaware" : learnt[node] === at && at > 0 ? "fresh" : "aware";
	const far = radius + 15, out = Math.hypot(x - middle, y - middle);
	// Names stand outside the circle, where no arrow passes.
	const label = [x + ((x - middle) / out) * far, y + ((y - middle) / out) * far + 4];
	const side = (x - middle) / out;
	return s("g", { class: `person ${state}` },
		s("circle", { cx: x, cy: y, r: radius }),
		s("text", { x: label[0], y: label[1], "text-anchor": side > 0.3 ? "start" : side < -0.3 ? "end" : "middle" }, name(node)));
}
