// Links to a period of the history.

import { html, nothing } from '../lit/lit-html.js'
import { t } from '../i18n.js'
import { may } from '../rights.js'
import { link } from '../route.js'

// A cause precedes its problem, so the period reaches further back than ahead.
const before = 10 * 60e3 // ms
const after = 60e3
// A longer period would bury the beginning of the problem under later rows.
const longest = 3600e3

/**
 * Returns the link to the history between two times, which are widened to whole seconds.
 * @param {string} namespace
 * @param {number} since
 * @param {number} [until] without it, the period ends now
 * @returns {string}
 */
export function periodLink(namespace, since, until) {
  return link('history', [], { namespace, since: Math.floor(since / 1e3) * 1e3, until: until && Math.ceil(until / 1e3) * 1e3 })
}

/**
 * Draws the link to the history of a problem, if the user may read it.
 * @param {number} time
 * @param {string} [namespace]
 * @param {number} [end] is missing while the problem is open
 */
export function historyAround(time, namespace = '*', end) {
  if (!may('r', 'naming', namespace)) return nothing
  const until = (end ?? Date.now()) > time + longest ? time + longest : end && end + after
  return html`<a class="button" href=${periodLink(namespace, time - before, until)}>${t('history.around')}</a>`
}
