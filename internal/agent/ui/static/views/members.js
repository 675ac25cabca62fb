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
	followChecks(cluster, signal);
	return "Members";
}

/**
 * Keeps the failing checks of the cluster up to date.
 *
 * @param {Cluster} cluster
 * @param {AbortSignal} signal
 */
export function followChecks(cluster, signal) {
	signal.addEventListener("abort", () => {
		if (cluster.linked) { // they would grow old, unlike all else that the next pages show
			cluster.failing = undefined;
		}
	});
	repeat(2000, signal, async () => {
		try {
			cluster.failing = await failingChecks(signal);
		} catch (error) {
			if (error instanceof Refused) { // without a connection, the whole page shows the last known state
				cluster.failing = undefined;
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
			return [
				h("td", {}, h("a", { href: `#/member/${m.id}` }, m.name), m.self && h("small", { class: "quiet" }, " (this agent)")),
				h("td", {}, badge(cluster.moodOf(m)), checks(m).length > 0 && h("small", { class: "quiet" }, ` ${complaints(checks(m))}`)),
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
