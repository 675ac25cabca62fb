// The cluster at a glance: its state in numbers, a map, what needs attention, and the members.

import { get, repeat } from "../agent.js";
import { complaints, concernsNode, instanceLink, isNodeMaintenance, nodeLink, statusOf } from "../checks.js";
import { byMood, isLive, moods, present, problemsInWords, stateOf, troubleOf } from "../cluster.js";
import { wordOf } from "../controls.js";
import { fill, h, list } from "../dom.js";
import { brief, counted, some } from "../format.js";
import { Picture } from "../picture.js";
import { followHealth, memberList } from "./members.js";
import { partsOf, stateOfService, statuses, words } from "./services.js";

/** @typedef {import("../cluster.js").Member} Member */
/** @typedef {import("../cluster.js").Cluster} Cluster */
/** @typedef {import("../checks.js").Check} Check */
/** @typedef {import("./services.js").Summary} Summary */
/** @typedef {{ key: string, mood: string, name: string, text: string, href: string }} Trouble */

/** How many troubles are listed. */
const troublesMax = 20;
/** How many characters of a check's output are shown. An HTTP check spends up to half of them on its URL and status. */
const outputMax = 240;
/** From how many on dead members are one line. */
const deadMany = 4;
/** Up to how many members the failing links are asked for: each member has to answer. */
const linksMax = 200;
const legend = /** @type {Record<string, string>} */ ({ alive: "healthy", suspect: "suspected", unknown: "checks unknown" });

/** @type {import("../main.js").Page} */
export function clusterPage({ root, cluster, signal }) {
	const tiles = h("section", { class: "tiles", "aria-label": "The cluster in numbers" });
	const canvas = h("canvas", { role: "img" });
	const tip = h("div", { class: "tip", hidden: true });
	const alone = h("p", { class: "empty", hidden: true }, "This agent is the only member. Start another agent with the same ring key, as in ", h("code", {}, "hearsay agent --secret DIR --data DIR --join HOST:7946"), ". If this agent runs with --dev, give --dev instead of --secret.");
	const caption = h("figcaption");
	const troubles = h("ul", { class: "rows troubles" });
	const fine = h("p", { class: "quiet" });
	const overview = h("div", { class: "overview" }, tiles,
		h("section", { class: "panel ill", tabindex: 0, "aria-label": "Needs attention" }, h("h2", {}, "Needs attention"), troubles, fine),
		h("figure", { class: "panel map" }, h("div", { class: "field" }, canvas, tip, alone), caption));
	const gateways = h("ul", { class: "rows troubles" });
	const datacenters = h("section", { class: "panel", hidden: true, "aria-label": "Other datacenters" }, h("h2", {}, "Other datacenters"), gateways);
	root.append(h("h1", { class: "unseen" }, "Cluster"), overview, datacenters, memberList(cluster, signal));

	const picture = new Picture(canvas, signal);
	/** @type {Summary[] | undefined} */
	let services;
	/** @type {[string, string][]} */
	let links = [];
	const show = () => {
		if (cluster.exhibit && cluster.exhibit.parentNode !== overview) {
			overview.prepend(cluster.exhibit);
		}
		const members = present(cluster.members);
		const mood = (/** @type {Member} */ m) => cluster.moodOf(m);
		const found = troublesOf(cluster, members, services ?? []);
		fill(tiles, numbers(cluster, [...members, ...cluster.departed], services));
		picture.show(members, (cluster.pulse?.info.missing ?? 0) > 0, mood);
		const sick = members.filter((m) => needsAttention(cluster, m)).length;
		canvas.setAttribute("aria-label", `${counted(members.length, "member")}, of which ${sick} ${sick === 1 ? "needs" : "need"} attention`);
		alone.hidden = cluster.members.size !== 1 || !cluster.pulse?.info.ready || cluster.hides("node");
		const remote = cluster.pulse?.info.links ?? [];
		datacenters.hidden = remote.length === 0;
		list(gateways, remote.map((link, i) => ({ ...link, key: String(i) })), (link) => link.key, (link) => [
			h("a", { href: "#/members", class: link.state === "up" ? "alive" : "critical" }, h("span", { class: "mark" }), h("b", {}, link.datacenter), h("span", { class: "word" }, link.state),
				h("small", {}, `gateway ${link.gateway || "-"}: ${link.state === "up" ? `round trip ${(1000 * link.rtt_seconds).toFixed(1)} ms` : link.problem ?? "no probe has completed yet"}`)),
		], () => h("li"));
		const live = new Set(members.filter(isLive).map((m) => m.id));
		const drawn = new Set(members.map(mood));
		fill(caption, [
			...moods.filter((m) => drawn.has(m)).map((m) => h("span", { class: m }, h("span", { class: "mark" }), legend[m] ?? m)),
			links.some((ends) => ends.every((id) => live.has(id))) && h("span", { class: "link" }, h("span", { class: "mark" }), "no direct connection"),
		]);
		list(troubles, found.slice(0, troublesMax), (t) => t.key, (t) => [
			h("a", { href: t.href, class: t.mood }, h("span", { class: "mark" }), h("b", {}, t.name), h("span", { class: "word" }, t.mood), h("small", {}, t.text)),
		], () => h("li"));
		fine.textContent = verdict(cluster, found.length);
	};
	cluster.watchCalmly(["members", "pulse", "checks", "link"], signal, show);
	followHealth(cluster, signal);
	repeat(2000, signal, async () => {
		services = await get("/v1/hearsay/services", signal);
		show();
	});
	repeat(10000, signal, async () => {
		if (cluster.members.size <= linksMax) {
			links = failingLinks(await get("/v1/hearsay/reach", signal), cluster.members);
			picture.link(links);
		}
	});
	cluster.addEventListener("rumors", (e) => {
		if (!cluster.exhibit) { // that shows the real path
			for (const rumor of /** @type {CustomEvent<{ rumors: import("../cluster.js").Rumor[] }>} */ (e).detail.rumors) {
				picture.wave(rumor.origin);
			}
		}
	}, { signal });
	canvas.addEventListener("pointermove", (e) => {
		const dot = picture.at(e.offsetX, e.offsetY);
		canvas.style.cursor = dot ? "pointer" : "";
		tip.hidden = !dot;
		if (dot) {
			tip.textContent = `${dot.member.name}: ${complaints(cluster.checksOf(dot.member)) || stateOf(dot.member)}`;
			tip.style.left = `${Math.min(dot.x + 14, canvas.clientWidth - tip.offsetWidth - 4)}px`;
			tip.style.top = `${Math.max(dot.y - 34, 4)}px`;
		}
	});
	canvas.addEventListener("pointerleave", () => { tip.hidden = true; });
	canvas.addEventListener("click", (e) => {
		const dot = picture.at(e.offsetX, e.offsetY);
		if (dot) {
			location.hash = `#/member/${dot.member.id}`;
		}
	});
	return "Cluster";
}

