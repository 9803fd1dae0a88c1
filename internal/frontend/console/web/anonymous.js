// The clients without a login: a section of Access control, and a line on the overview.

/** @import { Notice } from './notices.js' */
import { html, nothing } from './lit/lit-html.js'
import { t } from './i18n.js'
import { notices } from './notices.js'
import { link } from './route.js'
import { self } from './session.js'
import { mark, plain } from './ui.js'

/** @typedef {{ state: string, last?: number }} Use */
/** @typedef {{ enabled: boolean, grants: object[], namespaces: { namespace: string, open: boolean, use: Use }[], notices?: Notice[] }} Anonymous */

/** Says that SDKs need no login, if that is so. */
export function openNote() {
  if (!self?.anonymous) return nothing
  return html`<p class="muted" role="note">${t('anonymous.note')} ${self.admin ? html`<a href=${link('access')}>${t('anonymous.see')}</a>` : nothing}</p>`
}

/**
 * Lists the namespaces that are open or in use without a login.
 * @param {Anonymous} list
 * @param {(use: Use) => unknown} describe draws the clients of a namespace
 */
export function anonymousSection(list, describe) {
  if (!list.enabled && !list.grants.length) return nothing
  const rows = list.namespaces.map((n) => html`<tr><td>${n.namespace === '*' ? t('anonymous.all') : plain(n.namespace)}</td>
    <td>${n.open ? mark('warn', t('anonymous.open')) : mark('off', t('anonymous.closed'))}</td><td>${describe(n.use)}</td></tr>`)
  const table = html`<table class="plain"><thead><tr><th>${t('namespace')}</th><th>${t('anonymous.access')}</th><th>${t('key.use')}</th></tr></thead><tbody>${rows}</tbody></table>`
  const state = !list.grants.length ? 'anonymous.none' : list.enabled ? 'anonymous.close' : 'anonymous.ignored'
  return html`<section id="anonymous"><div class="head"><h2>${t('anonymous')}</h2></div>
    ${rows.length ? table : nothing}${notices([{ text: t(state) }, ...list.notices ?? []].map((n) => ({ ...n, warning: false })))}</section>`
}
