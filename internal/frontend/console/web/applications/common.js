// How an application is named, linked and coloured on all pages.

/** @import { App, AppName } from './types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { t } from '../i18n.js'
import { link } from '../route.js'
import { isCalm, mark, name, place, recoveryOf } from '../ui.js'
import { ratio } from '../widgets.js'

/** @param {AppName} a */
export const idOf = (a) => JSON.stringify([a.namespace, a.group, a.application])

/**
 * Returns the page of an application. Clients that register nothing have only the list of clients.
 * @param {AppName} a
 */
export function appLink(a) {
  return a.group ? link('application', [a.namespace, a.group, a.application]) : link('clients', [], { namespace: a.namespace, search: a.application })
}

/**
 * Returns the map on which an application is selected.
 * @param {AppName} a
 * @param {string} [namespace] of the map
 * @param {string} [view]
 */
export function mapLink(a, namespace = a.namespace, view) {
  return link('map', [], { namespace, application: a.application, group: a.group, selectedNamespace: a.namespace === namespace ? '' : a.namespace, view })
}

/** @param {AppName} a */
export function appLabel(a) {
  return html`<a href=${appLink(a)}>${name(a.application)}</a> ${place(a)}`
}

/**
 * Returns the colour of an application and the words for it. It is green only if nothing is lost.
 * @param {App} a
 * @returns {{ tone: 'ok' | 'warn' | 'bad' | 'off', text: string }}
 */
export function stateOf(a) {
  if (!a.group) return { tone: 'off', text: t('app.client') }
  if (a.down) return { tone: 'bad', text: t('health.down') }
  if (a.recovering) return { tone: a.severity === 'critical' && !isCalm(a) ? 'bad' : 'warn', text: recoveryOf(a) }
  if (a.severity) return { tone: 'warn', text: t('health.degraded') }
  if (a.processes.missing) return { tone: 'warn', text: t('health.missing', { n: a.processes.missing }) }
  if (a.processes.unhealthy) return { tone: 'warn', text: t('health.unhealthy', { n: a.processes.unhealthy }) }
  if (!a.processes.available) return { tone: 'off', text: t(a.processes.total ? 'app.stopped' : 'app.empty') }
  return { tone: 'ok', text: t('health.all') }
}

/**
 * Draws the state of an application, and why processes get no traffic.
 * @param {App} a
 */
export function appHealth(a) {
  const { tone, text } = stateOf(a)
  const hasBadge = a.severity || tone === 'bad'
  const losses = a.processes.missing + a.processes.unhealthy
  return html`${hasBadge ? html`<span class="badge ${tone}">${text}</span>` : losses ? nothing : mark(tone, text)}
    ${a.processes.missing ? mark(tone, t('health.missing', { n: a.processes.missing })) : nothing}
    ${a.processes.unhealthy ? mark(tone, t('health.unhealthy', { n: a.processes.unhealthy })) : nothing}
    ${a.processes.stopped && a.processes.available ? mark('off', t('app.stopped.count', { n: a.processes.stopped })) : nothing}
    ${a.silenced ? html`<span class="badge">${t('app.silenced')}</span>` : nothing}`
}

/**
 * Draws how many processes get traffic. The whole includes the missing ones.
 * @param {App} a
 */
export function appSize(a) {
  if (!a.group) return nothing
  const { tone } = stateOf(a)
  return ratio(a.processes.available, a.processes.total, tone === 'ok' ? 'off' : tone, t('app.available', { n: a.processes.available, all: a.processes.total }))
}

/**
 * Draws applications, one in each line.
 * @param {App[]} list
 */
export function appLines(list) {
  return list.map((a) => html`<li><span>${appLabel(a)}</span><span>${stateOf(a).tone === 'ok' ? nothing : appHealth(a)}${appSize(a)}</span></li>`)
}

/**
 * Returns what a list of callers leaves out, or why it is empty.
 * @param {App} a
 * @param {number} affected counts its direct and indirect callers
 * @param {number} [hidden]
 */
export function callerNote(a, affected, hidden) {
  const indirect = affected - a.callers
  return [
    indirect > 0 && t('app.indirect', { n: indirect }), hidden && t('app.hidden', { n: hidden }), !a.callers && !hidden && t('app.callers.none'),
  ].filter(Boolean).join(' ')
}

/** @param {App} a */
const isRunning = (a) => a.processes.total > a.processes.missing

/**
 * Returns the heading of a list of callees. It has no number if they are unknown.
 * @param {App} a
 * @param {number} [hidden]
 */
export function calleeTitle(a, hidden = 0) {
  const n = a.callees + hidden
  return n || isRunning(a) ? t('calls.callees', { n }) : t('app.callees')
}

/**
 * Returns what a list of callees leaves out, or why it is empty.
 * @param {App} a
 * @param {number} [hidden]
 */
export function calleeNote(a, hidden) {
  if (hidden) return t('app.callees.hidden', { n: hidden })
  if (a.callees) return ''
  return t(isRunning(a) ? 'calls.nothing' : 'app.callees.unknown')
}
