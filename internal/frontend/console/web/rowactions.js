// The buttons in a row of a list. A user without the permission sees them too, and is told what is missing.

import { html, nothing } from './lit/lit-html.js'
import { namespaceName } from './about.js'
import { t } from './i18n.js'
import { icon } from './icons.js'
import { plain, say } from './ui.js'

/**
 * Says which permission the user lacks.
 * @param {{ namespace: string, group: string }} where
 * @param {string} name of the service, application or configuration
 * @returns {string}
 */
export function lacksPermission({ namespace, group }, name) {
  return t('readonly.why', { name: plain(name), namespace: namespaceName(namespace), group: plain(group) })
}

/**
 * Draws a button. A refused one is not disabled, so that the keyboard and a finger can still ask for the reason.
 * @param {string} label
 * @param {string} subject tells the button from those of other rows, for screen readers
 * @param {() => unknown} act
 * @param {string} [refusal] why the user may not act
 */
export function rowAction(label, subject, act, refusal) {
  return html`<button class="row-action" aria-label="${label} ${subject}" aria-disabled=${refusal ? 'true' : nothing} title=${refusal || nothing}
    @click=${() => refusal ? say(refusal) : act()}>${label}</button>`
}

/** @param {string} refusal is empty if the user may act */
export function refusalNote(refusal) {
  return refusal ? html`<p class="muted refusal">${icon('lock')} ${refusal}</p>` : nothing
}
