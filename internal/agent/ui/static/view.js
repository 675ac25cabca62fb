// What the browser's history keeps of a page. Its filters are in the address, so that Back, a reload and a copied
// address show the same list. Its position is kept for each entry of the history.

/** @returns {[string, URLSearchParams]} the path and the parameters in the fragment of the address */
function split() {
	const [path, ...query] = location.hash.split("?");
	return [path || "#/", new URLSearchParams(query.join("?"))];
}

/** @returns {string[]} the page and what follows it in the address, still escaped */
export function pathParts() {
	return split()[0].split("/").slice(1);
}

/**
 * @param {string} name
 * @returns {string} empty if the address has no such parameter
 */
export function parameter(name) {
	return split()[1].get(name) ?? "";
}

/**
 * Changes a parameter without adding an entry to the history.
 *
 * @param {string} name
 * @param {string} value empty removes it
 */
export function setParameter(name, value) {
	const [path, query] = split();
	if (value) {
		query.set(name, value);
	} else {
		query.delete(name);
	}
	history.replaceState(history.state, "", query.size > 0 ? `${path}?${query}` : path);
}

/**
 * Scrolls to where the reader left the present entry of the history, and notes the position when the reader leaves it again.
 *
 * @param {AbortSignal} signal aborted just before the page is replaced
 */
export function keepPosition(signal) {
	history.scrollRestoration = "manual"; // the browser would try before the page has its data
	if (!history.state) {
		history.replaceState(`hearsay-position-${Date.now()}-${Math.random()}`, "");
	}
	const key = history.state;
	const top = Number(sessionStorage.getItem(key));
	const restored = new AbortController();
	const until = AbortSignal.any([signal, restored.signal]);
	const growth = new ResizeObserver(() => {
		scrollTo(0, top);
		if (Math.abs(scrollY - top) < 1) {
			restored.abort();
		}
	});
	growth.observe(document.body);
	until.addEventListener("abort", () => growth.disconnect());
	for (const input of ["wheel", "keydown", "pointerdown"]) { // the list may have become shorter
		addEventListener(input, () => restored.abort(), { signal: until, passive: true });
	}
	const note = () => sessionStorage.setItem(key, String(restored.signal.aborted ? scrollY : top));
	signal.addEventListener("abort", note);
	addEventListener("pagehide", note, { signal });
}
