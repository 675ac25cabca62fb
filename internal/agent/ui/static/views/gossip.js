// How gossip itself does: traffic, losses, and how long "eventually" is now.

import { get, repeat } from "../agent.js";
import { stateOf } from "../cluster.js";
import { h, list, table } from "../dom.js";
import { bytes, duration } from "../format.js";

/** @typedef {import("../cluster.js").Pulse} Pulse */
/** @typedef {{ id: string, name: string, in_step_seconds: number | null, apart_seconds?: number, missing: number }} MemberLag */
/** @typedef {{ members: MemberLag[], absent?: import("../cluster.js").Member[] }} Lag */

/** How many members the table of lags shows. */
const lagsMax = 50;

const whole = (/** @type {number} */ n) => (n >= 100 ? String(Math.round(n)) : String(Number(n.toPrecision(2))));

/** What is drawn: a name, how its value is read, and whether that is a count of which the rate is shown.
 * @type {{ name: string, of: (p: Pulse) => number, rate?: boolean, text: (n: number) => string }[]} */
const gauges = [
	{ name: "Packets sent per second", of: (p) => p.stats.datagrams.sent, rate: true, text: whole },
	{ name: "Packets received per second", of: (p) => p.stats.datagrams.received, rate: true, text: whole },
	{ name: "Bytes sent per second", of: (p) => p.stats.datagrams.sent_bytes + p.stats.frames.sent_bytes, rate: true, text: bytes },
	{ name: "Bytes received per second", of: (p) => p.stats.datagrams.received_bytes + p.stats.frames.received_bytes, rate: true, text: bytes },
	{ name: "Failed probes per second", of: (p) => p.stats.probe_failures, rate: true, text: whole },
	{ name: "Local health score (0 is healthy)", of: (p) => p.info.health, text: whole },
	{ name: "Rumors being spread", of: (p) => p.stats.hot_rumors, text: whole },
	{ name: "Local writes in flight", of: (p) => p.lag.writes, text: whole },
];

/** @type {import("../main.js").Page} */
export function gossipPage({ root, cluster, signal }) {
	const board = h("div", { class: "gauges" });
	const eventually = h("p", {});
	const lags = table(["Member", "Last in sync", "Writes missing here#"], "How far members are behind");
	const more = h("p", { class: "quiet" });
	const drops = table(["Reason", "Since the start#", "Per second#"], "Dropped packets and messages by reason");
	const none = h("p", { class: "quiet" });
	root.append(h("h1", {}, "Gossip"), h("p", { class: "quiet" }, "Gossip protocol statistics for this agent. The health checks of services are under ", h("a", { href: "#/services" }, "Services"), "."), board, h("div", { class: "columns" },
		h("section", { class: "panel" }, h("h2", {}, "Replication lag"), eventually, lags.table, more),
		h("section", { class: "panel" }, h("h2", {}, "Dropped"), none, drops.table)));
	cluster.watch("pulse", signal, () => {
		const { pulses, pulse } = cluster;
		if (!pulse) {
			return;
		}
		list(board, gauges, (g) => g.name, (g) => {
			const values = valuesOf(g, pulses);
			return [h("span", { class: "quiet" }, g.name), h("strong", {}, g.text(values.at(-1) ?? 0)), line(values, `${g.name}: up to ${g.text(Math.max(0, ...values))} in the last minutes`)];
		}, () => h("div", { class: "panel gauge" }));
		const { lag, stats } = pulse;
		eventually.textContent = lag.most_seconds > 0
			? `Half of this agent's writes reached all live members within ${duration(lag.half_seconds)}, and 99 % within ${duration(lag.most_seconds)}.`
			: "No write of this agent is known to have reached other members yet.";
		const before = pulses.at(-11) ?? pulses[0];
		const seconds = Math.max(1, (Date.parse(pulse.time) - Date.parse(before.time)) / 1000);
		const found = Object.entries(stats.drops).filter(([, n]) => n > 0).sort(([, a], [, b]) => b - a);
		drops.table.hidden = found.length === 0;
		none.textContent = found.length === 0 ? "Nothing was dropped." : "";
		list(drops.body, found, ([reason]) => reason, ([reason, n]) => [
			h("td", {}, reason.replaceAll("_", " ")), h("td", { class: "number" }, n.toLocaleString("en")),
			h("td", { class: "number" }, whole(Math.max(0, n - (before.stats.drops[reason] ?? 0)) / seconds)),
		], () => h("tr"));
	});
	repeat(3000, signal, async () => {
		const rows = lagRows(await get("/v1/hearsay/lag", signal));
		lags.table.hidden = rows.length === 0;
		more.textContent = rows.length > lagsMax ? `and ${rows.length - lagsMax} more` : "";
		list(lags.body, rows.slice(0, lagsMax), (m) => m.id || m.name, (m) => [
			h("td", {}, m.id ? h("a", { href: `#/member/${m.id}` }, m.name) : m.name), h("td", {}, m.synced), h("td", { class: "number" }, m.missing),
		], () => h("tr"));
	});
	return "Gossip";
}

/**
 * @param {Lag} lag
 * @returns {{ id: string, name: string, synced: string, missing: number | string }[]} the members, those furthest behind first
 */
function lagRows({ members, absent = [] }) {
	const ago = (/** @type {MemberLag} */ m) => m.in_step_seconds ?? Number.MAX_VALUE;
	return [
		...absent.map((m) => ({ ...m, synced: `unknown (${stateOf(m)})`, missing: "?" })),
		...members.sort((a, b) => ago(b) - ago(a)).map((m) => ({ ...m, synced: m.in_step_seconds === null ? "never" : `${duration(m.in_step_seconds)} ago` })),
	];
}

/**
 * @param {typeof gauges[number]} gauge
 * @param {Pulse[]} pulses
 * @returns {number[]}
 */
function valuesOf(gauge, pulses) {
	if (!gauge.rate) {
		return pulses.map(gauge.of);
	}
	return pulses.slice(1).map((p, i) => {
		const seconds = (Date.parse(p.time) - Date.parse(pulses[i].time)) / 1000;
		return Math.max(0, gauge.of(p) - gauge.of(pulses[i])) / Math.max(0.1, seconds); // it falls when the agent starts again
	});
}

/**
 * Draws values as a line over time.
 *
 * @param {number[]} values
 * @param {string} words for those who do not see it
 */
function line(values, words) {
	const svg = document.createElementNS("http://www.w3.org/2000/svg", "svg");
	const path = document.createElementNS("http://www.w3.org/2000/svg", "polyline");
	const area = document.createElementNS("http://www.w3.org/2000/svg", "polygon");
	const most = Math.max(1e-9, ...values);
	const room = Math.max(59, values.length - 1); // a minute at least
	const points = values.map((v, i) => `${(100 - (100 * (values.length - 1 - i)) / room).toFixed(2)},${(29 - (27 * v) / most).toFixed(2)}`);
	svg.setAttribute("viewBox", "0 0 100 30");
	svg.setAttribute("preserveAspectRatio", "none");
	svg.setAttribute("role", "img");
	svg.setAttribute("aria-label", words);
	path.setAttribute("points", points.join(" "));
	area.setAttribute("points", [`${points[0]?.split(",")[0] ?? 100},30`, ...points, "100,30"].join(" "));
	svg.append(area, path);
	return svg;
}
