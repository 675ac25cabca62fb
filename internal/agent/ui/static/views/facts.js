// Shared facts by prefix, as folders, and the value of one key as it changes. Keys can be created, edited and deleted.

import { ask, current, get, Refused, repeat } from "../agent.js";
import { isLive, present, stateOf } from "../cluster.js";
import { confirmed, eventsLink, searchField } from "../controls.js";
import { fill, h, list } from "../dom.js";
import { clock, counted, now, since, some } from "../format.js";
import { parameter } from "../view.js";
import { textOf } from "./member.js";

/** @typedef {import("../cluster.js").Cluster} Cluster */
/** @typedef {string | { base64: string }} Bytes */
/** @typedef {{ count?: number, elements?: Bytes[], size?: number, values?: Bytes[] }} Merged */
/** @typedef {{ kind: string, key: string, value?: Bytes, flags?: number, time: string, expires?: string, leased?: boolean, writer: string, dot?: string, merged?: Merged }} Change */
/** @typedef {{ key: string, types?: string[], writer?: string, time?: string }} Key a folder has no types */
/** @typedef {{ key: string, values: { value: Bytes, writer: string, time: string }[] }} Conflict */

const shownMax = 500;
const namesMax = 20;

/** @type {import("../main.js").Page} */
export function factsPage({ root, cluster, name, parts, signal }) {
	// A key may end with a slash, as a folder does. Its link has one part, a folder's has one for each level.
	const chosen = name.endsWith("/") && parts.length > 1 ? "" : name;
	// A key that was opened from a search keeps the folder of that search. It follows a slash, so that the top has a name.
	const folder = parameter("in") ? parameter("in").slice(1) : name.slice(0, name.lastIndexOf("/") + 1);
	let typing = 0;
	const search = searchField("Find keys", folder ? `Search keys below ${folder}` : "Search all keys", () => {
		clearTimeout(typing);
		typing = setTimeout(refresh, 150);
	});
	const keys = h("ul", { class: "rows" });
	const note = h("p", { class: "empty", role: "status" }, "Loading");
	const warning = h("p", { class: "quiet", hidden: true });
	const spread = h("p", { class: "quiet" });
	const details = h("div", { "aria-live": "polite" }, h("p", { class: "empty" }, "Choose a key to see its value."));
	/** @type {Change | undefined} */
	let fact;
	const edit = h("button", { type: "button", class: "plain", name: "edit", onclick: async () => fact && await editKey(fact) && refresh() }, "Edit");
	const remove = h("button", { type: "button", class: "plain danger", name: "delete", onclick: async () => await deleteKey(chosen) && refresh() }, "Delete");
	const actions = h("div", { class: "actions", hidden: true }, edit, remove);
	const disputes = h("ul", { class: "rows" });
	const conflicts = h("section", { class: "panel", hidden: true }, h("h2", {}, "Registers in conflict"),
		h("p", { class: "quiet" }, "These registers were written concurrently. The next write to a register resolves its conflict."), disputes);
	root.append(
		h("div", { class: "head" }, h("h1", {}, "KV store"), spread, h("button", { type: "button", class: "aside", name: "create", onclick: () => createKey(folder) }, "New key")),
		h("div", { class: "head" }, h("nav", { class: "path", "aria-label": "Folders" }, ...crumbs(folder)), !chosen && folder && eventsLink({ key: folder })),
		h("div", { class: `columns ${chosen && "chosen"}` },
			h("section", { class: "panel" }, h("label", { class: "search" }, search), keys, note, warning), h("section", { class: "panel value" }, details, actions)),
		conflicts);
	cluster.watch("pulse", signal, () => {
		spread.textContent = backlogOf(cluster);
	});
	const nameOf = (/** @type {string} */ id) => cluster.members.get(id)?.name ?? id.slice(0, 8);
	const showValue = async () => {
		const found = await read(chosen, signal);
		const merged = found.find((c) => c.kind === "merged")?.merged;
		fact = found.find((c) => c.kind === "set");
		const reach = fact && await reachOf(fact, cluster, signal);
		const obstacle = fact ? whyNotEditable(fact) : "";
		actions.hidden = !fact;
		edit.hidden = obstacle !== "";
		fill(details, [
			h("h2", {}, chosen), !fact && !merged && h("p", { class: "quiet" }, cluster.pulse?.info.stale_cause ? "This agent has no value for this key, but its data may be out of date." : "This key has no value."),
			...fact ? [
				h("pre", { tabindex: 0 }, textOf(fact.value ?? "")),
				h("p", { class: "quiet" }, `Written by ${nameOf(fact.writer)} at ${clock(fact.time)}, ${since(fact.time)} ago.`,
					fact.expires && ` It expires at ${clock(fact.expires)}.`, fact.leased && " It is removed when its writer is gone."),
				h("p", { class: "quiet" }, reach),
				obstacle && h("p", { class: "quiet" }, `This value cannot be edited here, because ${obstacle}. Use "hearsay kv put".`),
			] : [],
			...merged ? [h("pre", { tabindex: 0 }, mergedText(merged)), h("p", { class: "quiet" }, "Counters, sets and registers can be written only through the Go API.")] : [],
			eventsLink({ key: chosen }),
		]);
	};
	const showKeys = async () => {
		const wanted = search.value;
		const query = new URLSearchParams({ prefix: folder, limit: String(shownMax + 1), ...wanted ? { search: wanted } : { separator: "/" } });
		const response = await ask(`/v1/hearsay/kv/keys?${query}`, signal);
		/** @type {Key[]} */
		const found = await response.json();
		if (wanted !== search.value) { // a newer request is under way
			return;
		}
		const problem = response.headers.get("X-Hearsay-Problem");
		warning.hidden = !problem;
		warning.textContent = problem ? `Note: ${problem}.` : "";
		note.textContent = found.length > shownMax ? "More keys are not shown. Search to narrow the list."
			: found.length > 0 ? "" : cluster.none(["key"], wanted ? "No matching keys." : "There are no keys here.");
		const results = wanted ? `?${new URLSearchParams({ search: wanted, in: `/${folder}` })}` : "";
		list(keys, found.slice(0, shownMax), (k) => k.key, (k) => [h("a", { href: k.types ? keyLink(k.key) + results : folderLink(k.key), "aria-current": k.key === chosen && "true" },
			h("b", {}, k.key.slice(folder.length) || k.key), ...(k.types ?? []).filter((t) => t !== "value").map((t) => h("span", { class: "tag" }, t)),
			h("small", {}, k.writer && k.time ? `${nameOf(k.writer)}, ${since(k.time)} ago` : "folder"))], () => h("li"));
	};
	const refresh = () => Promise.all([showKeys(), chosen && showValue()]).catch((error) => {
		if (error instanceof Refused) {
			note.textContent = error.message;
		} else if (!(error instanceof TypeError) && !signal.aborted) { // TypeError: no connection
			throw error;
		}
	});
	repeat(2000, signal, async () => { await refresh(); });
	repeat(5000, signal, async () => {
		const found = await get(`/v1/hearsay/conflicts?prefix=${encodeURIComponent(folder)}`, signal);
		conflicts.hidden = found.length === 0;
		list(disputes, /** @type {Conflict[]} */ (found), (c) => c.key, (c) => [
			h("b", {}, c.key), ...c.values.map((v) => h("p", { class: "code" }, `${textOf(v.value)} (${nameOf(v.writer)}, ${clock(v.time)})`)),
		], () => h("li"));
	});
	return name || "KV store";
}

