// The badge of a namespace, and the places that show it.

import { html, nothing } from './lit/lit-html.js'
import { about, namespaceName } from './about.js'
import { t } from './i18n.js'
import { icon } from './icons.js'
import { plain } from './plain.js'

const colours = 10 // the classes hue0 to hue9 in console.css

/** The namespace that the page is about, or * if it mixes several. */
let home = '*'

/** @param {string} id */
export function setPageNamespace(id) {
  home = id
}

/**
 * Returns the class with the colour of a namespace. It follows from the ID, so all users see the same one.
 * With this factor, the usual IDs public, prod, production, test, dev, staging and uat get different colours.
 * @param {string} id
 */
export function colourOf(id) {
  if (id.includes('*')) return ''
  const hash = [...id].reduce((sum, c) => (sum * 213 + c.charCodeAt(0)) % 65521, 0)
  return `hue${hash % colours}`
}

/**
 * Draws the display name of a namespace in its colour.
 * @param {string} id
 * @param {string} [shown] its name, if the caller knows a newer one
 */
export function namespaceBadge(id, shown = namespaceName(id)) {
  const title = id === '*' || id === shown ? shown : `${shown} · ${plain(id)}`
  return html`<span class="namespace ${colourOf(id)}" title=${title}>${icon('namespaces')}<bdi>${shown}</bdi></span>`
}

/**
 * Reports whether an entry of a list needs its badge. It needs none if the whole list is about its namespace, or if
 * the user sees no other.
 * @param {string} id
 * @param {string} [listed] the namespace of the list, or *
 */
export function needsBadge(id, listed = home) {
  return id !== listed && (about.namespaces.length > 1 || id !== (about.namespaces[0]?.id ?? 'public'))
}

/**
 * Draws where a dialog makes its change.
 * @param {{ namespace?: string, group?: string }} where without a namespace, it stands for all
 */
export function placeOf({ namespace, group }) {
  return html`${t('namespace')} ${namespaceBadge(namespace || '*')}${group ? html` · ${t('group')} <bdi>${plain(group)}</bdi>` : nothing}`
}
