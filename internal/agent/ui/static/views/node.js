// What the catalog has about a node: its checks and services. An external node has nothing else.

import { get, Refused, repeat } from "../agent.js";
import { checksOfNode, instanceLink, statusOf, worstFirst } from "../checks.js";
import { badge, eventsLink, terms } from "../controls.js";
import { fill, h, list, table } from "../dom.js";
import { checkTable, instancesOf } from "./services.js";

/** @typedef {import("../checks.js").Check} Check */
/** @typedef {{ ID: string, Service: string, Port: number }} Offered */
/** @typedef {{ Node: { Node: string, Address: string, Meta: Record<string, string> | null }, Services: Record<string, Offered> }} Entry */

/** The service under which an agent lists itself for Consul's clients, unless users have registered one of that name. */
const standIn = "consul";

/** Offerings is the panels with the checks and the services of a node. */
export class Offerings {
	#name;
	#checks;
	#services = table(["Instance", "Port", "Status"], "Services of the node");
	/** Says why no service is listed. */
	#none = h("p", { class: "quiet" });

	/**
	 * @param {string} name of the node
	 * @param {import("../cluster.js").Cluster} cluster
	 */
	constructor(name, cluster) {
		this.#name = name;
		this.#checks = checkTable("Checks of the node and of its services", cluster);
		this.panels = [
			h("section", { class: "panel" }, h("h2", {}, "Checks"), this.#checks.table),
			h("section", { class: "panel" }, h("h2", {}, "Services"), this.#services.table, this.#none),
		];
	}

	/**
	 * Reads the catalog, and shows what it has.
	 *
	 * @param {string} none what to say if the node has no services
	 * @param {AbortSignal} signal
	 * @returns {Promise<{ entry: Entry | null, failing: Check[] }>} the checks that do not pass come worst first
	 */
	async refresh(none, signal) {
		/** @type {[Check[], Entry | null]} */
		const [checks, entry] = await Promise.all([checksOfNode(this.#name, signal), get(`/v1/catalog/node/${encodeURIComponent(this.#name)}`, signal)]);
		const offered = Object.values(entry?.Services ?? {});
		const hasStandIn = offered.some((s) => s.Service === standIn) && (await instancesOf(standIn, signal)).length === 0;
		const bad = checks.filter((c) => c.Status !== "passing").sort(worstFirst);
		list(this.#services.body, offered, (s) => s.ID, (s) => {
			const found = bad.filter((c) => c.ServiceID === s.ID || !c.ServiceID).map(statusOf); // a check of the node counts for all its services
			const statuses = new Set([found[0] ?? "passing", ...found.filter((status) => status === "maintenance")]);
			return [
				hasStandIn && s.Service === standIn ? h("td", {}, s.ID, h("div", { class: "quiet" }, "built in, for Consul's clients"))
					: h("td", {}, h("a", { href: instanceLink(s.Service, this.#name, s.ID) }, s.ID), s.ID !== s.Service && h("div", { class: "quiet" }, s.Service)),
				h("td", {}, s.Port || ""), h("td", {}, ...[...statuses].flatMap((status) => [badge(status), " "])),
			];
		}, () => h("tr"));
		this.#checks.show(checks);
		this.#services.table.hidden = offered.length === 0;
		this.#none.textContent = offered.length > 0 ? "" : none;
		return { entry, failing: bad.filter((c) => c.CheckID !== "serfHealth") };
	}
}

/** @type {import("../main.js").Page} */
export async function externalNodePage({ root, cluster, name, signal }) {
	const offerings = new Offerings(name, cluster);
	const state = h("span");
	const about = h("dl");
	const look = async () => {
		const { entry, failing } = await offerings.refresh(cluster.none(["service"], "This node has no services."), signal);
		fill(state, entry ? [badge(failing.length > 0 ? statusOf(failing[0]) : "passing"), h("span", { class: "quiet" }, " This is an external node, which runs no agent.")]
			: ["This node is no longer registered."]);
		fill(about, terms([["Address", entry?.Node.Address], ...Object.entries(entry?.Node.Meta ?? {})]));
		return entry;
	};
	if (!await look()) {
		throw new Refused(404, `This agent knows no member or external node "${name}". It may have left the cluster.`);
	}
	root.append(h("div", { class: "head" }, h("h1", {}, name), state, eventsLink({ node: name })), h("div", { class: "columns" },
		h("div", { class: "stack" }, ...offerings.panels), h("section", { class: "panel" }, h("h2", {}, "Address and metadata"), about)));
	repeat(3000, signal, async () => { await look(); });
	return name;
}
