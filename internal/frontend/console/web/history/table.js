// Draws the rows of the history as a timeline.

/** @import { ProblemConfig, Update } from '../types.js' */
/** @import { Entry, Group, ProblemRow, Row } from './types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { repeat } from '../lit/directives/repeat.js'
import { appLink } from '../applications/common.js'
import { idOf } from '../configs/common.js'
import { askToUndo } from '../configs/undo.js'
import { noteOf } from '../configs/notes.js'
import { cause, causeText, kindText, state, subject, toneOf } from '../event.js'
import { exact, has, language, t } from '../i18n.js'
import { icon } from '../icons.js'
import { alarmOf, pageOf, summaryOf, wayBack } from '../problems.js'
import { may } from '../rights.js'
import { instanceLink, serviceLink } from '../route.js'
import { endpoint, name, place, plain } from '../ui.js'
import { applicationOf, hasInterfaces } from './groups.js'
import { isAlarming, stateBadge } from './problems.js'

/**
 * The parts of a row. The sign, an icon, repeats what the colour says.
 * @typedef {{ tone: string, sign?: string, text: unknown, user?: string, reason?: unknown, isKey?: boolean }} Line
 */

/** @type {Record<string, string>} */
const signs = { ok: 'plus', bad: 'cross', warn: 'pause', info: 'configs', off: 'minus' }

/** @param {number} time */
const clock = (time) => html`<time datetime=${exact(time)} title=${exact(time)}>${new Date(time).toLocaleTimeString(language)}</time>`

/** @param {Row} [row] */
const dayOf = (row) => row && new Date(row.time).toDateString()

/** Draws rows, and remembers which of them the user has opened. */
export class HistoryTable {
  /** @type {Set<string>} */
  #opened = new Set()
  #update

  /** @param {Update} update */
  constructor(update) {
    this.#update = update
  }

