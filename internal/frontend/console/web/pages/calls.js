import { html, nothing, svg } from '../lit/lit-html.js'
import { namespace as chosen } from '../about.js'
import { get, ofService } from '../api.js'
import { mapTabs } from '../applications/map.js'
import { ofService as command, rollcall, serviceName } from '../commands.js'
import { t } from '../i18n.js'
import { Refresher } from '../live.js'
import { namespaceBadge } from '../namespace.js'
import { mayReadAll } from '../rights.js'
import { link, rewrite, serviceLink } from '../route.js'
import { command as shown, fault, health, name, place, plain, restByCommand, search } from '../ui.js'

const most = 12 // neighbours on each side, until more are asked for
const rows = 100 // services in the list
const height = 72 // of a neighbour, in pixels, as in console.css

// calls is the page that shows which applications subscribe to which services: a list of
// services, and for one of them its callers and the services that it calls.
export default function calls(to, update) {
  const [namespace, group, service] = to.parts
  const s = !service ? undefined : { namespace, group, service }
  let text = to.query.get('search') ?? ''
  let all = false
  let list
  let graph
  let own
  let error
  const refresher = new Refresher(async () => {
    const asked = text
    try {
      const answers = await Promise.all([
        get('calls', { search: text, within: chosen === '*' ? '' : chosen, limit: rows }),
        s && get('calls', ofService(s)),
        s && get('instances', { ...ofService(s), limit: 1 }).catch(() => undefined), // a service with subscribers only does not exist
      ])
      if (asked !== text) {
        refresher.request()
        return
      }
      [list, graph, own] = answers
      error = undefined
    } catch (e) {
      error = e
    }
    update()
  })
  const find = (value) => {
    text = value
    rewrite({ search: value })
    refresher.request()
  }
  return {
    follow: { kind: 'subscribed,unsubscribed' },
    title: () => s ? `${t('calls')} ${plain(service)}` : t('calls'),
    refresh: () => refresher.request(),
    turn(next) {
      text = next.query.get('search') ?? ''
      refresher.request()
    },
    stop: () => refresher.stop(),
    render: () => html`<h1 tabindex="-1">${t('calls')}</h1>${mapTabs('services')}<p class="muted">${t('calls.why')}</p>${fault(error)}
      ${list && !list.total && !text && !graph ? html`<p class="empty">${t('calls.none')}</p>` : list ? html`<div class="calls">
        <section class="chooser">${search(text, t('services.search'), find)}
          ${!list.total ? html`<p class="muted">${t(text ? 'services.none' : 'calls.none')}</p>` : nothing}
          <ul>${(list.services ?? []).map((o) => entry(o, s, text))}</ul>
          ${list.total > rows ? html`<p class="muted">${t('and.more.search', { n: list.total - rows })}</p>` : nothing}</section>
        ${graph ? neighbours(s, graph, own, all, () => { all = true; update() }) : list.total ? html`<p class="empty">${t('calls.choose')}</p>` : nothing}
      </div>${shown(s ? command('calls', s) : rollcall(['calls']))}` : nothing}`,
  }
}

const same = (a, b) => b && a.service === b.service && a.group === b.group && a.namespace === b.namespace

function callsLink(s, search) {
  return link('calls', [s.namespace, s.group, s.service], { search })
}

function entry(o, chosen, text) {
  return html`<li><a href=${callsLink(o, text)} aria-current=${same(o, chosen) ? 'true' : nothing}><span>${name(o.service)} ${place(o)}</span>
    <small>${t('calls.counts', { callers: o.callers, callees: o.callees })}</small></a></li>`
}

// neighbours draws a service with its callers on the left and the services that it calls on the
// right.
function neighbours(s, graph, own, all, showAll) {
  const callers = graph.callers ?? []
  const callees = graph.callees ?? []
  const unlisted = (graph.totalCallers ?? 0) + (graph.totalCallees ?? 0) - callers.length - callees.length
  const cut = (list) => all ? list : list.slice(0, most)
  const left = cut(callers).map((c) => node(c.services?.length ? callsLink(c.services[0]) : undefined, c.name,
    c.services?.length > 1 ? t('calls.provides', { n: c.totalServices ?? c.services.length }) : t('clients.count', { n: c.clients }), c.clients))
  const right = cut(callees).map((c) => node(callsLink(c), c.service,
    c.instances ? t('calls.healthy', { healthy: c.healthy, n: c.instances }) : t('health.empty'), c.clients, c.healthy === c.instances && c.instances ? 'ok' : 'bad'))
  const more = (list) => !all && list.length > most ? html`<li class="rest"><button @click=${showAll}>${t('and.more', { n: list.length - most })}</button></li>` : nothing
  const sizes = [left, right].map((list, i) => list.length + ([callers, callees][i].length > list.length ? 1 : 0))
  return html`<section class="graph" aria-label=${plain(s.service)}>
    <div class="side callers"><h2>${t('calls.callers', { n: graph.totalCallers ?? callers.length })}</h2>
      ${callers.length ? html`<ul>${left.map((n) => n.item)}${more(callers)}</ul>` : html`<p class="muted">${t('subscribers.empty')}</p>`}</div>
    ${edges(left, sizes[0], Math.max(...sizes), false)}
    <div class="centre"><a href=${serviceLink(s)}><strong>${name(s.service)}</strong>${namespaceBadge(s.namespace)}
      <span>${own ? html`${t('count.instances', { n: own.summary.instances })}<br>${health(own.summary)}` : t('health.empty')}</span></a></div>
    ${edges(right, sizes[1], Math.max(...sizes), true)}
    <div class="side callees"><h2>${t('calls.callees', { n: graph.totalCallees ?? callees.length })}</h2>
      ${callees.length ? html`<ul>${right.map((n) => n.item)}${more(callees)}</ul>` : html`<p class="muted">${t(mayReadAll() ? 'calls.nothing' : 'calls.nothing.visible')}</p>`}</div>
  </section>${all && unlisted > 0 ? html`<p class="muted">${restByCommand(unlisted, rollcall(['calls', serviceName(s)], { namespace: s.namespace, limit: 10_000 }))}</p>` : nothing}`
}

function node(href, title, note, clients, sign = '') {
  const body = html`<strong>${name(title)}</strong><small>${note}</small>`
  return { clients, sign, item: html`<li class=${sign}>${href ? html`<a href=${href} title=${plain(title)}>${body}</a>` : html`<span title=${plain(title)}>${body}</span>`}</li>` }
}

// edges draws the lines between the service and one side. The lists are centred beside it.
function edges(nodes, size, largest, outwards) {
  const all = Math.max(largest, 2) * height
  const lines = nodes.map((n, i) => {
    const y = all / 2 + (i - (size - 1) / 2) * height
    const [from, to] = outwards ? [all / 2, y] : [y, all / 2]
    return svg`<path class=${n.sign} d="M0 ${from} C50 ${from} 50 ${to} 100 ${to}" stroke-width=${Math.min(5, 1.5 + Math.log10(n.clients))} vector-effect="non-scaling-stroke"></path>`
  })
  return html`<svg class="edges" viewBox="0 0 100 ${all}" height=${all} preserveAspectRatio="none" aria-hidden="true">${lines}</svg>`
}
