// Draws recorded problems for a review: what failed, for how long, which version was suspected, and who took it back.

/** @import { ProblemHistory, RecordedProblem, SuspectedVersion, VersionChange } from './types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { configLink } from '../configs/common.js'
import { ago, has, language, lasting, t, when } from '../i18n.js'
import { sentence, servicesOf, summaryOf, textsOf } from '../problems.js'
import { name, place, plain } from '../ui.js'
import { historyAround } from './links.js'

const featured = 2 // problems above the timeline

/** @param {RecordedProblem} p */
const lengthOf = (p) => (p.ended ?? p.lastSeen ?? p.since) - p.since

/** @param {RecordedProblem} p */
const rankOf = (p) => (p.severity === 'critical' ? 0 : 1) + (p.silenced ? 2 : 0) + (lengthOf(p) < 10e3 ? 4 : 0) // nobody is alerted within 10 s

/**
 * Draws the worst of the problems that are over. Days later, their rows lie far down the timeline.
 * @param {ProblemHistory | undefined} answer
 * @param {() => void} showAll
 */
export function pastProblems(answer, showAll) {
  const all = answer?.problems ?? []
  const worst = all.filter((p) => p.state !== 'open').sort((a, b) => rankOf(a) - rankOf(b) || lengthOf(b) - lengthOf(a)).slice(0, featured)
  if (!worst.length) return nothing
  return html`<section class="past-problems"><div class="actions"><h2>${t('review.past')}</h2>
      ${all.length > worst.length ? html`<button @click=${showAll}>${t('review.all', { n: all.length })}</button>` : nothing}</div>
    <ul class="problems">${worst.map(card)}</ul></section>`
}

/**
 * Draws all problems of the period, the latest first.
 * @param {ProblemHistory} [answer]
 */
export function allProblems(answer) {
  if (!answer) return nothing
  const { problems, omitted, begins = 0 } = answer
  return html`<section class="past-problems">
    <p class="muted" role="status">${omitted ? t('review.omitted', { n: omitted }) : t('review.begins', { time: when(begins) })}</p>
    ${problems.length ? html`<ul class="problems">${problems.map(card)}</ul>` : html`<p class="empty">${t('history.none')}</p>`}</section>`
}

/**
 * Draws whether and why a problem has ended. Only a recovery is good news.
 * @param {RecordedProblem} p
 */
export function stateBadge(p) {
  const reason = has(`review.reason.${p.reason}`) ? t(`review.reason.${p.reason}`) : t(`review.state.${p.state}`)
  return html`<span class="badge ${p.reason === 'recovered' ? 'ok' : ''}">${p.by ? t('review.by', { reason, user: plain(p.by) }) : reason}</span>`
}

/** @type {(label: string, value: unknown) => unknown} */
const fact = (label, value) => value ? html`<dt>${label}</dt><dd>${value}</dd>` : nothing

/** @param {RecordedProblem} p */
function card(p) {
  const namespace = (p.service ?? p.config)?.namespace
  const { cause } = textsOf(p)
  const down = duration(p.downMillis ?? 0)
  return html`<li class=${p.silenced ? 'silenced' : p.severity}><div>
      <p>${stateBadge(p)} <span class="badge">${t(p.severity === 'critical' ? 'review.critical' : 'review.warning')}</span>
        ${p.silenced ? html`<span class="badge">${t('review.silenced')}</span>` : nothing} ${place({ namespace })}
        <small>${t('review.reported', { ago: ago(Date.now() - p.since) })}</small></p>
      <p><strong>${summaryOf(p)}</strong></p>
      <dl>${fact(t('review.down'), p.downMillis && html`<b>${p.reason === 'recovered' || p.recovering ? down : t('history.cut', { count: down })}</b>`)}${fact(t('review.open'), spanOf(p))}
        ${p.suspects?.map(suspectFacts)}${fact(t('review.seen'), cause && sentence(cause))}</dl>
      ${servicesOf(p)}</div>
    ${historyAround(p.since, namespace, p.ended ?? p.lastSeen)}</li>`
}

/**
 * Formats a duration. Below an hour, it keeps the seconds.
 * @param {number} ms
 */
function duration(ms) {
  const rest = ms > 60e3 && ms < 3600e3 ? ms % 60e3 : 0
  return lasting(Math.max(ms, 1e3), 0) + (rest >= 1e3 ? ` ${lasting(rest, 0)}` : '')
}

/** @param {RecordedProblem} p */
function spanOf(p) {
  const until = p.since + lengthOf(p)
  const period = new Intl.DateTimeFormat(language, { dateStyle: 'medium', timeStyle: 'medium' }).formatRange(p.since, until)
  return [
    t(`review.span.${p.state}`, { period, since: when(p.since), until: when(until), time: duration(lengthOf(p)) }),
    p.downMillis && p.reason === 'recovered' && t('review.wait'),
    p.repeats && t('review.repeats', { n: p.repeats + 1 }),
  ].filter(Boolean).join(' · ')
}

/** @param {SuspectedVersion} s */
function suspectFacts(s) {
  const made = s.time ? `· ${t(s.deleted ? 'review.deleted' : 'review.published', { user: plain(s.by ?? '') })} · ${when(s.time)}` : nothing
  const version = html`<a href=${configLink(s, { tab: 'versions', version: String(s.version) })}>${name(s.dataId)} v${s.version}</a> ${made}`
  return [fact(t('history.suspect'), version), fact(t('review.remedy'), s.next && remedyOf(s.next))]
}

/** @param {VersionChange} next */
function remedyOf({ version, copyOf, deleted, gray, by = '', time = 0 }) {
  const action = deleted ? gray ? 'abort' : 'delete' : copyOf ? 'rollback' : 'publish'
  return `${t(`review.next.${action}`, { user: plain(by), version: String(copyOf ?? version) })} · ${when(time)}`
}
