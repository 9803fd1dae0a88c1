// An entry of the history in words.

import { html, nothing } from './lit/lit-html.js'
import { configLink } from './configs/common.js'
import { noteOf } from './configs/notes.js'
import { serverText } from './errors.js'
import { exact, has, t, when } from './i18n.js'
import { instanceLink, serviceLink } from './route.js'
import { endpoint, mark, name, place, plain } from './ui.js'

const signs = {
  registered: 'ok', healthy: 'ok', 'expiry released': 'ok',
  'config changed': 'info', unhealthy: 'bad', 'push failed': 'bad', 'access refused': 'bad', 'service removed': 'bad', 'namespace removed': 'bad',
  'expiry held': 'warn', 'history lost': 'warn', 'override set': 'warn', 'maintenance began': 'warn', 'deregistration ignored': 'warn',
}

/**
 * Returns the colour of an entry. A deregistration is part of every rollout, and the server cleans up empty services
 * by itself, so neither looks like a failure. Nor does a change of owners, as in a reconnection: the instance stays.
 * @param {{ kind: string, cause: { kind: string, op?: string } }} e
 * @returns {string}
 */
export function toneOf(e) {
  if (isDeregistration(e) || e.cause.kind === 'expiry') return 'off'
  return e.kind === 'removed' ? 'bad' : signs[e.kind] ?? 'off'
}

const isDeregistration = (e) => e.kind === 'removed' && (e.cause.kind === 'request' || e.cause.op === 'deregister')

/**
 * @param {{ kind: string, cause: { kind: string, op?: string } }} e
 * @returns {string}
 */
export function kindText(e) {
  if (isDeregistration(e)) return t('kind.deregistered')
  if (e.kind === 'service removed' && e.cause.kind === 'expiry') return t('kind.cleaned')
  return has(`kind.${e.kind}`) ? t(`kind.${e.kind}`) : e.kind
}

export function kind(e) {
  return mark(toneOf(e), kindText(e))
}

// cause shows who or what made a change.
export function cause(c) {
  return html`<span title=${c.text}>${causeText(c)}</span>`
}

export function causeText(c) {
  const parts = []
  const key = `cause.${c.kind}`
  if (c.kind !== 'request') parts.push(has(key) ? t(key) : c.kind)
  if (c.actor) parts.push(t('cause.actor', { user: plain(c.actor) }))
  if (c.from) parts.push(t('cause.from', { address: c.from }))
  if (c.peer) parts.push(t('cause.peer', { address: c.peer }))
  if (c.accessKey) parts.push(t('cause.key', { key: plain(c.accessKey) }))
  if (c.op) parts.push(has(`op.${c.op}`) ? t(`op.${c.op}`) : plain(c.op))
  if (c.api) parts.push(has(`api.${c.api}`) ? t(`api.${c.api}`) : plain(c.api))
  if (c.detail) parts.push(plain(serverText(noteOf(c.detail, c.detailCode), c.detailCode)))
  return parts.join(' · ')
}

export function time(ms) {
  return html`<time datetime=${exact(ms)} title=${exact(ms)}>${when(ms)}</time>`
}

/**
 * Draws what an entry is about.
 * @param {any} e
 * @param {unknown} [note] stands between the name and its place
 */
export function subject(e, note = nothing) {
  const i = e.instance
  if (e.config) return html`<a href=${configLink(e.config, { tab: 'versions', version: e.config.version })}>${name(e.config.dataId)}</a> <small>v${e.config.version}</small> ${note} ${place(e.config)}`
  if (e.others) return html`<span class="address">${plain(e.cause.detail || i.ip)}</span> ${t('address.instances', { n: e.others + 1 })}`
  return html`${i ? html`<a class="address" href=${instanceLink(e, i)}>${plain(endpoint(i))}</a> ` : nothing}
    ${e.service ? html`<a href=${serviceLink(e)}>${name(e.service)}</a>` : nothing}
    ${note} ${place(e)}`
}

// state describes the values that a change has set. It is empty for changes of health and removals.
export function state(e) {
  const i = e.instance
  const parts = []
  if (i?.weight !== undefined && i.weight !== 1) parts.push(t('state.weight', { weight: i.weight }))
  if (i?.enabled === false) parts.push(t('disabled'))
  if (e.config?.change || e.kind === 'config fetched' || e.kind === 'config read') parts.push(...configChange(e.config))
  else if (e.detail) parts.push(plain(serverText(e.detail, e.detailCode)))
  if (e.count > 1 || e.repeatOf) parts.push(e.config && !parts.length ? `· ${repeats(e)}` : repeats(e)) // it follows the version
  return parts.join(' · ')
}

/**
 * repeats describes an entry that stands for repeated requests.
 * @param {{ count: number, repeatOf?: number, firstRepeat?: number, lastRepeat?: number }} e
 */
function repeats({ count: n, repeatOf, firstRepeat, lastRepeat }) {
  if (!repeatOf) return lastRepeat ? t('history.times.last', { n, time: when(lastRepeat) }) : t('history.times', { n })
  return firstRepeat ? t('history.repeats.since', { n, time: when(firstRepeat) }) : t('history.repeats.before', { n })
}

// configChange returns what an entry says besides the configuration and its version.
function configChange({ change, gray, copyOf, unlisted }) {
  const what = gray ? t(change === 'deleted' ? 'gray.ended' : 'gray') : change && t(`change.${change}`)
  return [what, copyOf && t('versions.copy', { version: String(copyOf) }), unlisted && t('and.more.unrecorded', { n: unlisted })].filter(Boolean)
}