/**
 * @param {string} key
 * @param {AbortSignal} signal
 * @returns {Promise<Change[]>} what the key holds now
 */
function read(key, signal) {
	return current(`/v1/hearsay/watch?key=${encodeURIComponent(key)}`, signal);
}

/**
 * @param {Merged} m
 * @returns {string} a counter, a set or a register in words
 */
function mergedText(m) {
	const more = (m.size ?? 0) - (m.elements?.length ?? 0);
	return [
		m.count && `counter: ${m.count}`,
		m.elements && `set: ${m.elements.map(textOf).join(", ")}${more > 0 ? `, and ${more} more` : ""}`,
		m.values && `register: ${m.values.map(textOf).join(" or ")}`,
	].filter(Boolean).join("\n") || "0 or empty";
}

/**
 * @param {Change} fact
 * @returns {string} why a text field, or a number of JavaScript, would change it; empty if they can hold it
 */
function whyNotEditable({ value = "", flags = 0 }) {
	if (typeof value !== "string" || value.includes("\0")) {
		return "it is not text";
	}
	if (value.includes("\r")) {
		return "a browser would change its carriage returns";
	}
	return Number.isSafeInteger(flags) ? "" : "a browser would round its flags";
}

/**
 * @param {string} key
 * @param {AbortSignal} signal
 * @param {RequestInit} request
 * @param {string} [query]
 */