/**
 * @param {Cluster} cluster
 * @param {Member[]} members
 * @param {Summary[] | undefined} services
 * @returns {HTMLElement[]} a tile for members, services, instances and facts
 */
function numbers(cluster, members, services) {
	/**
	 * @param {string} title
	 * @param {string} page
	 * @param {number | undefined} total
	 * @param {[string, number][]} parts by status, the worst first
	 * @param {string} [query] that makes the page count as the tile does
	 */
	const tile = (title, page, total, parts, query = "") => {
		const occurring = parts.filter(([, n]) => n > 0);
		return h("div", { class: `panel tile ${occurring[0]?.[0] ?? ""}` },
			h("a", { href: `#/${page}`, class: "total" }, h("strong", {}, total?.toLocaleString("en") ?? "–"), ` ${title}${total === 1 ? "" : "s"}`),
			h("p", {}, ...occurring.map(([status, n]) => h("a", { href: `#/${page}?status=${status}${query}`, class: status }, h("span", { class: "mark" }), `${n.toLocaleString("en")} ${wordOf(status)}`))));
	};
	/** @type {(all: readonly string[], of: string[]) => [string, number][]} */
	const tally = (all, of) => all.map((status) => [status, of.filter((s) => s === status).length]);
	const parts = (services ?? []).flatMap(partsOf);
	const sum = (/** @type {[string, number][]} */ counts) => counts.reduce((total, [, n]) => total + n, 0);
	return [
		tile("member", "members", members.length || undefined, tally([...moods].reverse(), members.map((m) => cluster.moodOf(m)))),
		tile("service", "services", services?.length, tally(statuses, (services ?? []).map(stateOfService)), "&of=service"),
		tile("instance", "services", services && sum(parts), statuses.map((status) => [status, sum(parts.filter(([s]) => s === status))])),
		tile("KV key", "facts", cluster.pulse?.info.shared_facts, []),
	];
}

/**
 * @param {Cluster} cluster
 * @param {Member} m
 */
function needsAttention(cluster, m) {
	return !["alive", "unknown"].includes(cluster.moodOf(m));
}

/**
 * @param {Cluster} cluster
 * @param {number} troubles how many were found
 * @returns {string} what to say below them. It gives the all-clear only if the agent and the token allow that conclusion.
 */
function verdict(cluster, troubles) {
	const info = cluster.pulse?.info;
	const departed = cluster.departed.map((m) => `${m.name} ${stateOf(m)}`);
	switch (true) {
	case troubles > troublesMax: return `and ${troubles - troublesMax} more`;
	case !info || !cluster.linked: return "The present state is unknown, because this page gets no data from its agent.";
	case !cluster.failing: return "The results of health checks are not available.";
	case !cluster.problems: return "The problems of other members are not available.";
	case troubles > 0: return "";
	case info?.problems.length !== 0: return "See this agent's problems at the top of the page.";
	case !info?.ready || Boolean(info?.stale_cause): return "Unknown, because this agent's data may be out of date.";
	case cluster.hides("node") || cluster.hides("service"): return "Nothing among the members and services that your token may read.";
	case departed.length > 0: return `${some(departed, 5)}. All other members are alive, and their checks pass.`;
	}
	return "Nothing. All members are alive, and all checks pass.";
}

