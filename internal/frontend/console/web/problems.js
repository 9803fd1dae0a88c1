// Open problems with their causes, and the way back from a harmful version. The server judges and
// words them; this file only reads and draws them.

/** @import { Config, Failure, Incident, Problem, ProblemConfig, Problems, Query } from './types.js' */
import { html, nothing } from './lit/lit-html.js'
import { namespaceName, readAbout } from './about.js'
import { get } from './api.js'
import { rollcall } from './commands.js'
import { configLink } from './configs/common.js'
import { askToAbort } from './configs/ending.js'
import { askToRollBack } from './configs/rollback.js'
import { serverCause } from './errors.js'
import { historyOfProblem } from './history/links.js'
import { language, lasting, t, when } from './i18n.js'
import { manualLink } from './manual.js'
import { may } from './rights.js'
import { link, serviceLink } from './route.js'
import { lacksPermission, rowAction } from './rowactions.js'
import { decisions } from './silences.js'
import { isCalm, name, place, plain, recoveryOf, restByCommand, say } from './ui.js'

// Problems open with the passing of time, so no event announces them.
const pause = 1000 // ms
const detailed = 3 // problems that are shown with their cause and advice

/** Reads the open problems once a second. */
export class ProblemReader {
  /** @type {Problems | undefined} It is undefined until the server has answered, and after an error. */
  answer
  #timer = 0
  #stopped = false
  #hasRead = false
  #query
  #onAnswer

  /**
   * @param {Query} query
   * @param {(changed: boolean) => void} onAnswer is told whether a problem has opened or ended
   */
  constructor(query, onAnswer) {
    this.#query = query
    this.#onAnswer = onAnswer
    this.#read()
  }

