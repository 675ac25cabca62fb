// One member: what it is, what it says of itself, and why this agent believes what it does of it.

import { get, Refused, repeat } from "../agent.js";
import { complaints, isNodeMaintenance } from "../checks.js";
import { isLive, problemsInWords, stateOf, troubleOf } from "../cluster.js";
import { badge, eventsLink, Maintenance, terms } from "../controls.js";
import { fill, h, list, table } from "../dom.js";
import { clock, counted, duration } from "../format.js";
import { followProblems } from "./members.js";
import { externalNodePage, Offerings } from "./node.js";

/** @typedef {{ time: string, last: string, times: number, kind: string, text: string, by?: string, by_name?: string, names?: string[] }} Step */
/** @typedef {import("../checks.js").Check} Check */
/** @typedef {{ key: string, value: string | { base64: string } }} Metadata */

/** Kinds of steps that are good or bad news. */
const moods = /** @type {[RegExp, string][]} */ ([
	[/died|unreachable/, "dead"], [/suspected|accused|failed|late/, "suspect"], [/degraded|reported/, "degraded"], [/joined|refuted|vouched|mended|settled/, "alive"],
	[/left|forgotten/, "left"],
]);

/** @type {import("../main.js").Page} */
export async function memberPage(place) {
	const { root, cluster, name, signal } = place;
	cluster.focus(undefined, signal);
	const first = await get(`/v1/hearsay/members/${encodeURIComponent(name)}`, signal).catch((error) => {
		if (!(error instanceof Refused) || error.status !== 404) {
			throw error;
		}
	});
	if (!first) {
		return externalNodePage(place);
	}
	cluster.focus(first.id, signal);
	const head = h("div", { class: "head" });
	const state = h("span");
	const facts = h("dl");
	const story = h("ol", { class: "story" });
	const note = h("p", { class: "quiet" });
	const meta = table(["Key", "Value"], "Metadata of the member");
	const noMeta = h("p", { class: "quiet" });
	const offerings = new Offerings(first.name, cluster);
	root.append(head, h("div", { class: "columns" },
		h("div", { class: "stack" },
			...offerings.panels,
			h("section", { class: "panel" }, h("h2", {}, "What happened"), note, story)),
		h("div", { class: "stack" },
			h("section", { class: "panel" }, h("h2", {}, "Identity"), facts),
			h("section", { class: "panel" }, h("h2", {}, "Metadata"), meta.table, noMeta))));

	let version = "";
	let rtt = "not measured yet";
	/** @type {Check[] | null} */
	let failing = null;
	/** @type {import("../cluster.js").Member} */
	let m = first;
	const show = () => {
		m = cluster.members.get(first.id) ?? m;
		const checks = isLive(m) && failing || [];
		const successor = m.replaced && [...cluster.members.values()].find((other) => other.name === m.name && !other.replaced);
		const reasons = [troubleOf(m, cluster.members), ...problemsInWords(cluster, m), checks.length > 0 && `${complaints(checks)}.`];
		fill(state, [
			badge(cluster.moodOf(m, failing && checks)), h("span", { class: "quiet" }, ` ${reasons.filter(Boolean).join(" ")} `),
			successor && h("a", { href: `#/member/${successor.id}` }, `See the new ${m.name}`),
		]);
		for (const panel of offerings.panels) {
			panel.hidden = Boolean(m.replaced || (m.conflict && !m.self)); // the catalog has those of the member that holds the name
		}
		maintenance.element.hidden = !isLive(m) || !failing;
		maintenance.show(m.self, checks.some(isNodeMaintenance));
		fill(facts, terms([
			["Gossip", stateOf(m)], ["Address", (m.addresses ?? [m.address]).join(", ")], ["Version", version], ["Zone", m.zone],
			["Round trip from here", m.self ? "none (this agent)" : rtt], ["Started", clock(m.epoch * 1000 / 256)], ["ID", m.id],
		]));
	};
	const showServices = async () => {
		({ failing } = await offerings.refresh(isLive(m) ? cluster.none(["service"], "This member has no services.") : "No service of this member is listed.", signal));
		show();
	};
	const maintenance = new Maintenance(first.name, "/v1/agent/maintenance", showServices);
	head.append(h("h1", {}, first.name), state, eventsLink({ node: first.name }), maintenance.element);
	for (const kind of ["members", "checks", "pulse"]) {
		cluster.watch(kind, signal, show);
	}
	followProblems(cluster, signal);
	repeat(2000, signal, async () => {
		const why = await get(`/v1/hearsay/explain/${first.id}`, signal);
		note.textContent = why.steps.length === 0 ? "This agent has not suspected this member since its own start. For earlier times, see the Events page." : why.dropped > 0 ? `This agent has discarded ${counted(why.dropped, "older event")}.` : "";
		const told = gather(why.steps);
		list(story, told, (s) => s.time + s.kind, steps, () => h("li"));
		story.querySelectorAll("li").forEach((li, i) => {
			li.className = moods.find(([kinds]) => kinds.test(told[i].kind))?.[1] ?? "";
		});
		if (!first.self) {
			const self = cluster.pulse?.info.self.id;
			const estimate = self && await get(`/v1/hearsay/rtt/${self}/${first.id}`, signal);
			rtt = estimate?.known ? `about ${duration(estimate.seconds)}` : rtt;
		}
		show();
	});
	repeat(3000, signal, async () => {
		/** @type {Metadata[]} */
		const published = await get(`/v1/hearsay/meta-of/${first.id}`, signal);
		const all = published.filter((f) => !f.key.startsWith("hearsay/")); // those are the agent's own encodings
		version = textOf(published.find((f) => f.key === "hearsay/version" || f.key === "hearsay/library")?.value ?? "");
		show();
		meta.table.hidden = all.length === 0;
		noMeta.textContent = all.length > 0 ? "" : isLive(m) ? "This member has no metadata." : "Metadata is known only for live members.";
		list(meta.body, all, (/** @type {Metadata} */ f) => f.key, (f) => [h("td", {}, f.key), h("td", { class: "code" }, textOf(f.value))], () => h("tr"));
	});
	repeat(3000, signal, showServices);
	return first.name;
}

/**
 * @param {Step[]} steps the oldest first
 * @returns {Step[]} the newest first, with one for all who accused the member in a row
 */
function gather(steps) {
	/** @type {Step[]} */
	const out = [];
	for (const step of steps) {
		const last = out[0];
		if (step.kind === "member-accused" && last?.kind === "member-accused") {
			last.names = [...last.names ?? [], step.by_name ?? step.by ?? "another member"];
			last.text = `could not be reached by ${last.names.join(", ")}`;
		} else {
			const names = [step.by_name ?? step.by ?? "another member"];
			out.unshift(step.kind === "member-accused" ? { ...step, names, text: `could not be reached by ${names[0]} either` } : { ...step });
		}
	}
	return out;
}

/** @param {Step} s */
function steps(s) {
	const again = s.times > 1 ? ` (${s.times} times in ${duration((Date.parse(s.last) - Date.parse(s.time)) / 1000)})` : "";
	return [h("time", { datetime: s.time }, clock(s.time)), `It ${s.text.replace(" (gossip)", "")}${again}`];
}

/**
 * @param {string | { base64: string }} value
 * @returns {string}
 */
export function textOf(value) {
	return typeof value === "string" ? value : `${value.base64} (base64)`;
}
