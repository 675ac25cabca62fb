// The notes at the top of every page: why the page may not be the whole truth, and the problems of the agent.

import { refusals } from "./agent.js";
import { h, list } from "./dom.js";
import { clock, withClocks } from "./format.js";

/** @typedef {import("./cluster.js").Cluster} Cluster */
/** @typedef {{ key: string, headline: string, text: string, small?: string, critical?: boolean }} Note */

const plurals = { node: "members", service: "services", key: "keys", event: "messages" };

/**
 * @param {HTMLElement} into
 * @param {Cluster} cluster
 */
export function showNotes(into, cluster) {
	list(into, [...doubts(cluster), ...problems(cluster)], (n) => n.key, (n) => [
		h("strong", {}, n.headline), `. ${n.text}`, n.small && h("small", {}, n.small),
	], (n) => h("li", { id: `note-${n.key}`, class: n.critical && "critical-problem" }));
}

/**
 * @param {Cluster} cluster
 * @returns {Note[]} the reasons why the page may be old or incomplete
 */
function doubts({ linked, refusal, pulse }) {
	if (!linked) {
		const text = pulse ? `This page shows the last known state, of ${clock(pulse.time)}.` : "The state of the cluster is unknown.";
		return [{ key: "lost", headline: refusal ? "The agent refuses to show the cluster" : "The agent is not responding", text, small: refusal, critical: true }];
	}
	const notes = [];
	const info = pulse?.info;
	if (info && !info.ready) {
		notes.push({ key: "unready", headline: "This agent is not ready", text: "It may know only a part of the cluster.", small: info.not_ready });
	} else if (info?.stale_cause && !info.problems.some((p) => p.code === "data-stale")) { // that is listed only after a while
		notes.push({ key: "stale", headline: "This agent's data may be out of date", text: "Other members may have newer data." });
	}
	if (pulse?.hides) {
		const kinds = new Intl.ListFormat("en").format(pulse.hides.map((kind) => plurals[kind]));
		notes.push({ key: "hides", headline: `Your token may hide ${kinds}`, text: "The pages show only what it may read." });
	}
	if (refusals.size > 0) {
		notes.push({ key: "refused", headline: "A part of this page is missing or out of date", text: "The agent has refused to provide it.", small: [...new Set(refusals.values())].join("; ") });
	}
	return notes;
}

/**
 * @param {Cluster} cluster
 * @returns {Note[]}
 */
function problems({ pulse, explained }) {
	return (pulse?.info.problems ?? []).filter((p) => !explained.has(p.code)).map((p) => ({
		key: p.code, headline: withClocks(p.cause.charAt(0).toUpperCase() + p.cause.slice(1)), critical: p.severity === "critical",
		text: pulse?.info.demo ? "" : p.remedy, // the reader of a demo has caused the problem, and has no host to repair
		small: `${p.code}, ${p.severity}, since ${clock(p.since)}`,
	}));
}
