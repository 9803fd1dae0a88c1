// The clients without a login: a section of Access control, and a line on the overview.

/** @import { Notice } from './notices.js' */
/** @import { Grant } from './types.js' */
import { html, nothing } from './lit/lit-html.js'
import { send } from './api.js'
import { rollcall } from './commands.js'
import { askToConfirm } from './confirm.js'
import { describeGrant } from './grants.js'
import { t } from './i18n.js'
import { namespaceBadge } from './namespace.js'
import { consequences, notices } from './notices.js'
import { matches, parseResource } from './rights.js'
import { link } from './route.js'
import { self } from './session.js'
import { foldedList, mark, plain, say } from './ui.js'

/** @typedef {{ state: string, last?: number, total?: number, moreClients?: boolean, clients?: { address: string, application?: string }[] }} Use */
/** @typedef {{ namespace: string, open: boolean, use: Use }} Row */
/** @typedef {{ enabled: boolean, grants: Grant[], namespaces: Row[], notices?: Notice[] }} Anonymous */
/** @typedef {{ plan: string, removed: Grant[], breaks: Row[], notices?: Notice[], objections?: import('./objections.js').Objection[] }} Closing */

const few = 5 // clients that are named without a click

/** Says that SDKs need no login, if that is so. */
export function openNote() {
  if (!self?.anonymous) return nothing
  return html`<p class="muted" role="note">${t('anonymous.note')} ${self.admin ? html`<a href=${link('access')}>${t('anonymous.see')}</a>` : nothing}</p>`
}

/**
 * Lists the namespaces, with what is open in each and who uses it without a login.
 * @param {Anonymous} list
 * @param {(use: Use, isRefused: boolean) => unknown} describe draws the clients of a namespace, or counts them if they are many
 * @param {() => void} changed
 */
export function anonymousSection(list, describe, changed) {
  if (!list.enabled && !list.grants.length) return nothing
  /** @param {Row} n */
  const access = (n) => !n.open ? mark('off', t('anonymous.closed')) : html`<details><summary>${mark('warn', t('anonymous.open'))}</summary>
    ${list.grants.filter((g) => matches(parseResource(g.resource).namespace, n.namespace)).map(describeGrant)}</details>`
  const rows = list.namespaces.map((n) => html`<tr><td>${n.namespace === '*' ? t('anonymous.all') : namespaceBadge(n.namespace)}</td><td>${access(n)}</td>
    <td>${n.open || n.use.total ? describe(n.use, !n.open) : nothing}${(n.use.total ?? 0) > few ? addresses(n.use) : nothing}</td>
    <td class="number">${n.open && n.namespace !== '*' ? html`<button class="danger" @click=${() => close(n.namespace, changed)}>${t('anonymous.require')}</button>` : nothing}</td></tr>`)
  const table = html`<table class="plain"><thead><tr><th>${t('namespace')}</th><th>${t('anonymous.access')}</th><th>${t('key.use')}</th><td></td></tr></thead><tbody>${rows}</tbody></table>`
  const state = !list.grants.length ? 'anonymous.none' : list.enabled ? 'anonymous.close' : 'anonymous.ignored'
  return html`<section id="anonymous"><div class="head"><h2>${t('anonymous')}</h2>
      ${list.grants.length ? html`<button class="danger" @click=${() => close('', changed)}>${t('anonymous.require.all')}</button>` : nothing}</div>
    ${rows.length ? table : nothing}${notices([{ text: t(state) }, ...list.notices ?? []].map((n) => ({ ...n, warning: false })))}</section>`
}

/** @param {Use} use */
function addresses(use) {
  const names = new Set(use.clients?.map((c) => c.application ? `${plain(c.application)} (${c.address})` : c.address))
  return html`${foldedList([...names].map((name) => html`<li>${name}</li>`), few)}${use.moreClients ? html`<p class="muted">${t('anonymous.more')}</p>` : nothing}`
}

/**
 * Opens the dialog that closes a namespace.
 * @param {string} namespace empty for all
 * @param {() => void} changed
 */
function close(namespace, changed) {
  const which = { namespace, all: !namespace }
  askToConfirm({
    title: t(namespace ? 'anonymous.require' : 'anonymous.require.all'),
    place: namespace ? namespaceBadge(namespace) : undefined,
    action: t('anonymous.require'),
    danger: true,
    preview: () => /** @type {Promise<Closing>} */ (send('POST', 'anonymous/close', { ...which, dryRun: true })),
    body: (shown) => html`${shown.breaks.length ? nothing : html`<p>${t('anonymous.harmless')}</p>`}${consequences({ notices: [], ...shown })}`,
    command: (_, accept) => rollcall(['anonymous', 'close', ...namespace ? [namespace] : []], { all: !namespace, accept }),
    async run(_form, ifPlan, _shown, accept) {
      await send('POST', 'anonymous/close', { ...which, ifPlan }, { accept })
      say(t('saved'))
      changed()
    },
  })
}
