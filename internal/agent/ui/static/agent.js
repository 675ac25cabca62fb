// Requests to the agent that serves this page.

import { askToken, offerToken, token, tokens } from "./token.js";

/** The error of a request that the agent refused. */
export class Refused extends Error {
	/**
	 * @param {number} status
	 * @param {string} message
	 */
	constructor(status, message) {
		super(message);
		this.status = status;
	}
}

/** A bare path would inherit a password from the address of the page, and fetch refuses such a URL. */
const site = location.origin;

/** The stream without which no page works. */
const livePath = "/v1/hearsay/live";

/**
 * @param {string} path
 * @param {AbortSignal} [signal]
 * @param {RequestInit} [request] its method and body
 * @param {(why: string) => void} [denied] is called before the reader is asked for a token
 * @returns {Promise<Response>}
 */
export async function ask(path, signal, request, denied) {
	for (;;) {
		const sent = token();
		// Authorization is left to the browser, which may have a password for a proxy.
		const headers = { "X-Hearsay-Dashboard": "1", "X-Consul-Token": sent };
		const answer = await fetch(site + path, { ...request, signal, headers });
		if (sent || answer.status === 403) {
			/** @type {HTMLElement} */ (document.getElementById("change-token")).hidden = false;
		}
		if (answer.ok) {
			return answer;
		}
		const { error, reason = answer.headers.get("X-Hearsay-Reason") } = problemIn(await answer.text());
		if (reason === "token_required" || (reason === "permission_denied" && path === livePath)) {
			const why = !sent ? "" : reason === "token_required" ? "This agent does not know that token. It may be mistyped, revoked or expired." : error;
			if (sent !== token()) { // another one has been entered meanwhile
				continue;
			}
			denied?.(why || error);
			if (await (request ? askToken : offerToken)(why)) {
				continue;
			}
			if (why) {
				throw new Refused(answer.status, why);
			}
		}
		throw new Refused(answer.status, error);
	}
}

/**
 * @param {string} text
 * @returns {{ error: string, reason?: string | null }} the error in an answer, which is JSON or plain text
 */
function problemIn(text) {
	try {
		return { error: text, ...JSON.parse(text) };
	} catch {
		return { error: text.trim() };
	}
}

/**
 * @param {string} path
 * @param {AbortSignal} signal
 * @returns {Promise<any>} the JSON of the answer
 */
export async function get(path, signal) {
	return (await ask(path, signal)).json();
}

/**
 * @param {string} path
 * @param {object} body
 * @returns {Promise<any>} the JSON of the answer
 */
export async function send(path, body) {
	return (await ask(path, undefined, { method: "POST", body: JSON.stringify(body) })).json();
}

/** Returns when the page can be seen. A browser opens six connections to a host, for all tabs together,
 * so that one in the background may not hold any.
 * @param {AbortSignal} signal */
async function seen(signal) {
	while (document.hidden && !signal.aborted) {
		await new Promise((resolve) => document.addEventListener("visibilitychange", resolve, { once: true }));
	}
}

/**
 * Follows a stream of server-sent events, and begins again when it ends. EventSource would do the same
 * but for the token.
 *
 * @param {string} path
 * @param {AbortSignal} signal
 * @param {{ event: (name: string, data: any) => void, open?: () => void, lost?: (refusal: string) => void }} on
 * @param {number} [patience] after how many milliseconds without an event the stream counts as lost
 */
export async function follow(path, signal, on, patience) {
	for (let pause = 200; !signal.aborted; pause = Math.min(2 * pause, 5000)) {
		await seen(signal);
		const turn = new AbortController(); // until the page is left or hidden, or the token changes
		tokens.addEventListener("change", () => turn.abort(), { signal: turn.signal });
		signal.addEventListener("abort", () => turn.abort(), { signal: turn.signal });
		document.addEventListener("visibilitychange", () => turn.abort(), { signal: turn.signal });
		let timer = 0;
		let refusal = "";
		let hasEnded = false;
		const expect = () => {
			clearTimeout(timer);
			timer = patience ? setTimeout(() => turn.abort(new TypeError("the agent is silent")), patience) : 0;
		};
		try {
			expect();
			const answer = await ask(path, turn.signal, undefined, (why) => {
				clearTimeout(timer); // the agent has answered, and the reader may take a while
				on.lost?.(why);
			});
			pause = 100;
			on.open?.();
			let hasEvents = false;
			for await (const [name, data] of events(/** @type {ReadableStream<Uint8Array>} */ (answer.body))) {
				on.event(name, data);
				hasEvents = true;
				expect();
			}
			hasEnded = hasEvents;
		} catch (error) {
			if (signal.aborted) {
				return;
			}
			const silent = turn.signal.reason instanceof TypeError;
			if (turn.signal.aborted && !silent) {
				continue;
			}
			if (!silent && !(error instanceof Refused) && !(error instanceof TypeError)) { // TypeError: no connection
				throw error;
			}
			refusal = error instanceof Refused && error.status === 403 ? error.message : "";
		} finally {
			clearTimeout(timer);
			turn.abort();
		}
		if (!hasEnded) { // the agent ends a stream when the token's rights change, and the next request tells what they are
			on.lost?.(refusal);
		}
		await new Promise((resolve) => setTimeout(resolve, pause));
	}
}

/**
 * Reads what holds now from a stream that tells it first.
 *
 * @param {string} path
 * @param {AbortSignal} signal
 * @returns {Promise<any[]>}
 */
export async function current(path, signal) {
	const turn = new AbortController();
	const answer = await ask(path, AbortSignal.any([signal, turn.signal]));
	const all = [];
	for await (const [name, data] of events(/** @type {ReadableStream<Uint8Array>} */ (answer.body))) {
		if (name === "current") {
			break;
		}
		all.push(data);
	}
	turn.abort();
	return all;
}

/**
 * @param {ReadableStream<Uint8Array>} body
 * @returns {AsyncGenerator<[string, any]>} names and data
 */
async function* events(body) {
	const reader = body.getReader();
	const decoder = new TextDecoder();
	let text = "";
	for (;;) {
		const { done, value } = await reader.read();
		if (done) {
			return;
		}
		text += decoder.decode(value, { stream: true });
		const parts = text.split("\n\n");
		text = /** @type {string} */ (parts.pop());
		for (const part of parts) {
			const fields = new Map(part.split("\n").map((line) => {
				const colon = line.indexOf(": ");
				return [line.slice(0, colon), line.slice(colon + 2)];
			}));
			const data = fields.get("data");
			if (data !== undefined) {
				yield [fields.get("event") ?? "", JSON.parse(data)];
			}
		}
	}
}

/** The reasons for which the agent refuses reads that the page repeats. What they would renew is missing or old.
 * @type {Map<object, string>} */
export const refusals = new Map();

/**
 * Calls a function now, and again a while after it has ended.
 *
 * @param {number} every in milliseconds
 * @param {AbortSignal} signal
 * @param {() => Promise<void>} look
 */
export async function repeat(every, signal, look) {
	signal.addEventListener("abort", () => refusals.delete(look));
	while (!signal.aborted) {
		await seen(signal);
		try {
			await look();
			refusals.delete(look);
		} catch (error) {
			if (signal.aborted) {
				return;
			}
			if (error instanceof Refused) {
				refusals.set(look, error.message);
			} else if (!(error instanceof TypeError)) { // TypeError: no connection
				throw error;
			}
		}
		await new Promise((resolve) => setTimeout(resolve, every));
	}
}
