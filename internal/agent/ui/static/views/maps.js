// The sharded maps of the cluster: how full and how busy their members are, and how far their shards have moved.

import { get, Refused, repeat } from "../agent.js";
import { fill, h, list, table } from "../dom.js";
import { counted, some } from "../format.js";
import { parameter, setParameter } from "../view.js";

/**
 * @typedef {{ name: string, id: string, zone?: string, state: string, reported: boolean, full: boolean, busy: boolean, keys: number,
 *   bytes: number, max_bytes: number, disk_bytes: number, calls_per_second: number, owned: number, moving: number }} MapMember
 * @typedef {{ code: string, severity: string, members: string[], cause: string, remedy: string }} MapProblem
 * @typedef {{ name: string, settled: boolean, summary: string, partial: boolean, uncounted: boolean, cache: boolean, copies: number, fewest_copies: number,
 *   keys: number, bytes: number, calls_per_second: number, shards: number, moving: number, unavailable: number, lost: number,
 *   members: MapMember[], problems: MapProblem[] }} MapStatus
 * @typedef {{ shard: number, members: { name: string, id: string, owner: boolean }[] }} MapLocation
 */

/** The states of a member that does not answer, with their moods. @type {Record<string, string>} */
const absences = { silent: "suspect", dead: "dead", stopped: "left", unopened: "degraded" };

/** The problems of a map that are the fault of the member that has them. @type {Record<string, string>} */
const faults = { "map-full": "full", "map-nearly-full": "nearly full", "map-disk-failing": "disk failing", "map-stalled": "stalled" };

const number = (/** @type {number} */ n) => n.toLocaleString("en");

/** @type {import("../main.js").Page} */
export function mapsPage({ root, cluster, signal }) {
	const panels = h("div", { class: "stack" });
	const none = h("p", { class: "empty", role: "status" }, "Asking the members…");
	const finder = locator(signal);
	root.append(h("h1", {}, "Maps"), none, panels, finder.element);
	signal.addEventListener("abort", () => cluster.explain([]));
	repeat(1000, signal, async () => {
		/** @type {MapStatus[]} */
		const maps = await get("/v1/hearsay/maps", signal);
		none.textContent = maps.length > 0 ? "" : cluster.none(["node"], "No member holds a sharded map. Start agents with --map NAME, or open one in a program with package shard.");
		cluster.explain(maps.flatMap((m) => m.problems.map((p) => p.code)));
		if (cluster.mapExhibit && cluster.mapExhibit.parentNode !== root) {
			panels.after(cluster.mapExhibit);
		}
		list(panels, maps, (m) => m.name, (m) => panel(m, Boolean(cluster.pulse?.info.demo)), (m) => h("section", { class: "panel sharded", "aria-label": `Map ${m.name}` }));
		finder.offer(maps.map((m) => m.name));
	});
	return "Maps";
}

/**
 * @param {MapStatus} map
 * @param {boolean} isDemo its reader has caused the problems, and needs no advice
 * @returns {import("../dom.js").Child[]} always as many, so that each stays the same element
 */
function panel(map, isDemo) {
	const members = table(["Member", "State", "Zone", "Keys#", "Memory", "Calls per second", "Shards owned#", "Shards moving#"], `Members of the map ${map.name}`);
	const mostCalls = Math.max(1, ...map.members.map((m) => m.calls_per_second));
	members.body.append(...map.members.map((m) => row(map, m, mostCalls)));
	const placed = map.shards - map.moving - map.unavailable;
	return [
		h("div", { class: "head" }, h("h2", {}, map.name), mark(moodOf(map), headline(map)), h("p", { class: "quiet" }, figures(map))),
		h("p", { class: "handover", hidden: map.moving === 0 }, gauge(placed, map.shards, "degraded", "Progress of the hand-over"), `${placed} of ${map.shards} shards are in place`),
		h("ul", { class: "faults", hidden: map.problems.length === 0 }, ...[...Map.groupBy(map.problems, (p) => p.code).values()].map((alike) => fault(alike, isDemo))),
		members.table,
	];
}

/**
 * @param {MapProblem[]} alike the reports of one problem, whose causes differ from member to member
 * @param {boolean} isDemo
 */
function fault(alike, isDemo) {
	const [{ code, severity, remedy, cause, members }, ...others] = alike;
	const reporters = (/** @type {string[]} */ names) => (names.length > 0 ? `, reported by ${some(names, 5)}` : "");
	return h("li", { class: severity },
		h("strong", {}, cause.charAt(0).toUpperCase() + cause.slice(1)), `. ${isDemo ? "" : remedy}`,
		h("small", {}, `${code}, ${severity}${reporters(members)}`),
		...others.map((p) => h("small", {}, `At ${some(p.members, 5) || "other members"}: ${p.cause}`)));
}

/** @param {MapStatus} map */
function moodOf(map) {
	return map.problems[0]?.severity ?? (map.settled ? "alive" : "degraded");
}

/** @param {MapStatus} map */
function headline(map) {
	return map.settled && map.problems.length > 0 ? "needs attention" : map.summary;
}

/**
 * @param {MapStatus} map
 * @returns {string}
 */
