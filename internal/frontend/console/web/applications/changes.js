// The latest changes, with one line for what a process has done in all its services.

/** @import { Change, Changes } from './types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { causeText, kind, state, subject, time } from '../event.js'
import { t } from '../i18n.js'
import { link } from '../route.js'
import { damageNote, endpoint, plain } from '../ui.js'
import { appLabel } from './common.js'

/**
 * @param {Changes} answer
 * @param {boolean} withApplication whether the lines name their applications
 */
export function changeList({ changes, damaged, truncated }, withApplication) {
  if (!changes.length) return html`${damageNote(damaged)}<p class="card muted">${t('app.changes.none')}</p>`
  return html`${damageNote(damaged)}<ul class="card lines changes">${changes.map((c) => html`
    <li title=${causeText(c.cause)}><span>${kind(c)} ${what(c, withApplication)}</span>${time(c.time)}</li>`)}
    ${truncated ? html`<li><a href=${link('history')}>${t('why.all')}</a></li>` : nothing}</ul>`
}

/**
 * @param {Change} c
 * @param {boolean} withApplication
 */
function what(c, withApplication) {
  const { instance, application, services = 0 } = c
  const user = c.cause.actor && (c.config || c.kind.startsWith('override')) ? html`<small>${t('cause.actor', { user: plain(c.cause.actor) })}</small>` : nothing
  if (!instance || !application) return html`${c.service || c.config ? subject(c) : state(c)} ${user}`
  return html`${withApplication ? appLabel({ ...c, application }) : nothing} <span class="address">${plain(endpoint(instance))}</span>
    ${services > 1 ? html`<small>${t('services.count', { n: services })}</small>` : nothing} ${user}`
}
