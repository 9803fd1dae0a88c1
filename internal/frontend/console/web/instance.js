// Descriptions of an instance.

import { html, nothing } from './lit/lit-html.js'
import { lasting, t } from './i18n.js'
import { siteBadge } from './sites.js'
import { mark } from './ui.js'

// standing shows the state of an instance, with the reason if it gets no traffic.
export function standing(i) {
  const marks = []
  const reasons = []
  if (!i.healthy) {
    marks.push(mark('bad', t('unhealthy')))
    reasons.push(reason(i))
  }
  if (!i.enabled) {
    marks.push(mark('off', t('disabled')))
    reasons.push(t(i.override?.enabled === undefined ? 'disabled.client' : 'disabled.operator'))
  }
  if (i.weight === 0) marks.push(mark('off', t('drained')))
  if (!marks.length) return html`${mark('ok', t('healthy'))}${siteBadge(i)}`
  const text = reasons.join(' · ')
  return html`${marks}${text ? html`<small title=${text}>${text}</small>` : nothing}`
}

function reason(i) {
  if (i.expiresIn === 0) return t('silent.held', { since: lasting(i.sinceBeat, 0) })
  if (i.sinceBeat !== undefined) return t('silent', { since: lasting(i.sinceBeat, 0), left: lasting(i.expiresIn, 0) })
  return i.ephemeral ? t('unhealthy.client') : t('unhealthy.probe')
}

// sdk shortens the User-Agent of Nacos SDKs: "Nacos-Java-Client:v2.5.1" becomes "Java 2.5.1".
export function sdk(agent) {
  return agent.replace(/^Nacos-([\w#]+)-Client:v?/, '$1 ')
}

// keeper returns the clients that keep an instance registered.
export function keeper(i) {
  return i.owners.map((o) => o.agent ? sdk(o.agent) : t(`owner.${o.kind}`)).join(', ')
}

// pairs returns metadata as a list of key=value, sorted. Entries for the registry itself, such as
// preserved.heart.beat.timeout, come last.
export function pairs(metadata) {
  const own = ([key]) => key.startsWith('preserved.')
  return Object.entries(metadata ?? {}).sort((a, b) => own(a) - own(b) || (a[0] < b[0] ? -1 : 1)).map(([key, value]) => `${key}=${value}`)
}