  /**
   * @param {Row[]} rows
   * @param {ProblemConfig[]} suspects the versions that problems name. Only those of open problems have a way back.
   */
  render(rows, suspects) {
    return html`<table class="plain history"><thead><tr><th>${t('time')}</th><th>${t('history.what')}</th><th>${t('user')}</th><th>${t('cause')}</th></tr></thead>
      <tbody>${repeat(rows, (/** @type {Row} */ row) => row.id, (/** @type {Row} */ row, /** @type {number} */ i) => html`
        ${dayOf(row) === dayOf(rows[i - 1]) ? nothing : html`<tr class="day"><td colspan="4">${new Date(row.time).toLocaleDateString(language, { dateStyle: 'full' })}</td></tr>`}
        ${'problem' in row ? tableRow(row, problemLine(row)) : this.#group(row, suspects)}`)}</tbody></table>`
  }

  /**
   * @param {Group} group
   * @param {ProblemConfig[]} suspects
   */
  #group(group, suspects) {
    const isOpen = this.#opened.has(group.id)
    const toggle = () => {
      if (!this.#opened.delete(group.id)) this.#opened.add(group.id)
      this.#update()
    }
    const count = html`<button class="unfold" aria-expanded=${isOpen} title=${group.isCut ? t('history.cut.why') : nothing} @click=${toggle}>${countOf(group)}${icon('down')}</button>`
    const [e] = group.entries
    const line = e.instance ? processLine(group, e.instance, count) : group.entries.length > 1 ? countLine(group, count) : entryLine(e, suspects)
    return html`${tableRow(group, { user: e.cause.actor, reason: briefCause(e), ...line })}${isOpen ? entryList(group) : nothing}`
  }
}

/**
 * @param {Row} row
 * @param {Line} line
 */
function tableRow({ time }, { tone, sign = signs[tone], text, user = '', reason, isKey }) {
  return html`<tr class="event ${tone} ${isKey ? 'key' : ''}"><td>${clock(time)}</td><td class="what" colspan=${reason ? 1 : 3}><span class="sign">${icon(sign)}</span>${text}</td>
    ${reason ? html`<td class="fit">${user ? name(user) : nothing}</td><td class="muted">${reason}</td>` : nothing}</tr>`
}

/** @param {Group} group */
function entryList({ entries }) {
  return html`<tr class="entries"><td></td><td class="what" colspan="3"><ol>${entries.map((e) => html`<li>${clock(e.time)}
    <span>${subject(e)} <small>${[state(e), causeText(e.cause)].filter(Boolean).join(' · ')}</small></span></li>`)}</ol></td></tr>`
}

/**
 * Draws a cause without what the row already says. Its tooltip and the opened row have all of it.
 * @param {Entry} e
 */
function briefCause({ cause: c, instance, kind }) {
  if (kind === 'config changed') return cause({ ...c, actor: '', detail: '' })
  if (instance && c.kind === 'connection closed' && c.detail) return cause({ text: c.text, kind: 'request', detail: c.detail, detailCode: c.detailCode })
  return cause({ ...c, actor: '' })
}

/** @param {Group} group */
function countOf({ subject: about, entries, isCut }) {
  const n = about === 'machine' ? entries.length : new Set(entries.map((e) => e.config ? idOf(e.config) : `${e.group} ${e.service}`)).size
  const count = t(about === 'machine' ? 'count.instances' : about === 'framework' ? 'configs.count' : 'services.count', { n })
  return isCut ? t('history.cut', { count }) : count
}

/**
 * Says what has happened to a process.
 * @param {Entry} e
 */
function verbOf(e) {
  const { kind, cause: c } = e
  const isSilent = c.kind === 'beat timeout' || c.kind === 'probe' || c.op === 'timeout'
  if (kind === 'unhealthy' && isSilent) return t('did.silent')
  if (kind === 'removed') {
    if (c.kind === 'request' || c.op === 'deregister') return t(c.api === 'operator' ? 'did.removed' : 'did.deregister')
    if (isSilent) return t('did.expire')
    if (c.kind === 'connection closed') return t('did.disconnect')
  }
  if (kind.startsWith('owner ') && !e.client) return kindText(e) // the owner is no connection
  const action = kind.startsWith('override') ? c.op?.replace(' address', '') : ''
  const key = [`did.${action}`, `did.${kind}`].find(has)
  return key ? t(key) : kindText(e)
}

/**
 * @param {Group} group
 * @param {NonNullable<Entry['instance']>} instance of its first entry
 * @param {unknown} count
 * @returns {Line}
 */
function processLine(group, instance, count) {
  const e = group.entries.find((one) => one.instance?.port) ?? group.entries[0]
  const { namespace = '', group: groupName = '' } = e
  const application = applicationOf(group)
  const ports = new Set(group.entries.map((one) => one.instance?.port).filter(Boolean))
  const address = html`<a class="address" href=${instanceLink(e, e.instance)}>${plain(ports.size === 1 ? endpoint(e.instance ?? instance) : instance.ip)}</a>`
  const isOneService = group.entries.length === 1 && !hasInterfaces(group)
  const page = application && (isOneService ? serviceLink(e) : appLink({ namespace, group: groupName, application }))
  const values = group.entries.every((one) => state(one) === state(e)) ? state(e) : ''
  return {
    tone: toneOf(e),
    text: html`${application ? html`<a class="who" href=${page}>${name(application)}</a> <span class="at">${t('history.at')}</span> ` : nothing}${address}
      <span class="verb">${verbOf(e)}</span> ${isOneService ? nothing : count} <small>${values}</small> ${place(e)}`,
  }
}

/**
 * Describes what the server or a framework has done in many services or configurations.
 * @param {Group} group
 * @param {unknown} count
 * @returns {Line}
 */
function countLine({ entries: [e] }, count) {
  const text = html`<span class="verb">${e.config ? t('history.framework') : kindText(e)}</span> ${count} ${place({ namespace: e.config?.namespace ?? e.namespace })}`
  return e.config || toneOf(e) === 'off' ? { tone: 'off', sign: 'dot', text } : { tone: toneOf(e), text }
}

/**
 * @param {Entry} e
 * @param {ProblemConfig[]} suspects
 * @returns {Line}
 */
function entryLine(e, suspects) {
  const tone = toneOf(e)
  const text = html`<span class="verb">${kindText(e)}</span> ${subject(e, html`<small>${state(e)}</small>`)}`
  if (e.kind.startsWith('history ')) return { tone, sign: 'members', text: html`${text} <span class="address">${plain(e.members?.[0] ?? '')}</span>` }
  const { config } = e
  if (e.kind !== 'config changed' || !config) return { tone, sign: tone === 'off' ? 'dot' : undefined, text }
  const suspect = suspects.find((c) => idOf(c) === idOf(config) && c.version === config.version)
  return {
    tone, isKey: !!suspect,
    text: html`${text} ${e.cause.detail ? html`<q>${name(noteOf(e.cause.detail, e.cause.detailCode))}</q>` : nothing} ${undoButton(config, e.time)}
      ${suspect ? html`<p class="actions"><span class="badge warn">${t('history.suspect')}</span>${wayBack(suspect)}</p>` : nothing}`,
  }
}

/**
 * Draws the button that undoes a change, and all later ones in its namespace.
 * @param {NonNullable<Entry['config']>} c
 * @param {number} time
 */
function undoButton(c, time) {
  if (c.framework || c.change === 'erased' || !may('w', 'config', c.namespace, c.group, c.dataId)) return nothing
  return html`<button class="undo quiet" title=${t('undo.since.why')} @click=${() => askToUndo(c, time - 1)}>${t('undo.since')}</button>`
}

/**
 * @param {ProblemRow} row
 * @returns {Line}
 */
function problemLine({ problem, recovery, isChosen }) {
  const p = { ...problem, recovering: !!recovery, relapsed: recovery?.relapsed }
  const page = pageOf(p)
  return {
    tone: !isAlarming(p) ? 'off' : alarmOf(p) === 'critical' ? 'bad' : 'warn', sign: 'alert', isKey: p.state === 'open' || isChosen,
    text: html`<span class="verb">${t('history.problem')}</span> ${stateBadge(p)}
      ${page ? html`<a class=${p.state === 'open' ? 'who' : 'muted'} href=${page}>${summaryOf(p)}</a>` : summaryOf(p)} ${place({ namespace: (p.service ?? p.config)?.namespace })}`,
  }
}
