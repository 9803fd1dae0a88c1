import { html, nothing } from '../lit/lit-html.js'
import { namespaceName } from '../about.js'
import { get, ofService } from '../api.js'
import { ofService as command, rollcall } from '../commands.js'
import { cause, time } from '../event.js'
import { views } from '../history/page.js'
import { localTime } from '../history/period.js'
import { number, t, when } from '../i18n.js'
import { Refresher } from '../live.js'
import { shownValue } from '../metadata.js'
import { namespaceBadge } from '../namespace.js'
import { instanceLink, link, rewrite, serviceLink } from '../route.js'
import { scope } from '../session.js'
import { command as shown, damageNote, endpoint, fault, mark, name, place, plain, search } from '../ui.js'

const page = 200 // rows
const minute = 60e3
const ages = { '15m': 15 * minute, '1h': 60 * minute, '24h': 1440 * minute, '168h': 10080 * minute }

// past is the page with the registry at a time in the past: all services, or the instances of one.
// The time is in the URL, so that the link shows others the same.
export default function past(to, update) {
  const [namespace, group, service] = to.parts
  const s = !service ? undefined : { namespace, group, service }
  let query = Object.fromEntries(to.query)
  let limit = page
  let answer
  let error
  const refresher = new Refresher(async () => {
    const asked = query
    try {
      if (!query.at) await choose(ages['1h'])
      const a = await get('past', { ...(s ? ofService(s) : scope()), at: query.at, search: query.search, different: query.same !== 'true', limit })
      if (asked.at && asked !== query) {
        refresher.request()
        return
      }
      answer = a
      error = undefined
    } catch (e) {
      error = e
    }
    update()
  })
  // choose sets the time to age milliseconds ago, or to the beginning of the history if that is
  // later.
  const choose = async (age) => {
    const { at, from } = await get('past', { ...scope(), at: '0s', different: true, limit: 1 })
    query = { ...query, at: String(Math.max(at - age, from)) }
    rewrite({ at: query.at })
  }
  const set = (changes) => {
    query = { ...query, ...changes }
    rewrite(changes)
    limit = page
    refresher.request()
  }
  const pick = async (age) => {
    try {
      await choose(age)
      set({})
    } catch (e) {
      error = e
      update()
    }
  }
  const total = () => s ? answer.totalInstances ?? 0 : answer.total
  return {
    title: () => t('past'),
    refresh: () => refresher.request(),
    turn(next) {
      query = Object.fromEntries(next.query)
      refresher.request()
    },
    stop: () => refresher.stop(),
    render: () => html`
      ${s ? html`<nav class="path" aria-label=${t('path')}><a href=${link('past', [], { at: query.at })}>${t('past')}</a> / ${name(namespaceName(namespace))} / ${name(group)}</nav>
        <div class="head"><h1 tabindex="-1">${name(service)}</h1>${namespaceBadge(namespace)}<p><a href=${serviceLink(s)}>${t('past.today')}</a></p></div>`
        : html`<h1 tabindex="-1">${t('history')}</h1>${views('past')}`}
      <form class="filters" role="search" @submit=${(event) => event.preventDefault()}>
        <label>${t('past.at')}<input name="at" type="datetime-local" step="1" required .value=${localTime(query.at)} min=${localTime(answer?.from)}
          @change=${(event) => event.target.value && set({ at: String(new Date(event.target.value).getTime()) })}></label>
        <div class="choices">${Object.entries(ages).map(([key, age]) => html`<button type="button" @click=${() => pick(age)}>${t(`history.${key}`)}</button>`)}</div>
        ${s ? nothing : search(query.search ?? '', t('services.search'), (text) => set({ search: text }))}
        <label class="check"><input type="checkbox" name="same" .checked=${query.same === 'true'} @change=${(event) => set({ same: event.target.checked ? 'true' : '' })}>${t('past.same')}</label>
        <button type="button" @click=${() => refresher.request()}>${t('refresh')}</button>
      </form>
      ${fault(error)}
      ${answer ? html`<p class="muted">${t('past.from', { time: when(answer.from) })} ${answer.lost ? t('past.lost', { n: answer.lost }) : ''}</p>${damageNote(answer.damaged)}
        ${total() === 0 ? html`<p class="empty">${t(query.same === 'true' ? 'past.nothing' : 'past.equal', { time: when(answer.at) })}</p>` : s ? instances(s, answer) : services(answer)}
        ${total() > limit ? html`<p class="more"><button @click=${() => { limit += page; refresher.request() }}>${t('and.more', { n: total() - limit })}</button></p>` : nothing}
        ${shown(s ? command('past', s, options(answer, query)) : rollcall(['past'], { ...scope(), ...options(answer, query) }))}` : nothing}`,
  }
}

