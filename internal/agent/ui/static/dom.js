// Elements. Texts of others become text, never markup: there is no other way to make one here.

/** @typedef {Node | string | number | null | undefined | false} Child */

/**
 * Makes an element. A property that begins with "on" is a listener, all others are attributes;
 * false and undefined leave one out.
 *
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Record<string, unknown>} [props]
 * @param {...Child} children
 * @returns {HTMLElementTagNameMap[Tag]}
 */
export function h(tag, props = {}, ...children) {
	const element = document.createElement(tag);
	for (const [name, value] of Object.entries(props)) {
		if (name.startsWith("on")) {
			element.addEventListener(name.slice(2), /** @type {EventListener} */ (value));
		} else if (value !== undefined && value !== false) {
			element.setAttribute(name, value === true ? "" : String(value));
		}
	}
	element.append(...children.filter(shown).map((c) => (c instanceof Node ? c : String(c))));
	return element;
}

/**
 * @param {Child} child
 * @returns {child is Node | string | number}
 */
function shown(child) {
	return child !== null && child !== undefined && child !== false;
}

/** @type {WeakMap<Element, Map<string, HTMLElement>>} */
const kept = new WeakMap();

/**
 * Shows items as the children of an element. The child of a key stays the same element, so that
 * a reader keeps focus, selection and place while others come and go.
 *
 * @template Item
 * @param {Element} parent
 * @param {Item[]} items
 * @param {(item: Item) => string} key
 * @param {(item: Item) => Child[]} content of the child
 * @param {(item: Item) => HTMLElement} make an empty child
 */
export function list(parent, items, key, content, make) {
	const before = kept.get(parent) ?? new Map();
	/** @type {Map<string, HTMLElement>} */
	const now = new Map();
	for (const item of items) {
		const k = key(item);
		const child = before.get(k) ?? make(item);
		now.set(k, child);
		fill(child, content(item));
	}
	for (const [k, child] of before) {
		if (!now.has(k)) {
			child.remove();
		}
	}
	let at = parent.firstChild;
	for (const child of now.values()) {
		if (child === at) {
			at = at.nextSibling;
		} else {
			parent.insertBefore(child, at);
		}
	}
	kept.set(parent, now);
}

/**
 * Gives an element other content. What looks the same stays the same node: a link that a reader
 * has focused keeps the focus while the words in it change.
 *
 * @param {Element} element
 * @param {Child[]} children
 */
export function fill(element, children) {
	const next = children.filter(shown).map((c) => (c instanceof Node ? c : document.createTextNode(String(c))));
	next.forEach((node, i) => {
		const old = element.childNodes[i];
		if (!old) {
			element.append(node);
		} else if (old !== node && !becomes(old, node)) {
			old.replaceWith(node);
		}
	});
	while (element.childNodes.length > next.length) {
		element.lastChild?.remove();
	}
}

/**
 * Makes a node look like another one.
 *
 * @param {Node} old
 * @param {Node} next
 * @returns {boolean} whether it can
 */
function becomes(old, next) {
	if (old.nodeName !== next.nodeName || kept.has(/** @type {Element} */ (old))) {
		return false;
	}
	if (!(old instanceof Element) || !(next instanceof Element)) {
		if (old.nodeValue !== next.nodeValue) {
			old.nodeValue = next.nodeValue;
		}
		return true;
	}
	for (const { name } of [...old.attributes]) {
		if (!next.hasAttribute(name)) {
			old.removeAttribute(name);
		}
	}
	for (const { name, value } of next.attributes) {
		if (old.getAttribute(name) !== value) {
			old.setAttribute(name, value);
		}
	}
	fill(old, [...next.childNodes]);
	return true;
}

/**
 * Makes a table with a head.
 *
 * @param {string[]} columns a name that ends in # is over numbers
 * @param {string} caption for those who do not see it
 * @returns {{ table: HTMLElement, body: HTMLElement }}
 */
export function table(columns, caption) {
	const body = h("tbody");
	const heads = columns.map((c) => h("th", { scope: "col", class: c.endsWith("#") && "number" }, c.replace("#", "")));
	return { table: h("div", { class: "wide" }, h("table", {}, h("caption", { class: "unseen" }, caption), h("thead", {}, h("tr", {}, ...heads)), body)), body };
}
