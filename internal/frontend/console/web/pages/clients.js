import { html, nothing } from '../lit/lit-html.js'
import { namespace } from '../about.js'
import { get } from '../api.js'
import { rollcall } from '../commands.js'
import { changeAddress } from '../applications/address.js'
import { configLink } from '../configs/common.js'
import { serverText } from '../errors.js'
import { ago, lasting, number, t, when } from '../i18n.js'
import { Refresher } from '../live.js'
import { sdk } from '../instance.js'
import { namespaceBadge } from '../namespace.js'
import { may, mayChange } from '../rights.js'
import { instanceLink, link, rewrite, serviceLink } from '../route.js'
import { Rows } from '../rows.js'
import { endpoint, fault, mark, name, place, plain, restByCommand } from '../ui.js'

const pause = 5e3 // between updates
const protocols = ['grpc', 'http', 'udp']

// named replaces the name that a client sends, often "unknown", by that of its application.
const named = (c) => {
  const source = c.labels?.['app_rollcall.mirror']
  return { ...c, app: source ? t('clients.mirror', { source }) : c.application ?? c.app }
}

export default function clients(to, update) {
  return to.parts[0] ? one(to.parts[0], update) : all(to, update)
}

function all(to, update) {
  let query = Object.fromEntries(to.query)
  const rows = new Rows('clients', async (offset, limit) => {
    const a = await get('clients', { ...query.service && { namespace: '*', group: '*' }, ...query, within: namespace === '*' ? '' : namespace, offset, limit })
    return { items: a.clients.map(named), total: a.total }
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
        <thead><tr><th class="main">${t('client')}</th>${namespace === '*' ? html`<th class="home wide">${t('namespace')}</th>` : nothing}<th class="sdk wide">${t('sdk')}</th><th class="number wide">${t('instances')}</th><th class="number wide">${t('subscriptions')}</th><th class="health">${t('pushes')}</th><th class="time wider">${t('seen')}</th></tr></thead>
        ${rows.body((c, n) => html`<tr aria-rowindex=${n + 2}>
          <td class="main"><a class=${c.app ? '' : 'title address'} href=${link('clients', [c.id])}>${plain(c.app || c.address || c.id)}</a>${c.app ? html`<small class="address">${plain(c.ip || c.address)}</small>` : nothing}${namespace === '*' ? html`<span class="narrow">${badges(c)}</span>` : nothing}</td>
          ${namespace === '*' ? html`<td class="wide"><div class="marks">${badges(c)}</div></td>` : nothing}
          <td class="wide" title=${plain(c.agent ?? '')}>${plain(sdk(c.agent || t('unknown')))} <small>${c.protocol}</small></td>
          <td class="number wide">${number(c.registered)}</td><td class="number wide">${number(c.subscribed)}</td>
          <td class="health">${pushes(c.pushes)}</td>
          <td class="time wider">${c.sinceSeen === undefined ? nothing : ago(c.sinceSeen)}</td></tr>`)}
      </table>`}`,
  }
}

/**
 * Draws the namespaces that a client uses, or else the one that it states.
 * @param {{ namespaces: string[], namespace?: string }} c
 */
function badges(c) {
  return (c.namespaces.length ? c.namespaces : [c.namespace].filter(Boolean)).map((id) => namespaceBadge(id))
}

// pushes shows whether a client has acknowledged its pushes.
function pushes(p) {
  if (p.refused) return html`${mark('off', t('learned.never pushed to'))} <small title=${serverText(p.refused, p.refusedCode)}>${serverText(p.refused, p.refusedCode)}</small>`
  if (p.failed) return mark('bad', t('pushes.failed', { n: p.failed }))
  if (p.unacknowledged) return mark('warn', t('pushes.waiting', { time: lasting(p.waitingFor ?? 0) }))
  return p.acknowledgedAt ? html`${mark('ok', t('learned.acknowledged'))} <small>${p.lag ? t('learned.took', { time: lasting(p.lag) }) : ''}</small>` : nothing
}

function one(id, update) {
  let client
  let listeners // of configurations, at the address of the client
  let error
  const refresher = new Refresher(async () => {
    try {
      client = named(await get(`clients/${encodeURIComponent(id)}`))
      listeners = await listenersAt(client)
      error = undefined
    } catch (e) {
      error = e
    }
    update()
  })
  const timer = setInterval(() => refresher.request(), pause)
  const title = () => plain(client?.app || client?.address || id)
  return {
    title,
    refresh: () => refresher.request(),
    stop() {
      clearInterval(timer)
      refresher.stop()
    },
    render: () => html`<nav class="path" aria-label=${t('path')}><a href=${link('clients')}>${t('clients')}</a></nav>
      <div class="head"><h1 tabindex="-1">${title()}</h1>${client ? badges(client) : nothing}${client?.app ? html`<span class="address">${plain(client.ip || client.address || '')}</span>` : nothing}
        ${client?.instances.some(mayChange) ? html`<button @click=${() => changeAddress({ ip: client.instances[0].ip, port: client.instances[0].port, home: client.instances[0].namespace, done: () => refresher.request() })}>${t('address.client')}</button>` : nothing}</div>
      ${fault(error)}
      ${client ? details(client, listeners) : nothing}`,
  }
}

// listenersAt returns the listeners at the address of a client, or undefined if the user may not
// read all configurations of its namespace. SDKs have a separate connection for configurations.
async function listenersAt(c) {
  const namespace = c.namespace || c.namespaces[0] || 'public'
  if (!c.ip || !may('r', 'config', namespace, '*', '*')) return undefined
  const all = await get('configs/listeners', { namespace, address: c.ip })
  // Several programs may run at the address. A connection for configurations has its own listeners, and rollcall render those with its name.
  const isOwn = (l) => c.module === 'config' ? l.client === c.id : !c.app?.startsWith('render:') || l.app === c.app
  const listeners = all.listeners.filter(isOwn)
  return { listeners, total: all.total - (all.listeners.length - listeners.length) }
}

function details(c, listeners) {
  const fact = (label, value) => value && value !== nothing ? html`<div><dt>${label}</dt><dd>${value}</dd></div>` : nothing
  const list = (title, items, total, line = rollcall(['clients', c.id], { limit: total })) => html`<section><h2>${title}</h2><ul class="card lines">${items}
    ${total > items.length ? html`<li class="muted">${restByCommand(total - items.length, line)}</li>` : total ? nothing : html`<li class="muted">${t('none')}</li>`}</ul></section>`
  return html`<section class="card"><dl class="facts">
      ${fact(t('sdk'), html`${plain(sdk(c.agent || t('unknown')))}<small>${c.protocol}</small>`)}
      ${fact(t('address'), plain(c.address ?? ''))}${fact(t('client.member'), plain(c.member ?? ''))}
      ${fact(t('since'), c.since && when(c.since))}${fact(t('seen'), c.sinceSeen !== undefined && ago(c.sinceSeen))}
      ${fact(t('pushes'), pushes(c.pushes))}</dl>
      <p class="muted">${t('client.id')} <code>${plain(c.id)}</code></p></section>
    <div class="columns">
      ${list(t('clients.registered', { n: c.registered }), c.instances.map((i) => html`<li><span>
        <a class="address" href=${instanceLink(i, i)}>${plain(endpoint(i))}</a> <a href=${serviceLink(i)}>${name(i.service)}</a> ${place(i)}</span><span></span></li>`), c.registered)}
      ${list(t('clients.subscribed', { n: c.subscribed }), c.subscriptions.map((s) => html`<li><span>
        <a href=${serviceLink(s)}>${name(s.service)}</a> ${place(s)}</span><small>${plain(serverText(s.refused || s.problem || '', s.refusedCode ?? s.problemCode))}</small></li>`), c.subscribed)}
    </div>
    ${listeners?.total ? list(t('client.configs'), listeners.listeners.map((l) => html`<li><span><a href=${configLink(l)}>${name(l.dataId)}</a> ${place(l)}</span>
      <span>${l.rejected ? mark('bad', t('delivery.rejects')) : l.current ? mark(l.gray ? 'warn' : 'ok', t(l.gray ? 'gray' : 'learned.acknowledged')) : mark('warn', t('delivery.late'))}${l.version ? `v${l.version}` : nothing}</span></li>`), listeners.total,
    rollcall(['config', 'status'], { namespace: '*', ip: listeners.listeners[0]?.address, limit: listeners.total })) : nothing}`
}
