// An entry of the history in words.

import { html, nothing } from './lit/lit-html.js'
import { exact, has, t, when } from './i18n.js'
import { link, serviceLink } from './route.js'
import { endpoint, mark, name, place, plain } from './ui.js'

const signs = {
  registered: 'ok', healthy: 'ok', 'owner added': 'ok', 'expiry released': 'ok',
  removed: 'bad', unhealthy: 'bad', 'push failed': 'bad', 'access refused': 'bad', 'service removed': 'bad', 'namespace removed': 'bad',
  'expiry held': 'warn', 'history lost': 'warn', 'owner removed': 'warn', 'override set': 'warn',
}

export function kind(e) {
  const key = `kind.${e.kind}`
  return mark(signs[e.kind] ?? 'off', has(key) ? t(key) : e.kind)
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
  if (c.api || c.op) parts.push(`${c.api ?? ''} ${c.op ?? ''}`.trim())
  if (c.detail) parts.push(plain(c.detail))
  return parts.join(' · ')
}

export function time(ms) {
  return html`<time datetime=${exact(ms)} title=${exact(ms)}>${when(ms)}</time>`
}

export function subject(e) {
  const i = e.instance
  return html`${i ? html`<a class="address" href=${link('why', [e.namespace, e.group, e.service], { ip: i.ip, port: i.port, cluster: i.cluster })}>${plain(endpoint(i))}</a> ` : nothing}
    ${e.service ? html`<a href=${serviceLink(e)}>${name(e.service)}</a>` : nothing}
    ${place(e)}`
}

// state describes the values that a change has set. It is empty for changes of health and removals.
export function state(e) {
  const i = e.instance
  const parts = []
  if (i?.weight !== undefined && i.weight !== 1) parts.push(t('state.weight', { weight: i.weight }))
  if (i?.enabled === false) parts.push(t('disabled'))
  if (e.detail) parts.push(plain(e.detail))
  return parts.join(' · ')
}
