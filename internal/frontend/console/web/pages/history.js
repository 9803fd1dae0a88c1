import { html, nothing } from '../lit/lit-html.js'
import { get } from '../api.js'
import { cause, kind, state, subject, time } from '../event.js'
import { t, zone } from '../i18n.js'
import { Refresher } from '../live.js'
import { notices } from '../notices.js'
import { link, rewrite } from '../route.js'
import { scope } from '../session.js'
import { damageNote, fault, more, name } from '../ui.js'
import { parseAddress } from './why.js'

const page = 100 // entries
const most = 2000 // entries on the page; with new ones, the oldest are removed

const kinds = {
  instances: ['registered', 'updated', 'removed', 'healthy', 'unhealthy', 'owner added', 'owner removed', 'override set', 'override dropped',
    'maintenance began', 'maintenance ended', 'deregistration ignored', 'expiry held', 'expiry released'],
  services: ['service created', 'service updated', 'service removed', 'cluster updated', 'subscribed', 'unsubscribed'],
  configs: ['config changed', 'config fetched', 'config read', 'configs searched', 'exported'],
  access: ['account changed', 'logged in', 'access refused', 'change requested'],
  server: ['namespace created', 'namespace updated', 'namespace removed', 'switch set', 'setting changed', 'backup made', 'backup restored',
    'history started', 'history stopped', 'history lost'],
}
// Only administrators get these kinds. Like fetches, they are shown by default for one user, configuration or address.
const accesses = ['logged in', 'config read', 'configs searched', 'exported', 'backup made', 'change requested']
// Subscriptions are too many to show by default.
const quiet = Object.values(kinds).flat().filter((k) => !k.endsWith('subscribed') && k !== 'config fetched' && !accesses.includes(k))
const ages = ['15m', '1h', '24h', '168h']

// views shows the tabs of the history: the list of changes, and the registry in the past.
export function views(current) {
  return html`<nav class="tabs" aria-label=${t('history')}>${['history', 'past'].map((key) => html`<a href=${link(key)} aria-current=${key === current ? 'page' : nothing}>${t(key === 'past' ? 'past' : 'history.changes')}</a>`)}</nav>`
}

// identity returns a key that is unique for the entries of all members of a cluster.
const identity = (e) => `${e.members?.[0] ?? ''} ${e.seq}`

// following returns the cursor of the next page; in a cluster, of the histories of all
// members.
const following = (answer) => answer.next && (answer.position ?? answer.next)

export default function history(to, update) {
  const [namespace, group, service] = to.parts // in the tab of a service
  let query = Object.fromEntries(to.query)
  let events
  let next
  let error
  let isCut = false // new entries have pushed old ones off the page, so the cursor would skip these
  let isDamaged = false
  /** @type {string[]} */
  let inapplicable = []
  /** @type {import('../notices.js').Notice[] | undefined} */
  let limits
  const where = () => service ? { namespace, group, service } : { ...query.service && { namespace: '*', group: '*' }, ...scope() }
  const read = async (extra) => {
    const asked = query
    const usual = query.actor || query.dataId || query.ip && !service && !query.service ? [...quiet, ...accesses, 'config fetched'] : quiet
    const answer = await get('history', { ...where(), ...query, ...query.ip && { port: query.port, ...parseAddress(query.ip) }, kind: query.kind === 'all' ? '' : query.kind || usual.join(), limit: page, ...extra })
    isDamaged ||= asked === query && answer.damaged > 0
    if (asked === query) inapplicable = answer.inapplicable ?? []
    if (asked === query && !extra) limits = answer.notices
    return asked === query ? answer : undefined // the filter has changed meanwhile
  }
  // New entries are added on top; those that are there stay as they are.
  const refresher = new Refresher(async () => {
    try {
      const answer = await read()
      if (!answer) {
        refresher.request()
        return
      }
      const known = new Set(events?.map(identity))
      const fresh = answer.events.filter((e) => !known.has(identity(e)))
      if (events && fresh.length < answer.events.length) {
        isCut ||= fresh.length + events.length > most
        events = [...fresh, ...events].slice(0, most)
      } else {
        isCut = false
        events = answer.events
        next = following(answer)
      }
      error = undefined
    } catch (e) {
      error = e
    }
    update()
  })
  const older = async () => {
    try {
      const answer = await read({ cursor: next })
      if (!answer) return
      events = [...events, ...answer.events]
      next = following(answer)
    } catch (e) {
      error = e
    }
    update()
  }
  const restart = () => {
    events = undefined
    isDamaged = false
    refresher.request()
  }
  const set = (event) => {
    const { name, value } = event.target
    query = { ...query, [name]: value.trim() }
    rewrite({ [name]: value.trim() })
    restart()
  }
  const field = (name) => html`<label>${t(`history.${name}`)}<input name=${name} .value=${query[name] ?? ''} spellcheck="false" @input=${set}></label>`
  const self = {
    follow: scope(),
    title: () => t('history'),
    refresh: () => refresher.request(),
    turn(to) {
      query = Object.fromEntries(to.query)
      restart()
    },
    stop: () => refresher.stop(),
    render: () => html`<h1 tabindex="-1">${t('history')}</h1>${views('history')}${self.body()}`,
    body: () => html`
      <form class="filters" role="search" @submit=${(event) => event.preventDefault()}>
        ${service ? nothing : html`${field('service')}${field('dataId')}`}${field('ip')}${field('actor')}
        <label>${t('kind')}<select name="kind" @change=${set}><option value="">${t('history.quiet')}</option><option value="all" ?selected=${query.kind === 'all'}>${t('all')}</option>
          <option value="audit" ?selected=${query.kind === 'audit'}>${t('history.audit')}</option>
          ${Object.entries(kinds).map(([group, list]) => html`<optgroup label=${t(`history.of.${group}`)}>
            ${list.map((k) => html`<option value=${k} ?selected=${k === query.kind}>${t(`kind.${k}`)}</option>`)}</optgroup>`)}</select></label>
        <label>${t('history.since')}<select name="since" @change=${set}><option value="">${t('history.always')}</option>
          ${ages.map((a) => html`<option value=${a} ?selected=${a === query.since}>${t(`history.${a}`)}</option>`)}</select></label>
      </form>
      ${fault(error)}
      ${damageNote(isDamaged)}
      ${inapplicable.length ? html`<p class="fault" role="status">${t('history.inapplicable')}</p>` : nothing}
      ${notices(limits)}
      ${events?.length === 0 ? html`<p class="empty">${t('history.none')}</p>` : nothing}
      ${events?.length ? html`<table class="plain history"><thead><tr><th>${t('time')} (${zone()})</th><th>${t('kind')}</th><th>${t('history.what')}</th><th>${t('user')}</th><th>${t('cause')}</th></tr></thead>
        <tbody>${events.map((e) => html`<tr><td>${time(e.time)}</td><td>${kind(e)}</td><td>${subject(e)} <small>${state(e)}</small></td>
          <td class="fit">${name(e.cause.actor ?? '')}</td><td class="muted">${cause({ ...e.cause, actor: '' })}</td></tr>`)}</tbody></table>` : nothing}
      ${isCut ? html`<p class="muted" role="status">${t('history.cut', { n: most })}</p>` : more(next, older)}`,
  }
  return self
}
