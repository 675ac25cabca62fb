// The list of members, with their addresses and versions.

import { get, repeat } from "../agent.js";
import { complaint, failingChecks } from "../checks.js";
import { byMood, moodOf, moods, present } from "../cluster.js";
import { badge, Finder, remainder } from "../controls.js";
import { h, list, table } from "../dom.js";
import { since } from "../format.js";

/** @typedef {import("../cluster.js").Member} Member */
/** @typedef {import("../cluster.js").Cluster} Cluster */

/** How many members the list shows; a reader who looks for one types its name. */
const listMax = 100;

/** @type {import("../main.js").Page} */
export function membersPage({ root, cluster, name, signal }) {
	root.append(h("h1", {}, "Members"), memberList(cluster, name, signal));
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
	repeat(2000, signal, async () => {
		try {
			cluster.failing = await failingChecks(signal);
		} catch (error) {
			cluster.failing = signal.aborted ? cluster.failing : undefined;
			throw error;
		} finally {
			cluster.dispatchEvent(new Event("checks"));
		}
	});
}

/**
 * @param {Cluster} cluster
 * @param {string} status to filter by
 * @param {AbortSignal} signal
 * @returns {HTMLElement}
 */
export function memberList(cluster, status, signal) {
	const roll = table(["Member", "Status", "Address", "Version", "Zone", "Gossip"], "Members, unhealthy first");
	const rest = h("p", { class: "quiet", role: "status" });
	/** By ID. The stream of members does not have them.
	 * @type {Map<string, string | undefined>} */
	let versions = new Map();
	const show = () => {
		const checks = (/** @type {Member} */ m) => cluster.checksOf(m);
		const found = finder.select(present(cluster.members), (m) => [m.name, m.address, m.zone, versions.get(m.id)], (m, s) => moodOf(m, checks(m)) === s).sort(byMood(cluster));
		list(roll.body, found.slice(0, listMax), (m) => m.id, (m) => {
			const mood = moodOf(m, checks(m));
			return [
				h("td", {}, h("a", { href: `#/member/${m.id}` }, m.name), m.self && h("small", { class: "quiet" }, " (this agent)")),
				h("td", {}, badge(mood), checks(m).length > 0 && h("small", { class: "quiet" }, ` ${complaint(checks(m)[0])}`)),
				h("td", { class: "code" }, m.address), h("td", { class: "code" }, versions.get(m.id)), h("td", {}, m.zone),
				h("td", { class: "quiet" }, `${m.state} for ${since(m.since)}`),
			];
		}, () => h("tr"));
		rest.textContent = remainder(found.length, listMax, "No matching members.");
	};
	/** @type {Finder<Member>} */
	const finder = new Finder("Find members", "Name, address, version or zone", [...moods].reverse(), status, show);
	cluster.watchCalmly(["members", "checks"], signal, show);
	repeat(10000, signal, async () => {
		versions = new Map((await get("/v1/hearsay/members", signal)).map((/** @type {Member} */ m) => [m.id, m.version]));
		show();
	});
	return h("section", { class: "panel members", "aria-label": "Members" }, finder.element, roll.table, rest);
}
