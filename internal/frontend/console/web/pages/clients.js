import { html, nothing } from '../lit/lit-html.js'
import { namespace } from '../about.js'
import { get } from '../api.js'
import { ago, lasting, number, t, when } from '../i18n.js'
import { Refresher } from '../live.js'
import { sdk } from '../instance.js'
import { instanceLink, link, rewrite, serviceLink } from '../route.js'
import { Rows } from '../rows.js'
import { endpoint, fault, mark, name, plain } from '../ui.js'

const pause = 5e3 // between updates
const protocols = ['grpc', 'http', 'udp']

export default function clients(to, update) {
  return to.parts[0] ? one(to.parts[0], update) : all(to, update)
}

function all(to, update) {
  let query = Object.fromEntries(to.query)
  const rows = new Rows('clients', async (offset, limit) => {
    const a = await get('clients', { ...query.service && { namespace: '*', group: '*' }, ...query, within: namespace === '*' ? '' : namespace, offset, limit })
    return { items: a.clients, total: a.total }
  }, (c) => c.id, update)
  const timer = setInterval(() => rows.refresh(), pause)
  const set = (event) => {
    const { name, value } = event.target
    query = { ...query, [name]: value.trim() }
    rewrite({ [name]: value.trim() })
    rows.restart()
  }
  return {
    title: () => t('clients'),
    refresh: () => rows.refresh(),
    turn(next) {
      query = Object.fromEntries(next.query)
      rows.restart()
    },
    stop() {
      clearInterval(timer)
      rows.stop()
    },
    render: () => html`<h1 tabindex="-1">${t('clients')}</h1>
      <form class="filters" role="search" @submit=${(event) => event.preventDefault()}>
        <label>${t('clients.search')}<input name="search" type="search" .value=${query.search ?? ''} spellcheck="false" @input=${set}></label>
        <label>${t('sdk')}<input name="sdk" .value=${query.sdk ?? ''} spellcheck="false" @input=${set}></label>
        <label>${t('version')}<input name="version" .value=${query.version ?? ''} size="8" spellcheck="false" @input=${set}></label>
        <label>${t('service')}<input name="service" .value=${query.service ?? ''} spellcheck="false" @input=${set}></label>
        <label>${t('protocol')}<select name="protocol" @change=${set}><option value="">${t('all')}</option>
          ${protocols.map((p) => html`<option value=${p} ?selected=${p === query.protocol}>${p}</option>`)}</select></label>
        <output>${rows.total === undefined ? '' : t('clients.count', { n: rows.total })}</output>
      </form>
      ${fault(rows.error)}
      ${rows.total === 0 ? html`<p class="empty">${t('clients.none')}</p>` : html`<table id="clients" class="long" aria-rowcount=${(rows.total ?? 0) + 1}>
        <thead><tr><th class="main">${t('client')}</th><th class="sdk wide">${t('sdk')}</th><th class="number wide">${t('instances')}</th><th class="number wide">${t('subscriptions')}</th><th class="health">${t('pushes')}</th><th class="time wider">${t('seen')}</th></tr></thead>
        ${rows.body((c, n) => html`<tr aria-rowindex=${n + 2}>
          <td class="main"><a class=${c.app ? '' : 'title address'} href=${link('clients', [c.id])}>${plain(c.app || c.address || c.id)}</a>${c.app ? html`<small class="address">${plain(c.ip || c.address)}</small>` : nothing}</td>
          <td class="wide" title=${plain(c.agent ?? '')}>${plain(sdk(c.agent || t('unknown')))} <small>${c.protocol}</small></td>
          <td class="number wide">${number(c.registered)}</td><td class="number wide">${number(c.subscribed)}</td>
          <td class="health">${pushes(c.pushes)}</td>
          <td class="time wider">${c.sinceSeen === undefined ? nothing : ago(c.sinceSeen)}</td></tr>`)}
      </table>`}`,
  }
}

// pushes shows whether a client has acknowledged its pushes.
function pushes(p) {
  if (p.refused) return html`${mark('off', t('learned.never pushed to'))} <small title=${p.refused}>${p.refused}</small>`
  if (p.failed) return mark('bad', t('pushes.failed', { n: p.failed }))
  if (p.unacknowledged) return mark('warn', t('pushes.waiting', { time: lasting(p.waitingFor ?? 0) }))
  return p.acknowledgedAt ? html`${mark('ok', t('learned.acknowledged'))} <small>${p.lag ? t('learned.took', { time: lasting(p.lag) }) : ''}</small>` : nothing
}

function one(id, update) {
  let client
  let error
  const refresher = new Refresher(async () => {
    try {
      client = await get(`clients/${encodeURIComponent(id)}`)
      error = undefined
    } catch (e) {
      error = e
    }
    update()
  })
  const timer = setInterval(() => refresher.request(), pause)
  const fact = (label, value) => value ? html`<div><dt>${label}</dt><dd>${value}</dd></div>` : nothing
  return {
    title: () => plain(client?.address || id),
    refresh: () => refresher.request(),
    stop() {
      clearInterval(timer)
      refresher.stop()
    },
    render: () => html`<nav class="path" aria-label=${t('path')}><a href=${link('clients')}>${t('clients')}</a></nav>
      <h1 tabindex="-1">${plain(client?.address || id)}</h1>
      ${fault(error)}
      ${client ? html`<section class="card"><dl class="facts">
        ${fact(t('sdk'), plain(client.agent || `${client.sdk ?? ''} ${client.version ?? ''}`))}
        ${fact(t('protocol'), client.protocol)}${fact(t('client.id'), html`<code>${plain(client.id)}</code>`)}
        ${fact(t('app'), plain(client.app ?? ''))}${fact(t('since'), client.since && when(client.since))}
        ${fact(t('pushes'), pushes(client.pushes))}</dl></section>
        <div class="columns">
          <section><h2>${t('clients.registered', { n: client.registered })}</h2><ul class="card">${client.instances.map((i) => html`<li>
            <a class="address" href=${instanceLink(i, i)}>${plain(endpoint(i))}</a> <a href=${serviceLink(i)}>${name(i.service)}</a></li>`)}</ul></section>
          <section><h2>${t('clients.subscribed', { n: client.subscribed })}</h2><ul class="card">${client.subscriptions.map((s) => html`<li>
            <a href=${serviceLink(s)}>${name(s.service)}</a> <small>${s.refused || s.problem || ''}</small></li>`)}</ul></section>
        </div>` : nothing}`,
  }
}
