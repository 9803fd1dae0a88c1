// Unpublished edits. They outlast a change of page and a reload, but not the browser's tab or a
// logout, because contents may hold secrets.

/** @import { Attributes } from '../types.js' */
import { self } from '../session.js'

/**
 * @typedef {object} Draft
 * @property {string} text
 * @property {{ version: number, content: string }} base what the edit began with; version 0 if nothing
 * @property {Partial<Attributes & { dataId: string, group: string }>} fields those that the user has changed
 * @property {string} message
 */

/** @type {Map<string, Draft>} Drafts for which the session storage has no room. */
const unstored = new Map()

/** @param {string} id */
const keyOf = (id) => `rollcall-draft ${self.user} ${id}`

/** @param {Event} event */
function warn(event) {
  event.preventDefault()
}

/**
 * @param {string} id
 * @returns {Draft | undefined}
 */
export function readDraft(id) {
  try {
    return unstored.get(id) ?? JSON.parse(sessionStorage.getItem(keyOf(id)) ?? '')
  } catch {
    return undefined
  }
}

/**
 * Stores a draft, or removes it.
 * @param {string} id
 * @param {Draft} [draft]
 */
export function keepDraft(id, draft) {
  unstored.delete(id)
  try {
    sessionStorage.removeItem(keyOf(id))
    if (draft) sessionStorage.setItem(keyOf(id), JSON.stringify(draft))
  } catch {
    if (draft) unstored.set(id, draft)
  }
  if (unstored.size) addEventListener('beforeunload', warn)
  else removeEventListener('beforeunload', warn)
}

/** Removes all drafts of this tab. */
export function forgetDrafts() {
  unstored.clear()
  removeEventListener('beforeunload', warn)
  sessionStorage.clear()
}