function options(answer, query) {
  return { at: new Date(answer.at).toISOString(), different: query.same !== 'true' }
}

const signs = { added: 'ok', removed: 'bad', changed: 'warn' }

function difference(d) {
  return d ? mark(signs[d], t(`past.${d}`)) : html`<span class="muted">${t('past.unchanged')}</span>`
}

function services(answer) {
  const count = (kind, n) => n ? html`<span class="count ${kind}">${t(`past.count.${kind}`, { n })}</span> ` : nothing
  return html`<table class="plain" id="past"><thead><tr><th>${t('service')}</th><th class="number">${t('past.then')}</th><th class="number">${t('past.now')}</th><th>${t('past.since')}</th></tr></thead>
    <tbody>${answer.services.map((s) => html`<tr>
      <td><a href=${link('past', [s.namespace, s.group, s.service], { at: answer.at })}>${name(s.service)}</a>
        ${place(s)}</td>
      <td class="number" data-label=${t('past.then')}>${s.difference === 'added' ? '–' : number(s.then)}</td><td class="number" data-label=${t('past.now')}>${s.difference === 'removed' ? '–' : number(s.now)}</td>
      <td>${s.difference === 'added' || s.difference === 'removed' ? mark(signs[s.difference], t(`past.service.${s.difference}`))
        : s.difference ? html`${count('added', s.added)}${count('removed', s.removed)}${count('changed', s.changed)}` : difference()}</td></tr>`)}</tbody></table>`
}

function instances(s, answer) {
  const total = answer.services[0]
  return html`${total ? html`<p>${t('past.counts', { then: total.then, now: total.now })}</p>` : nothing}
    <table class="plain" id="past"><thead><tr><th>${t('address')}</th><th>${t('past.then')}</th><th>${t('past.now')}</th><th>${t('past.since')}</th></tr></thead>
    <tbody>${answer.instances.map((i) => html`<tr>
      <td><a class="address" href=${instanceLink(s, i)}>${plain(endpoint(i))}</a> <small>${i.cluster === 'DEFAULT' ? nothing : i.cluster}</small></td>
      <td data-label=${t('past.then')}>${state(i.then, i.now)}</td><td data-label=${t('past.now')}>${state(i.now, i.then)}</td>
      <td>${difference(i.difference)} ${i.event ? html`<small>${time(i.event.time)} · ${cause(i.event.cause)}</small>` : nothing}</td></tr>`)}</tbody></table>`
}

// state shows an instance, with the metadata that differs from other, the same instance at another
// time.
function state(i, other) {
  if (!i) return html`<span class="muted">–</span>`
  const parts = []
  if (i.enabled === false) parts.push(mark('off', t('disabled')))
  if (i.weight === 0) parts.push(mark('off', t('drained')))
  else if (i.weight !== undefined && i.weight !== 1) parts.push(t('state.weight', { weight: i.weight }))
  const own = Object.entries(i.metadata ?? {}).filter(([key, value]) => other && other.weight !== undefined && other.metadata?.[key] !== value)
  return html`${i.healthy ? mark('ok', t('healthy')) : mark('bad', t('unhealthy'))} ${parts} ${own.map(([key, value]) => html`<small class="data"><bdi>${plain(`${key}=${shownValue(key, value)}`)}</bdi></small> `)}`
}