  async #read() {
    if (!document.hidden || !this.answer) {
      const before = this.answer
      this.answer = await get('problems', this.#query).catch(() => undefined)
      if (this.#stopped) return
      const changed = fingerprint(before) !== fingerprint(this.answer)
      const isFirst = !this.#hasRead
      this.#hasRead = true
      if (changed && before && this.answer) readAbout() // for the number in the top bar
      if (changed || !before || !this.answer || this.answer.total) this.#onAnswer(changed && !isFirst)
    }
    this.#timer = window.setTimeout(() => this.#read(), this.answer ? pause : 5 * pause)
  }

  stop() {
    this.#stopped = true
    clearTimeout(this.#timer)
  }
}

/** @param {Problems} [answer] */
function fingerprint(answer) {
  return [answer?.total, answer?.totalNotes, answer?.unanswered?.length, answer?.silenced, ...answer?.problems.map((p) => `${p.id} ${p.severity} ${p.recovering} ${p.silence?.until}`) ?? []].join()
}

/** @param {Problem} p */
export function textsOf(p) {
  if (language !== 'zh') return p
  const isUntranslated = p.cause && p.zh.cause === p.cause
  return isUntranslated ? { ...p.zh, cause: serverCause(p.cause ?? '', p.causeCode) } : p.zh
}

/**
 * Draws the open problems, one for each application, after what they have in common.
 * @param {Problems} [answer]
 */
export function problemList(answer) {
  if (!answer?.total) return nothing
  const incidents = answer.incidents ?? answer.problems
  const more = (answer.totalIncidents ?? answer.total) - incidents.length
  const shared = language === 'zh' ? answer.zhShared : answer.shared
  return html`<ul class="problems" aria-label=${t('problems')}>
    ${shared ? html`<li class="shared"><strong>${withNames(shared)}</strong></li>` : nothing}
    ${incidents.map((p, i) => item(p, answer.time, i < detailed && !p.silence))}
    ${more ? html`<li><a href=${link('applications', [], { problems: true })}>${t('and.more', { n: more })}</a></li>` : nothing}</ul>`
}

/**
 * Draws the problems and notes of one application.
 * @param {Incident[]} incidents
 * @param {number} now
 * @param {() => void} done is called after a rollback
 */
export function incidentList(incidents, now, done) {
  return incidents.length ? html`<ul class="problems" aria-label=${t('problems')}>${incidents.map((p) => item(p, now, true, done))}</ul>` : nothing
}

/**
 * Draws the notes, folded.
 * @param {Problems} [answer]
 */
export function noteList(answer) {
  if (!answer?.totalNotes) return nothing
  const notes = answer.noteIncidents ?? answer.notes
  const total = answer.totalNoteIncidents ?? answer.totalNotes
  const more = total - notes.length
  return html`<details class="notes"><summary>${t('problems.notes', { n: total })}</summary>
    <ul class="problems">${notes.map((p) => item(p, answer.time, true))}${more ? html`<li>${restByCommand(more, rollcall(['problems'], { notes: true }))}</li>` : nothing}</ul></details>`
}

// The IDs that Nacos generates, and short IDs where they cannot be other words: "namespace ID".
const namespaceID = /[\w-]{32,}|(?<=namespace |命名空间 )[\w-]+/g

/**
 * Replaces the IDs of namespaces by their names.
 * @param {string} text
 */
const withNames = (text) => plain(text).replace(namespaceID, (id) => namespaceName(id))

/**
 * Leaves out the namespace, which a card shows already, as a badge or in the top bar.
 * @param {string} text
 * @param {string} [id]
 */
function withoutPlace(text, id) {
  return text.replace(/ in namespace ([\w-]+)(?= is | has )/g, (words, named) => named === id ? '' : words)
    .replaceAll(` (namespace ${id})`, '').replaceAll(`(namespace ${id}, `, '(')
    .replaceAll(`（命名空间 ${id}）`, ' ').replaceAll(`（命名空间 ${id}，`, '（').replace(/ (?=[，。：、；])/g, '')
}

const beforeCallers = /(?=Direct callers: |直接调用方：)/

/** @param {Problem} p */
export const summaryOf = (p) => withNames(textsOf(p).summary)

/**
 * Draws a sentence of the server, in which backticks enclose commands.
 * @param {string} text
 */
export function sentence(text) {
  return text.split(/`([^`]+)`/).map((part, i) => i % 2 ? html`<code>${plain(part)}</code>` : withNames(part))
}

/**
 * Returns the severity whose colour a problem has. Red is only for what fails now or keeps failing.
 * @param {{ severity: string, recovering?: boolean, relapsed?: boolean }} p
 */
export const alarmOf = (p) => isCalm(p) && p.severity === 'critical' ? 'warning' : p.severity

/**
 * @param {Incident} p
 * @param {number} now
 * @param {boolean} withDetails
 * @param {() => void} [done]
 */
function item(p, now, withDetails, done) {
  const { cause, advice } = textsOf(p)
  const namespace = (p.service ?? p.config)?.namespace
  return html`<li class=${p.silence ? 'silenced' : alarmOf(p)}><div>
      <p>${place({ namespace })} <strong>${withNames(withoutPlace(textsOf(p).summary, namespace))}</strong> <small title=${when(p.since)}>${t('problems.for', { time: lasting(Math.max(now - p.since, 1000), 0) })}</small>
        ${p.recovering ? html`<span class="badge ${isCalm(p) ? 'info' : 'warn'}">${recoveryOf(p)}</span>` : nothing}</p>
      ${silenceOf(p)}
      ${withDetails && cause ? withoutPlace(cause, namespace).split(beforeCallers).map((line) => html`<p>${sentence(line)}</p>`) : nothing}
      ${withDetails ? changedBefore(p) : nothing}
      ${withDetails && advice ? html`<p class="muted">${sentence(advice)}</p>` : nothing}
      ${servicesOf(p)}</div>
    ${actionsOf(p, done)}</li>`
}

/**
 * Draws the actions of a problem. The main one is the way back from a suspected version, or else the first link.
 * @param {Incident} p
 * @param {() => void} [done]
 */
function actionsOf(p, done) {
  const { config: c } = p
  const page = pageOf(p)
  const back = c && blamesVersion(p) ? wayBack(c, done) : nothing
  const mayGoBack = c && may('w', 'config', c.namespace, c.group, c.dataId)
  const details = page && !location.hash.startsWith(page) ? html`<a class="button" href=${page}>${t('problems.details')}</a>` : nothing
  const links = [historyOfProblem(p), details]
  if (!p.incident) links.reverse() // the history says little about a member or a backup
  const [main, ...others] = (mayGoBack ? [back, ...links] : [...links, back]).filter((action) => action !== nothing)
  return html`<div class="actions"><span class=${p.silence || p.severity === 'note' ? '' : 'main-action'}>${main}</span>
    <span class="other-actions">${others}${decisions(p, summaryOf(p))}<small>${manualLink('problems', t('manual'), sectionOf(p))}</small></span></div>`
}

/**
 * Draws links to the differences of the versions that were published before a failure.
 * @param {Incident} p
 */
function changedBefore({ changed = [] }) {
  return changed.map((c) => html`<p><a href=${configLink(c, { tab: 'versions', version: String(c.version) })}>${t('problems.changed', { name: plain(c.dataId), version: c.version })}</a></p>`)
}

/** @param {Problem} p */
function silenceOf({ silence }) {
  if (!silence) return nothing
  return html`<p><span class="badge">${silence.ended ? t('problems.silence.ended') : t('problems.silenced', { time: when(silence.until) })}</span>
    ${name(language === 'zh' ? silence.zhReason : silence.reason)} ${silence.by ? html`<small>${name(silence.by)}</small>` : nothing}</p>`
}

/**
 * Draws the services of an application, folded.
 * @param {Incident} p
 */
export function servicesOf({ services, totalServices = 0 }) {
  if (!services?.length) return nothing
  const more = totalServices - services.length
  return html`<details class="notes"><summary>${t('problems.services', { n: totalServices })}</summary>
    ${services.map((s) => html`<p><a href=${serviceLink(s)}>${name(s.service)}</a> ${place(s)}</p>`)}${more ? html`<p><a href=${link('services', [], { namespace: services[0].namespace, problems: true })}>${t('and.more', { n: more })}</a></p>` : nothing}</details>`
}

/**
 * Returns the section of the manual about a problem.
 * @param {Problem} p
 */
function sectionOf(p) {
  if (p.kind === 'harmful-version') return 'a-version-is-harmful'
  return ['service-down', 'service-degraded', 'service-shrunk'].includes(p.kind) ? 'a-service-is-down' : 'kinds'
}

/**
 * Reports whether a problem is a reason to take its version back.
 * @param {Problem} p
 */
export const blamesVersion = (p) => !isCalm(p) && p.kind !== 'rollout-unfinished' && p.kind !== 'update-refused'

/** @param {Problem} p */
export function pageOf(p) {
  if (p.service && p.incident && p.application) return link('application', [p.service.namespace, p.service.group, p.application])
  if (p.service) return p.kind === 'service-unknown' ? link('why', [p.service.namespace, p.service.group, p.service.service]) : serviceLink(p.service)
  if (p.config) return configLink(p.config, { tab: 'listeners' })
  return /^(member|backup)-/.test(p.kind) ? link('members') : ''
}

/**
 * Draws the button that takes a version back, or says why the user may not.
 * @param {ProblemConfig} c
 * @param {() => void} [done]
 */
export function wayBack(c, done) {
  if (!c.gray && !c.rollbackTo) return nothing
  if (!may('w', 'config', c.namespace, c.group, c.dataId)) return rowAction(t(c.gray ? 'gray.abort' : 'rollback'), plain(c.dataId), () => {}, lacksPermission(c, c.dataId))
  const end = () => endRelease(c, done).catch((/** @type {Failure} */ error) => say(error.message))
  if (c.gray) return html`<button class="danger" @click=${end}>${t('problems.abort', { name: plain(c.dataId) })}</button>`
  const click = () => askToRollBack(keyOf(c), c.rollbackTo ?? 0, c.version, done)
  return html`<button class="danger" @click=${click}>${t('problems.rollback', { name: plain(c.dataId), version: c.rollbackTo })}</button>`
}

/** @param {ProblemConfig} c */
const keyOf = ({ namespace, group, dataId }) => ({ namespace, group, dataId })

/**
 * Asks whether to end the gray release of a problem. It lists the versions since that of the problem.
 * @param {ProblemConfig} c
 * @param {() => void} [done]
 */
async function endRelease(c, done) {
  /** @type {Config} */
  const config = await get('config', keyOf(c))
  const release = config.releases?.find((r) => r.gray?.name === c.gray)
  if (!release) return say(t('gray.over'))
  const title = t('gray.abort.title', { name: plain(c.dataId), version: c.version })
  askToAbort({ ...config, newest: c.version }, release, { title, action: t('gray.abort'), done })
}