async function change(key, signal, request, query = "") {
	if (key === "." || key === "..") { // a browser takes these for steps of the path, however they are escaped
		throw new Refused(400, `A browser cannot change the key "${key}". Use "hearsay kv".`);
	}
	await ask(`/v1/kv/${encodeURIComponent(key)}${query}`, signal, request);
}

/** @param {string} folder */
async function createKey(folder) {
	const key = h("input", { name: "key", value: folder, required: true, autocapitalize: "off", spellcheck: "false" });
	const value = h("textarea", { name: "value", rows: 8, spellcheck: "false" });
	const question = { title: "New key", text: "The key will be replicated to all members of the cluster.", verb: "Create", fields: [h("label", {}, "Key", key), h("label", {}, "Value", value)] };
	if (await confirmed(question, async (signal) => {
		if ((await read(key.value, signal)).some((c) => c.kind === "set")) {
			throw new Refused(409, "This key already exists. Select it in the list to edit it.");
		}
		await change(key.value, signal, { method: "PUT", body: value.value });
	})) {
		location.hash = keyLink(key.value);
	}
}

/** @param {Change} fact */
function editKey(fact) {
	const value = h("textarea", { name: "value", rows: 12, spellcheck: "false" });
	value.value = textOf(fact.value ?? "");
	const text = `All members of the cluster will get the new value.${fact.expires || fact.leased ? " It will have no TTL and no lease." : ""}`;
	let seen = fact.dot;
	return confirmed({ title: `Edit ${fact.key}`, text, verb: "Save", fields: [h("label", {}, "Value", value)] }, async (signal) => {
		const latest = (await read(fact.key, signal)).find((c) => c.kind === "set")?.dot;
		if (latest !== seen) {
			seen = latest;
			throw new Refused(409, "The key has changed since you began to edit it. Save again to overwrite that change.");
		}
		await change(fact.key, signal, { method: "PUT", body: value.value }, `?flags=${fact.flags ?? 0}`);
	});
}

/** @param {string} key */
function deleteKey(key) {
	return confirmed({ title: `Delete ${key}?`, text: "It will be deleted on all members of the cluster. This cannot be undone.", verb: "Delete", danger: true },
		(signal) => change(key, signal, { method: "DELETE" }));
}

/**
 * @param {Cluster} cluster
 * @returns {string} how far the writes of the agent have spread
 */
function backlogOf(cluster) {
	const pulse = cluster.pulse;
	if (!pulse) {
		return "";
	}
	const dead = present(cluster.members).filter((m) => !isLive(m)).map((m) => m.name);
	const lacking = dead.length > 0 ? ` Dead members may lack writes: ${some(dead, namesMax)}.` : "";
	if (pulse.lag.writes > 0) {
		return `${counted(pulse.lag.writes, "write")} from this agent still replicating.${lacking}`;
	}
	const isAlone = pulse.info.counts.alive + pulse.info.counts.suspect === 1;
	return `${isAlone ? "This agent knows no other live member." : "All writes from this agent have reached all live members."}${lacking}`;
}

/**
 * @param {Change} fact
 * @param {Cluster} cluster
 * @param {AbortSignal} signal
 * @returns {Promise<string>} which members may lack a fact. A live member has it if it has had the same facts as
 *   this agent since it was written. Of the others that is not known.
 */
async function reachOf(fact, cluster, signal) {
	/** @type {import("./gossip.js").Lag} */
	const { members, absent = [] } = await get("/v1/hearsay/lag", signal);
	const age = (now() - Date.parse(fact.time)) / 1000;
	const unsure = [
		...members.filter((m) => m.id !== fact.writer && (m.in_step_seconds ?? Infinity) > age).map((m) => m.name),
		...absent.filter((m) => m.id !== fact.writer).map((m) => `${m.name} (${stateOf(m)})`),
	];
	if (unsure.length > 0) {
		return `Members that may not have this value: ${some(unsure, namesMax)}.`;
	}
	return `This value has reached all members${cluster.hides("node") ? " that your token may read" : ""}.`;
}

/** @param {string} folder */
const folderLink = (folder) => `#/facts/${folder.split("/").map(encodeURIComponent).join("/")}`;

/** @param {string} key */
const keyLink = (key) => (key.endsWith("/") ? `#/facts/${encodeURIComponent(key)}` : folderLink(key));

/** @param {string} folder */
function crumbs(folder) {
	const parts = folder.split("/").slice(0, -1);
	return [h("a", { href: "#/facts" }, "all"), ...parts.flatMap((part, i) => [" / ", h("a", { href: folderLink(`${parts.slice(0, i + 1).join("/")}/`) }, part || "(empty)")])];
}
