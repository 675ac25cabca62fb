// Numbers and times for people.

/**
 * @param {number} seconds
 * @returns {string} such as "12 s" or "3 min"
 */
export function duration(seconds) {
	if (seconds < 0.001) {
		return `${Math.round(seconds * 1e6)} µs`;
	}
	if (seconds < 1) {
		return `${Number((seconds * 1000).toPrecision(3))} ms`;
	}
	for (const [unit, size] of /** @type {[string, number][]} */ ([["d", 86400], ["h", 3600], ["min", 60]])) {
		if (seconds >= size) {
			return `${Math.floor(seconds / size)} ${unit}`;
		}
	}
	return `${Math.floor(seconds)} s`;
}

/** Returns the time of the agent in milliseconds. The browser's clock may differ from it. */
export let now = () => Date.now();

/**
 * @param {string} time of the agent
 * @param {boolean} runs whether it goes on from there; it stands still while the agent does not respond
 */
export function setTime(time, runs) {
	const at = Date.parse(time), ahead = at - Date.now();
	now = () => (runs ? Date.now() + ahead : at);
}

/**
 * @param {string} time
 * @returns {string} how long ago that was
 */
export function since(time) {
	return duration(Math.max(1, (now() - Date.parse(time)) / 1000));
}

/**
 * Formats every point in time that a page shows. The format does not depend on the browser's language.
 *
 * @param {string | number} time in RFC 3339, or in milliseconds since 1970
 * @returns {string} such as "2027-01-09 14:03:05", in the browser's time zone
 */
export function clock(time) {
	const t = new Date(time);
	const padded = (/** @type {number[]} */ numbers) => numbers.map((n) => String(n).padStart(2, "0"));
	return `${padded([t.getFullYear(), t.getMonth() + 1, t.getDate()]).join("-")} ${padded([t.getHours(), t.getMinutes(), t.getSeconds()]).join(":")}`;
}

/**
 * @param {string} text by the agent
 * @returns {string} the text, with its RFC 3339 times in the format of the pages
 */
export function withClocks(text) {
	return text.replace(/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)/g, (time) => clock(time));
}

/**
 * @param {number} n
 * @returns {string} such as "1.2 MB"
 */
export function bytes(n) {
	let unit = 0;
	while (n >= 1000 && unit < 4) {
		n /= 1000;
		unit++;
	}
	return `${unit === 0 || n >= 100 ? Math.round(n) : n.toFixed(1)} ${["B", "kB", "MB", "GB", "TB"][unit]}`;
}

/**
 * @param {number} n
 * @param {string} thing
 * @returns {string} such as "1 member" or "2,000 members"
 */
export function counted(n, thing) {
	return `${n.toLocaleString("en")} ${thing}${n === 1 ? "" : "s"}`;
}

/**
 * @param {string} text
 * @param {number} most characters
 * @returns {string} its first line, with an ellipsis if anything is left out
 */
export function brief(text, most) {
	const whole = text.trim(), start = [...whole.split("\n")[0]].slice(0, most).join("");
	return start === whole ? whole : `${start.trimEnd()} …`;
}

/**
 * @param {string[]} names
 * @param {number} most
 * @returns {string} such as "a, b and 3 more"
 */
export function some(names, most) {
	return names.slice(0, most).join(", ") + (names.length > most ? ` and ${names.length - most} more` : "");
}