function figures(map) {
	if (map.uncounted || map.shards === 0) {
		return "the numbers of keys and copies are unknown";
	}
	const isShort = map.fewest_copies > 0 && map.fewest_copies < map.copies;
	return [
		map.cache && "cache",
		(map.partial || map.unavailable > 0 ? "at least " : "") + counted(map.keys, "key"),
		`${isShort ? `${map.fewest_copies} of ` : ""}${map.copies} ${map.copies === 1 ? "copy" : "copies"}`,
		`${counted(map.calls_per_second, "call")} per second`,
		map.lost > 0 && `writes were lost in ${map.lost} of ${map.shards} shards`,
	].filter(Boolean).join(" · ");
}

/**
 * @param {MapStatus} map
 * @param {MapMember} m
 * @param {number} mostCalls of any member
 */
function row(map, m, mostCalls) {
	const own = map.problems.filter((p) => m.reported && Object.hasOwn(faults, p.code) && p.members.includes(m.name));
	const cells = [
		h("td", {}, h("a", { href: `#/member/${m.id}` }, m.name)),
		h("td", { class: "states" }, mark(absences[m.state] ?? (m.state === "serving" ? "alive" : "degraded"), m.state),
			...own.map((p) => mark(p.severity, faults[p.code])), m.busy && mark("warning", "busy")),
		h("td", {}, m.zone),
	];
	if (!m.reported) {
		return h("tr", {}, ...cells, h("td", { colspan: 5, class: "quiet" }, "Its numbers are unknown."));
	}
	const memory = own.find((p) => p.code.endsWith("full"))?.severity ?? "alive";
	return h("tr", {}, ...cells,
		h("td", { class: "number", "data-unit": "keys" }, number(m.keys)),
		h("td", { class: "measure" }, gauge(m.bytes, m.max_bytes, memory, `Memory of ${m.name}`), `${size(m.bytes)} of ${size(m.max_bytes)}`),
		h("td", { class: "measure", "data-unit": "calls per second" }, gauge(m.calls_per_second, mostCalls, m.busy ? "warning" : "left", `Calls of ${m.name}`), number(m.calls_per_second)),
		h("td", { class: "number", "data-unit": "shards owned" }, m.owned),
		h("td", { class: "number", "data-unit": "moving" }, m.moving));
}

/**
 * @param {string} mood
 * @param {string} text
 */
function mark(mood, text) {
	return h("span", { class: `badge ${mood}` }, h("span", { class: "mark" }), h("span", { class: "word" }, text));
}

/**
 * @param {number} value
 * @param {number} most
 * @param {string} mood
 * @param {string} label for those who do not see it
 */
function gauge(value, most, mood, label) {
	return h("progress", { value, max: Math.max(1, most), class: mood, "aria-label": label });
}

/**
 * @param {number} bytes
 * @returns {string} in binary units, as limits are set, such as "1.5 GiB"
 */
function size(bytes) {
	const unit = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
	return `${Number((bytes / 1024 ** unit).toFixed(1))} ${["B", "KiB", "MiB", "GiB", "TiB"][unit]}`;
}

/**
 * Makes the form that names the members of a key. The map and the located key are part of the address.
 *
 * @param {AbortSignal} signal
 * @returns {{ element: HTMLElement, offer: (maps: string[]) => void }}
 */
function locator(signal) {
	const choice = h("select", { name: "map", onchange: () => setParameter("map", choice.value) });
	const key = h("input", { name: "key", value: parameter("key"), autocomplete: "off", spellcheck: "false" });
	const answer = h("p", { role: "status" });
	let asking = new AbortController();
	const forget = () => {
		asking.abort();
		answer.replaceChildren();
		setParameter("key", "");
	};
	/** @param {Event} [e] */
	const locate = async (e) => {
		e?.preventDefault();
		forget();
		setParameter("map", choice.value);
		setParameter("key", key.value);
		asking = new AbortController();
		const until = AbortSignal.any([signal, asking.signal]);
		try {
			/** @type {MapLocation} */
			const at = await get(`/v1/hearsay/maps/${encodeURIComponent(choice.value)}/locate?${new URLSearchParams({ key: key.value })}`, until);
			fill(answer, [`Shard ${at.shard}: `, ...at.members.flatMap((m, i) => [i > 0 && ", ", h("a", { href: `#/member/${m.id}` }, m.name), m.owner && " (owner)"])]);
		} catch (error) {
			if (!until.aborted) {
				answer.textContent = error instanceof Refused ? error.message : "The agent is not responding.";
			}
		}
	};
	const element = h("section", { class: "panel", hidden: true, "aria-label": "Locate a key" }, h("h2", {}, "Locate a key"),
		h("form", { class: "locator", onsubmit: locate, oninput: forget }, h("label", {}, "Map", choice), h("label", {}, "Key", key), h("button", {}, "Locate")), answer);
	/** @param {string[]} maps */
	const offer = (maps) => {
		const chosen = parameter("map"); // it stays the choice even if it is gone, so that no other map answers in its place
		const names = [...new Set([...maps, chosen])].filter(Boolean);
		const isFirst = choice.length === 0;
		element.hidden = names.length === 0;
		list(choice, names, (name) => name, (name) => [name], (name) => h("option", { value: name, selected: name === chosen }));
		if (isFirst && names.length > 0 && parameter("key")) {
			locate();
		}
	};
	return { element, offer };
}
