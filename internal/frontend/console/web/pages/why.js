import { html, nothing } from '../lit/lit-html.js'
import { about, namespace as chosen, namespaceName } from '../about.js'
import { buttons } from '../actions.js'
import { get, ofService } from '../api.js'
import { rollcall, serviceName } from '../commands.js'
import { cause, kind, state, subject, time } from '../event.js'
import { ago, number, t } from '../i18n.js'
import { keeper, sdk, standing } from '../instance.js'
import { Refresher } from '../live.js'
import { manualLink } from '../manual.js'
import { namespaceBadge } from '../namespace.js'
import { problemList } from '../problems.js'
import { may, mayChange } from '../rights.js'
import { instanceLink, link, serviceLink } from '../route.js'
import { finding, summary, verdict } from '../summary.js'
import { command, endpoint, fault, health, name, place, plain } from '../ui.js'
import { metadataTable } from '../widgets.js'
import { learned, subscriberAddress } from './subscribers.js'

const most = 20 // candidates and subscribers that are shown

export default function why(to, update) {
  const [namespace = 'public', group = 'DEFAULT_GROUP', service = ''] = to.parts
  const s = { namespace, group, service }
  let instance = addressOf(to.query)
  let answer
  let error
  const refresher = new Refresher(async () => {
    const asked = instance
    try {
      const a = await get('explain', { ...ofService(s), ...asked, limit: most })
      if (asked !== instance) {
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
  let suggested = [] // services for the form, those with problems first
  let typed = ''
  const suggester = new Refresher(async () => {
    suggested = (await get('services', { namespace: chosen, search: typed, order: 'problems', limit: most }).catch(() => ({ services: [] }))).services
    update()
  })
  const suggest = (text) => {
    typed = text.trim().replace(/^.*?@@/, '')
    suggester.request()
  }
  const body = () => html`${fault(error)}${answer ? content(s, instance, answer) : nothing}`
  return {
    body,
    follow: service && { ...s, ip: instance.ip },
    title: () => service ? plain(instance.ip ? endpointOf(instance) : service) : t('why'),
    refresh: () => (service ? refresher : suggester).request(),
    turn(next) {
      instance = addressOf(next.query)
      answer = undefined
      refresher.request()
    },
    stop() {
      refresher.stop()
      suggester.stop()
    },
    render: () => html`
      ${service ? html`<nav class="path" aria-label=${t('path')}><a href=${link('services')}>${t('services')}</a> / ${name(namespaceName(namespace))} / ${name(group)} / <a href=${serviceLink(s)}>${name(service)}</a></nav>` : nothing}
      <div class="head"><h1 tabindex="-1">${service ? name(instance.ip ? endpointOf(instance) : service) : t('why')}</h1>${service ? namespaceBadge(namespace) : nothing}</div>
      ${service ? nothing : html`<p class="muted">${t('why.what')}</p>`}
      ${to.page === 'why' ? form(s, instance, suggested, suggest) : nothing}
      ${service ? nothing : troubled(suggested.filter((o) => o.problems || o.openProblem))}
      ${problemList(answer?.problem && { total: 1, problems: [answer.problem], time: Date.now() })}
      ${body()}`,
  }
}

function addressOf(query) {
  return { ip: query.get('ip') ?? '', port: query.get('port') ?? '', cluster: query.get('cluster') ?? '' }
}

function endpointOf(i) {
  return i.port ? endpoint(i) : i.ip
}

// parseAddress splits IP:PORT or [IPv6]:PORT. The port may be missing.
export function parseAddress(typed) {
  const text = typed.normalize('NFKC').replaceAll('。', '.') // Chinese keyboards type full-width punctuation
  const [, ip, port] = /^\[(.*)\](?::(\d+))?$/.exec(text) ?? /^([^:]*):(\d+)$/.exec(text) ?? [text, text]
  return { ip, port }
}

// lastSeen returns the newest entry of the history about a service or its instance, if there is one.
async function lastSeen(group, service, address) {
  const { events } = await get('history', { namespace: chosen, group: group || '*', service, ...address, order: 'newest', limit: 1 }).catch(() => ({ events: [] }))
  return events[0]
}

// findService returns the service of a name that has the address, or else the one that had it last. Among equals, it prefers the namespace near.
async function findService(near, group, service, address) {
  const { services } = await get('services', { namespace: chosen, group, search: service, limit: 1000 }).catch(() => ({ services: [] }))
  const rank = (o) => (o.namespace === near) + (o.group === 'DEFAULT_GROUP')
  const namesakes = services.filter((o) => o.service === service).sort((a, b) => rank(b) - rank(a))
  if (!address.ip) return namesakes[0] ?? lastSeen(group, service)
  for (const o of namesakes) {
    const answer = await get('explain', { ...ofService(o), ...address, limit: 1 }).catch(() => undefined)
    if (answer?.candidates.length) return o
  }
  return await lastSeen(group, service, address) ?? namesakes[0] ?? lastSeen(group, service)
}

// form shows the fields for the service and the address to explain.
function form(s, instance, suggested, suggest) {
  const submit = async (event) => {
    event.preventDefault()
    const data = new FormData(event.target)
    const [, group, service] = /^(?:(.*?)@@)?(.*)$/.exec(data.get('service').trim())
    const address = parseAddress(data.get('address').trim())
    const found = await findService(s.namespace, group, service, address)
    const readable = [s.namespace, ...about.namespaces.map((n) => n.id)].find((id) => may('r', 'naming', id))
    const parts = [found?.namespace ?? (chosen === '*' ? readable ?? s.namespace : chosen), found?.group ?? (group || 'DEFAULT_GROUP'), service]
    location.hash = link('why', parts, address)
  }
  return html`<form class="filters" @submit=${submit}>
    <label>${t('service')}<input name="service" required .value=${s.service ? serviceName(s) : ''} class="long" spellcheck="false" autocomplete="off" list="suggested"
      @input=${(event) => suggest(event.target.value)}></label>
    <datalist id="suggested">${[...new Set(suggested.map(serviceName))].map((value) => html`<option value=${value}></option>`)}</datalist>
    <label>${t('address')}<input name="address" .value=${instance.ip ? endpointOf(instance) : ''} placeholder=${t('why.address')} spellcheck="false"></label>
    <button class="primary">${t('explain')}</button></form>`
}

function troubled(services) {
  return services.length ? html`<section><h2>${t('why.troubled')}</h2><ul class="card lines">${services.map((o) => html`<li>
    <span><a href=${link('why', [o.namespace, o.group, o.service])}>${name(o.service)}</a> ${place(o)}</span><span>${health(o)}</span></li>`)}
    ${services.length === most ? html`<li><a href=${link('services', [], { problems: true })}>${t('applications.more')}</a></li>` : nothing}</ul></section>` : nothing
}

function content(s, instance, e) {
  const alone = instance.ip && e.candidates.length === 1 ? e.candidates[0] : undefined
  const words = [serviceName(s)]
  if (instance.ip) words.push(endpointOf(instance))
  return html`
    <section class="card answer ${tone(instance, e)}">${summary(s, instance.ip && endpointOf(instance), e).map((line, i) => i ? html`<p>${line}</p>` : html`<p><strong>${line}</strong></p>`)}</section>
    ${mismatches(e.candidates)}
    ${e.fetches?.length ? html`<section><h2>${t('why.fetches')}</h2><ul class="card lines">${e.fetches.map((f) => html`<li><span>${subject(f)}</span>${time(f.time)}</li>`)}</ul></section>` : nothing}
    ${alone ? facts(s, alone) : nothing}
    ${e.elsewhere?.length ? html`<p>${t('elsewhere')}</p><ul>${e.elsewhere.map((o) => html`<li><a href=${link('why', [o.namespace, o.group, o.service], instance)}>${name(serviceName(o))}</a> ${namespaceBadge(o.namespace)}</li>`)}</ul>` : nothing}
    <div class="columns">
      <section><h2>${t('why.timeline')}</h2>${timeline(e)}
        <p><a href=${serviceLink(s, { tab: 'history', ip: instance.ip && endpointOf(instance) })}>${t('why.all')}</a></p></section>
      <section><h2>${t('why.told')}</h2>${told(s, e.subscribers)}</section>
    </div>
    ${alone || !e.candidates.length ? nothing : candidates(s, e)}
    ${command(rollcall(['why', ...words], { namespace: s.namespace === 'public' ? '' : s.namespace }))}`
}

/**
 * Draws both addresses of each instance that was registered from a different address.
 * @param {{ ip: string, port: number, registeredFrom?: string[] }[]} instances
 */
function mismatches(instances) {
  const lines = instances.flatMap((i) => i.registeredFrom ? [t('why.from', { address: plain(endpoint(i)), from: plain(i.registeredFrom.join(', ')) })] : [])
  if (!lines.length) return nothing
  return html`<section class="card mismatches">${[...new Set(lines)].map((line) => html`<p>${line}</p>`)}
    <p class="muted">${t('why.from.normal')} ${manualLink('troubleshooting', t('why.from.manual'), 'some-calls-fail')}</p></section>`
}

// tone returns the colour of the answer.
function tone(instance, e) {
  const fine = e.candidates.filter((c) => finding(c) === 'sum.kept').length
  if (!fine) return e.candidates.some((c) => c.awaited && c.healthy) ? 'warn' : 'bad'
  return fine < e.candidates.length ? 'warn' : 'ok'
}

// facts shows the details of an instance, and the buttons to change it.
function facts(s, i) {
  const fact = (label, value) => value === '' || value === undefined ? nothing : html`<div><dt>${label}</dt><dd>${value}</dd></div>`
  return html`<section class="card">
    ${mayChange(s) ? html`<div class="actions" role="toolbar" aria-label=${t('actions')}>${buttons(s, [i])}</div>` : nothing}
    <dl class="facts">
      ${fact(t('state'), standing(i))}
      ${fact(t('weight'), number(i.weight, 2))}
      ${fact(t('cluster'), i.cluster)}
      ${fact(t('kind'), t(i.ephemeral ? 'ephemeral' : 'persistent'))}
      ${fact(t('client'), plain(keeper(i)))}
      ${fact(t('heartbeat'), i.sinceBeat === undefined ? '' : ago(i.sinceBeat))}
      ${fact(t('overridden'), i.override ? overridden(i.override) : '')}
    </dl></section>
    ${i.entries ? entries(i) : html`<section><h2>${t('metadata')}</h2>${metadataTable(i.metadata)}</section>`}`
}

/**
 * Draws each entry of an instance that callers get several times.
 * @param {{ owners: { client?: string }[], entries: { weight: number, enabled: boolean, metadata?: Record<string, string>, clients: string[] }[] }} i
 */
function entries(i) {
  return i.entries.map((entry, n) => html`<section class="entry"><h2>${t('entry.of', { place: n + 1, total: i.entries.length })}</h2>
    <div class="card"><dl class="facts">
      <div><dt>${t('client')}</dt><dd>${i.owners.filter((o) => entry.clients.includes(o.client ?? '')).map((o) => html`
        <div>${plain(keeper({ owners: [o] }))} <small>${name(o.client)}</small></div>`)}</dd></div>
      <div><dt>${t('state')}</dt><dd>${standing({ ...i, ...entry })}</dd></div>
      <div><dt>${t('weight')}</dt><dd>${number(entry.weight, 2)}</dd></div>
    </dl></div>
    ${metadataTable(entry.metadata)}</section>`)
}

function overridden(o) {
  const parts = []
  if (o.drained) parts.push(t('drained'))
  if ((o.drained ? o.keptWeight : o.weight) !== undefined) parts.push(t('weight'))
  if (o.enabled !== undefined) parts.push(t('state'))
  if (o.metadata || o.metadataRemoved?.length) parts.push(t('metadata'))
  return parts.join(', ')
}

function timeline(e) {
  if (!e.history.length) return html`<p class="muted">${t('history.none')}</p>`
  return html`<ol class="timeline">${e.history.map((event) => html`<li class=${event.seq === e.change?.seq ? 'current' : ''}>
    ${time(event.time)} <div>${kind(event)} ${event.instance && e.candidates.length !== 1 ? html`<code>${plain(endpoint(event.instance))}</code>` : nothing}
    <p>${cause(event.cause)}</p><p class="muted">${state(event)}</p></div></li>`)}</ol>`
}

function told(s, subscribers) {
  if (!subscribers.length) return html`<p class="muted">${t('subscribers.empty')}</p>`
  return html`<ul class="told">${subscribers.slice(0, most).map((r) => html`<li><span>${plain(r.app || sdk(r.agent ?? ''))} <small>${subscriberAddress(r)}</small></span> <span>${learned(r)}</span></li>`)}</ul>
    ${subscribers.length > most ? html`<p class="muted"><a href=${serviceLink(s, { tab: 'subscribers' })}>${t('and.more', { n: subscribers.length - most })}</a></p>` : nothing}`
}

// candidates shows for each instance whether a look-up returns it, and why.
function candidates(s, e) {
  return html`<section><h2>${t('why.lookup')}</h2><table class="plain">
    <thead><tr><th>${t('address')}</th><th>${t('why.given')}</th><th class="wide">${t('why.rule')}</th></tr></thead>
    <tbody>${e.candidates.map((c) => html`<tr>
      <td><a class="address" href=${instanceLink(s, c)}>${plain(endpoint(c))}</a></td>
      <td>${c.kept ? t('yes') : t('no')}</td><td class="wide">${plain(verdict(c.verdict))}</td></tr>`)}</tbody></table>
    ${e.omitted ? html`<p class="muted"><a href=${serviceLink(s)}>${t('and.more', { n: e.omitted })}</a></p>` : nothing}</section>`
}
