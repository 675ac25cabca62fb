// The list of members, with their addresses and versions.

import { get, Refused, repeat } from "../agent.js";
import { complaints, failingChecks } from "../checks.js";
import { byMood, moods, present, stateOf } from "../cluster.js";
import { badge, Finder, remainder } from "../controls.js";
import { h, list, table } from "../dom.js";

/** @typedef {import("../cluster.js").Member} Member */
/** @typedef {import("../cluster.js").Cluster} Cluster */

/** How many members the list shows; a reader who looks for one types its name. */
const listMax = 100;

/** @type {import("../main.js").Page} */
export function membersPage({ root, cluster, signal }) {
	root.append(h("h1", {}, "Members"), memberList(cluster, signal));
	followHealth(cluster, signal);
	return "Members";
}

/**
 * Keeps the failing checks and the problems of the cluster up to date.
 *
 * @param {Cluster} cluster
 * @param {AbortSignal} signal
 */
export function followHealth(cluster, signal) {
	keep(cluster, "failing", 2000, signal, () => failingChecks(signal));
	followProblems(cluster, signal);
}

/**
 * @param {Cluster} cluster
 * @param {AbortSignal} signal
 */
export function followProblems(cluster, signal) {
	keep(cluster, "problems", 5000, signal, async () => {
		/** @type {import("../cluster.js").AgentProblem[]} */
		const all = await get("/v1/hearsay/problems?all", signal);
		return Map.groupBy(all, (p) => p.node_id);
	});
}

/**
 * Keeps a field of the cluster up to date while a page is open.
 *
 * @template {"failing" | "problems"} Field
 * @param {Cluster} cluster
 * @param {Field} field
 * @param {number} every in milliseconds
 * @param {AbortSignal} signal
 * @param {() => Promise<Cluster[Field]>} read
 */
function keep(cluster, field, every, signal, read) {
	signal.addEventListener("abort", () => {
		if (cluster.linked) { // it would grow old, unlike all else that the next pages show
			cluster[field] = undefined;
		}
	});
	repeat(every, signal, async () => {
		try {
			cluster[field] = await read();
		} catch (error) {
			if (error instanceof Refused) { // without a connection, the whole page shows the last known state
				cluster[field] = undefined;
			}
			throw error;
		} finally {
			cluster.dispatchEvent(new Event("checks"));
		}
	});
}

/**
 * @param {Cluster} cluster
 * @param {AbortSignal} signal
 * @returns {HTMLElement}
 */
export function memberList(cluster, signal) {
	const roll = table(["Member", "Status", "Address", "Version", "Zone", "Gossip"], "Members, unhealthy first");
	const rest = h("p", { class: "quiet", role: "status" });
	const versionOf = (/** @type {Member} */ m) => cluster.listed.get(m.id)?.version;
	const show = () => {
		const checks = (/** @type {Member} */ m) => cluster.checksOf(m);
		const all = [...present(cluster.members), ...cluster.departed];
		const found = finder.select(all, (m) => [m.name, m.address, m.zone, versionOf(m)], (m, s) => cluster.moodOf(m) === s).sort(byMood(cluster));
		list(roll.body, found.slice(0, listMax), (m) => m.id, (m) => {
			const reasons = [complaints(checks(m)), ...new Set(cluster.problemsOf(m).map((p) => p.code))].filter(Boolean).join(", ");
			return [
				h("td", {}, h("a", { href: `#/member/${m.id}` }, m.name), m.self && h("small", { class: "quiet" }, " (this agent)")),
				h("td", {}, badge(cluster.moodOf(m)), reasons && h("small", { class: "quiet" }, ` ${reasons}`)),
				h("td", { class: "code" }, m.address), h("td", { class: "code" }, versionOf(m)), h("td", {}, m.zone),
				h("td", { class: "quiet" }, stateOf(m)),
			];
		}, () => h("tr"));
		rest.textContent = remainder(found.length, listMax, cluster.none(["node"], "No matching members."));
	};
	/** @type {Finder<Member>} */
	const finder = new Finder("Find members", "Name, address, version or zone", [...moods].reverse(), show);
	cluster.watchCalmly(["members", "checks", "pulse"], signal, show);
	repeat(10000, signal, async () => {
		cluster.listed = new Map((await get("/v1/hearsay/members", signal)).map((/** @type {Member} */ m) => [m.id, m]));
		show();
	});
	return h("section", { class: "panel members", "aria-label": "Members" }, finder.element, roll.table, rest);
}
