// The members of the cluster that are missing from the answers on the current page.

/** @import { Unanswered } from './types.js' */

/** @type {Map<string, Unanswered[]>} */
const incomplete = new Map()

/**
 * Records the members that are missing from the latest answer of a call.
 * @param {string} path
 * @param {Unanswered[] | undefined} members
 */
export function noteUnanswered(path, members) {
  if (members) incomplete.set(path, members)
  else incomplete.delete(path)
}

export function forgetUnanswered() {
  incomplete.clear()
}

/** Returns the members that are missing from the answers on this page. */
export function unanswered() {
  return [...new Set([...incomplete.values()].flat().map((m) => m.server || m.id))]
}
