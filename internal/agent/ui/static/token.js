// The reader's token, and the dialog that asks for it.

const key = "hearsay-token";

/** What a header can carry. Word processors and chats put curly quotes and invisible characters around a token. */
const sendable = /^[ -~]+$/;

const dialog = /** @type {HTMLDialogElement} */ (document.getElementById("token"));
const input = /** @type {HTMLInputElement} */ (dialog.querySelector("input"));
const problem = /** @type {HTMLElement} */ (dialog.querySelector("[role=alert]"));

/** Dispatches "change" when the reader has entered a token. */
export const tokens = new EventTarget();

/** The open question. Several requests wait for one answer.
 * @type {Promise<boolean> | undefined} */
let asking;

/** Whether the reader has declined to give a token on this page. */
let declined = false;

/** @returns {string} empty if there is none */
export function token() {
	const kept = sessionStorage.getItem(key) ?? "";
	return sendable.test(kept) ? kept : "";
}

/** Forgets the token, and everything that the pages have read with it. */
export function signOut() {
	sessionStorage.removeItem(key);
	location.reload();
}

/**
 * Asks for a token. The earlier one stays unless the reader enters another.
 *
 * @param {string} why what is wrong with the last one
 * @returns {Promise<boolean>} whether one was entered
 */
export function askToken(why) {
	asking ??= new Promise((resolve) => {
		problem.textContent = why;
		dialog.returnValue = ""; // Escape leaves it as it is
		dialog.addEventListener("close", () => {
			const entered = dialog.returnValue === "enter";
			declined = dialog.returnValue === "";
			if (entered) {
				sessionStorage.setItem(key, input.value.trim());
				tokens.dispatchEvent(new Event("change"));
			}
			input.value = "";
			asking = undefined;
			resolve(entered);
		}, { once: true });
		dialog.showModal();
	});
	return asking;
}

/**
 * Is askToken for a read, which pages repeat by themselves. It does not ask again on a page where the reader has declined.
 *
 * @param {string} why
 */
export async function offerToken(why) {
	return !declined && askToken(why);
}

dialog.addEventListener("submit", (e) => {
	if (!sendable.test(input.value.trim())) {
		e.preventDefault();
		problem.textContent = "A token has only ASCII characters. Paste it again without quotation marks.";
		input.select();
	}
});
dialog.querySelector("[name=cancel]")?.addEventListener("click", () => dialog.close(""));
addEventListener("hashchange", () => {
	declined = false;
	dialog.close("left");
});
