// Controls that several pages share.

import { ask, Refused } from "./agent.js";
import { fill, h } from "./dom.js";
import { parameter, setParameter } from "./view.js";

/**
 * @param {string} status
 * @returns {string} its name for people. A member with failing checks is alive, too.
 */
export function wordOf(status) {
	return status === "alive" ? "healthy" : status.replace("-", " ");
}

/**
 * @param {string} status a class that has a colour
 * @returns {HTMLElement} a mark and a word in the colour of a status
 */
export function badge(status) {
	return h("span", { class: `badge ${status}` }, h("span", { class: "mark" }), h("span", { class: "word" }, wordOf(status)));
}

/**
 * @param {{ service?: string, node?: string, key?: string }} about
 * @returns {HTMLElement} a link to the entries of the timeline that concern something
 */
export function eventsLink(about) {
	return h("a", { class: "events", href: `#/events?${new URLSearchParams(about)}` }, "Show its events");
}

/**
 * @param {[string, import("./dom.js").Child][]} rows terms and values; those without a value are left out
 * @returns {HTMLElement[]} the children of a dl
 */
export function terms(rows) {
	return rows.filter(([, value]) => value).flatMap(([term, value]) => [h("dt", {}, term), h("dd", {}, value)]);
}

/**
 * @param {string} label
 * @param {string} placeholder
 * @param {() => void} changed
 * @returns {HTMLInputElement} a search field whose text is part of the address
 */
export function searchField(label, placeholder, changed) {
	const field = h("input", { type: "search", "aria-label": label, placeholder, value: parameter("search") });
	field.addEventListener("input", () => {
		setParameter("search", field.value);
		changed();
	});
	return field;
}

/**
 * Finder is a search field beside a button for each status. Both are part of the address.
 *
 * @template Item
 */
export class Finder {
	#search;
	#buttons;
	#status;

