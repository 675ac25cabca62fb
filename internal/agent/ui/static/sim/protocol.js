// The settings of a run, and the names and rules that the engine and the theory share.

/** The protocols, in the order in which package epidemic lists them. */
export const protocols = /** @type {const} */ ([
	"push", "pull", "push-pull", "infect-and-die", "feedback-counter", "feedback-coin", "blind-counter", "blind-coin", "median-counter", "digest",
]);

/** @typedef {typeof protocols[number]} Protocol */

/**
 * @typedef {object} Settings
 * @property {number} nodes dead ones included
 * @property {number} fanout others that a node tells or asks in a round
 * @property {Protocol} protocol
 * @property {number} loss share of the messages with the rumor that are lost
 * @property {number} dead share of the nodes that are down, while others do not know it
 * @property {number} seed random seed
 */

/** Where package epidemic ends a run that does not end by itself. */
export const roundsMax = 65536;

/** In protocols whose nodes stop by themselves: after this number of contacts, or after each contact with a chance of one in this number. */
export const stopAfter = 4;

/** @param {Settings} settings */
export const deadCount = ({ dead, nodes }) => Math.round(dead * nodes);

/** @param {Protocol} protocol @returns {boolean} whether contacts make a node stop */
export const mongers = (protocol) => protocol.startsWith("feedback") || protocol.startsWith("blind");

/** @param {Protocol} protocol @returns {boolean} whether nodes stop by themselves, so that some may never hear of it */
export const stops = (protocol) => mongers(protocol) || protocol === "infect-and-die" || protocol === "median-counter";

/** The logarithms of the factorials that were needed so far. */
const factorials = [0];

/** @param {number} n @param {number} k from 0 to n @returns {number} the logarithm of n over k */
export function logChoose(n, k) {
	while (factorials.length <= n) {
		factorials.push(factorials[factorials.length - 1] + Math.log(factorials.length));
	}
	return factorials[n] - factorials[k] - factorials[n - k];
}

/** @param {number} n @param {number} k @param {number} p @returns {number} the chance of k successes in n tries */
export function binomial(n, k, p) {
	if (p <= 0 || p >= 1) {
		return k === (p >= 1 ? n : 0) ? 1 : 0;
	}
	return Math.exp(logChoose(n, k) + k * Math.log(p) + (n - k) * Math.log1p(-p));
}