/**
 * @param {Summary[]} services
 * @returns {Trouble[]} one for each service that has lost its last healthy instance; failing checks are listed with their nodes
 */
function outagesOf(services) {
	return services.filter((s) => s.passing + s.warning === 0 && s.lost + s.last_resort > 0).map((s) => ({
		key: `service ${s.name}`, mood: "critical", name: s.name, text: `This service has no healthy instance left: ${words(s)}.`, href: `#/service/${encodeURIComponent(s.name)}`,
	}));
}

/**
 * @param {Cluster} cluster
 * @param {Member[]} members
 * @param {Summary[]} services
 * @returns {Trouble[]} one for each outage of a service, member or external node in trouble, and instance in
 *   maintenance. Many members that are gone for the same reason share one. The worst come first.
 */
function troublesOf(cluster, members, services) {
	const partition = (cluster.pulse?.info.missing ?? 0) > 0;
	const sick = members.filter((m) => needsAttention(cluster, m)).sort(byMood(cluster));
	// A member that has crashed, or has died before the others, is not held.
	const byCause = Map.groupBy(sick.filter((m) => m.state === "dead" || m.unreachable), (m) => (partition && (m.held || m.unreachable) ? "partition" : "silence"));
	const groups = [...byCause].filter(([, gone]) => gone.length >= deadMany);
	const grouped = new Set(groups.flatMap(([, gone]) => gone));
	const names = new Set([...cluster.members.values()].map((m) => m.name));
	/** @type {Trouble[]} */
	const all = sick.filter((m) => !grouped.has(m)).map((m) => {
		const checks = cluster.checksOf(m).filter(concernsNode);
		const own = troubleOf(m, cluster.members);
		const href = `#/member/${m.id}`;
		const problems = problemsInWords(cluster, m);
		const text = [own, ...problems, checks.length > 0 && worstOf(checks)].filter(Boolean).join(" ");
		const isOnlyChecks = !own && problems.length === 0;
		return { key: m.id, mood: cluster.moodOf(m), name: m.name, text, href: isOnlyChecks ? linkOf(checks[0], href) : href };
	});
	const failing = members.flatMap((m) => cluster.checksOf(m));
	for (const [name, ofNode] of cluster.failing ?? []) {
		if (!names.has(name)) {
			failing.push(...ofNode);
			const checks = ofNode.filter(concernsNode);
			if (checks.length > 0) {
				all.push({ key: `external ${name}`, mood: statusOf(checks[0]), name, text: `External node. ${worstOf(checks)}`, href: linkOf(checks[0], nodeLink(name)) });
			}
		}
	}
	for (const c of failing.filter((c) => !concernsNode(c))) {
		const text = `The instance ${c.ServiceID} on ${c.Node} is in maintenance: ${brief(c.Notes, outputMax)}`;
		all.push({ key: JSON.stringify([c.Node, c.CheckID]), mood: "maintenance", name: c.ServiceName, text, href: instanceLink(c.ServiceName, c.Node, c.ServiceID) });
	}
	for (const [cause, gone] of groups) {
		const text = cause === "partition" ? "They became unreachable at the same time, so the network may be partitioned:" : "These members are not responding:";
		all.push({ key: cause, mood: "dead", name: counted(gone.length, "member"), href: "#/members", text: `${text} ${some(gone.map((m) => m.name), 5)}.` });
	}
	const rank = (/** @type {Trouble} */ t) => moods.findIndex((m) => m === t.mood);
	return [...outagesOf(services), ...all].sort((a, b) => rank(b) - rank(a));
}

/** @param {Check[]} checks of one node, the worst first */
function worstOf(checks) {
	const output = brief(checks[0].Output || checks[0].Notes || "", outputMax);
	const others = checks.slice(1).filter((c) => !isNodeMaintenance(c)).length;
	return `${complaints(checks)}${output ? `: ${output}` : "."}${others > 0 ? ` (and ${counted(others, "other check")})` : ""}`;
}

/**
 * @param {Check} c
 * @param {string} otherwise for a check of a node
 */
function linkOf(c, otherwise) {
	return c.ServiceID ? instanceLink(c.ServiceName, c.Node, c.ServiceID) : otherwise;
}

/**
 * @param {{ rows: { from: string, to: Record<string, string> }[] }} reach who could last reach whom, by name
 * @param {Map<string, Member>} members
 * @returns {[string, string][]} the IDs of those that did not reach each other directly
 */
function failingLinks(reach, members) {
	const ids = new Map([...members.values()].filter(isLive).map((m) => [m.name, m.id]));
	return reach.rows.flatMap(({ from, to }) => Object.entries(to).filter(([name, path]) => ids.has(name) && path !== "direct" && path !== "repeated")
		.map(([name]) => /** @type {[string, string]} */ ([ids.get(from) ?? "", ids.get(name)])));
}