	/**
	 * @param {string} label of the search field
	 * @param {string} placeholder
	 * @param {string[]} statuses
	 * @param {() => void} changed
	 */
	constructor(label, placeholder, statuses, changed) {
		const chosen = parameter("status");
		this.#status = statuses.includes(chosen) ? chosen : "all";
		this.#search = searchField(label, placeholder, changed);
		this.#buttons = ["all", ...statuses].map((status) => h("button", {
			type: "button", class: `chip ${status}`, name: status,
			onclick: () => {
				this.#status = status;
				setParameter("status", status === "all" ? "" : status);
				changed();
			},
		}));
		this.element = h("div", { class: "finder" }, this.#search, h("div", { role: "group", "aria-label": "Filter by status" }, ...this.#buttons));
	}

	/**
	 * Returns the items that have all words of the search and the chosen status, and shows the counts.
	 *
	 * @param {Item[]} items
	 * @param {(item: Item) => (string | undefined)[]} texts in which to search
	 * @param {(item: Item, status: string) => boolean} has
	 * @returns {Item[]}
	 */
	select(items, texts, has) {
		const words = this.#search.value.toLowerCase().split(/\s+/).filter(Boolean);
		const found = words.length === 0 ? items : items.filter((item) => {
			const text = texts(item).join("\n").toLowerCase();
			return words.every((word) => text.includes(word));
		});
		const among = (/** @type {string} */ status) => (status === "all" ? found : found.filter((item) => has(item, status)));
		for (const button of this.#buttons) {
			const count = among(button.name).length;
			button.hidden = count === 0 && button.name !== this.#status && button.name !== "all";
			button.setAttribute("aria-pressed", String(button.name === this.#status));
			fill(button, [button.name !== "all" && h("span", { class: "mark" }), `${wordOf(button.name)} ${count.toLocaleString("en")}`]);
		}
		return [...among(this.#status)];
	}
}

/**
 * @param {number} found
 * @param {number} shown the most that a list shows
 * @param {string} none
 * @returns {string} what to say below a list
 */
export function remainder(found, shown, none) {
	return found > shown ? `${(found - shown).toLocaleString("en")} more are not shown. Search to narrow the list.` : found === 0 ? none : "";
}

/**
 * Asks before a change, and makes it. If the agent refuses, the dialog stays and says why. If the reader closes the dialog
 * before the agent has answered, the signal is aborted. That cannot take back a request that was sent, so a warning follows.
 *
 * @param {object} question
 * @param {string} question.title
 * @param {string} question.text what will happen
 * @param {string} question.verb on the button
 * @param {HTMLElement[]} [question.fields]
 * @param {boolean} [question.danger]
 * @param {(signal: AbortSignal) => Promise<unknown>} change
 * @returns {Promise<boolean>} whether it was made
 */
export function confirmed({ title, text, verb, fields = [], danger }, change) {
	const problem = h("p", { role: "alert", class: "problem" });
	const go = h("button", { name: "confirm", class: danger && "danger" }, verb);
	const cancel = h("button", { type: "button", class: "plain", name: "cancel", autofocus: fields.length === 0, onclick: () => dialog.close() }, "Cancel");
	const form = h("form", { method: "dialog" }, h("h2", { id: "confirm-title" }, title), ...fields, h("p", { class: "quiet" }, text), problem, h("div", { class: "actions" }, cancel, go));
	const dialog = h("dialog", { id: "confirm", "aria-labelledby": "confirm-title" }, form);
	const closed = new AbortController();
	form.addEventListener("submit", async (e) => {
		e.preventDefault();
		go.disabled = true;
		problem.textContent = "";
		try {
			await change(closed.signal);
			dialog.close("done");
		} catch (error) {
			problem.textContent = error instanceof Refused ? error.message : "The agent is not responding. The change may or may not have been made.";
			go.disabled = false;
		}
	});
	document.body.append(dialog);
	dialog.showModal();
	const leave = () => dialog.close(); // it belongs to the page that has opened it
	addEventListener("hashchange", leave);
	return new Promise((resolve) => dialog.addEventListener("close", () => {
		removeEventListener("hashchange", leave);
		dialog.remove();
		closed.abort();
		const isDone = dialog.returnValue === "done";
		if (go.disabled && !isDone) {
			warn("The change may still be made", `The agent had not answered "${title}" when you left the dialog. A request cannot be taken back once it is sent, so check the result when the agent responds.`);
		}
		resolve(isDone);
	}));
}

/**
 * Shows a warning until the reader closes it.
 *
 * @param {string} title
 * @param {string} text
 */
function warn(title, text) {
	/** @type {HTMLDialogElement} */
	const dialog = h("dialog", { id: "warning", role: "alertdialog", "aria-labelledby": "warning-title", onclose: () => dialog.remove() },
		h("form", { method: "dialog" }, h("h2", { id: "warning-title" }, title), h("p", {}, text), h("div", { class: "actions" }, h("button", {}, "Close"))));
	document.body.append(dialog);
	dialog.showModal();
}

/**
 * Maintenance is the button that turns maintenance mode on and off. Only a node's own agent can do that.
 */
export class Maintenance {
	#on = false;
	#button = h("button", { type: "button", class: "plain", name: "maintenance", hidden: true });
	#hint = h("small", { class: "quiet", hidden: true }, "To change maintenance mode, use the dashboard of the node's own agent.");
	element = h("span", { class: "aside" }, this.#button, this.#hint);

	/**
	 * @param {string} what the name of the node or instance
	 * @param {string} path of the request
	 * @param {() => void} changed
	 */
	constructor(what, path, changed) {
		this.#button.addEventListener("click", async () => {
			const enable = !this.#on;
			const reason = h("input", { name: "reason" });
			const question = enable
				? { title: `Put ${what} into maintenance?`, text: "Clients will no longer find it by DNS or among passing instances.", verb: "Start maintenance", fields: [h("label", {}, "Reason", reason)], danger: true }
				: { title: `End the maintenance of ${what}?`, text: "Clients will find it again if its checks pass.", verb: "End maintenance" };
			if (await confirmed(question, (signal) => ask(`${path}?enable=${enable}&reason=${encodeURIComponent(reason.value)}`, signal, { method: "PUT" }))) {
				changed();
			}
		});
	}

	/**
	 * @param {boolean} own whether the node is this agent
	 * @param {boolean} on
	 */
	show(own, on) {
		this.#on = on;
		this.#button.hidden = !own;
		this.#hint.hidden = own;
		this.#button.textContent = on ? "End maintenance" : "Start maintenance";
	}
}
