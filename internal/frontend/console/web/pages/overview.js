import { html, nothing } from '../lit/lit-html.js'
import { get } from '../api.js'
import { chart } from '../chart.js'
import { kind, subject, time } from '../event.js'
import { t, has, lasting, number, when } from '../i18n.js'
import { Refresher } from '../live.js'
import { link, serviceLink } from '../route.js'
import { fault, health, mark, name, place, plain, tile } from '../ui.js'

const few = 6 // entries of a short list
const notable = ['removed', 'unhealthy', 'override-set', 'override-dropped', 'expiry-held', 'switch-set', 'access-refused']
const pause = 10e3 // between updates of a quiet registry

export default function overview(_, update) {
  let answer
  let troubled
  let latest
  let error
  const refresher = new Refresher(async () => {
    try {
      [answer, troubled, latest] = await Promise.all([
        get('overview'), get('services', { namespace: '*', problems: true, order: 'problems', limit: few }), get('history', { kind: notable.join(), limit: few }),
      ])
      error = undefined
    } catch (e) {
      error = e
    }
    update()
  })
  const timer = setInterval(() => refresher.request(), pause)
  return {
    follow: {},
    title: () => t('overview'),
    refresh: () => refresher.request(),
    stop() {
      clearInterval(timer)
      refresher.stop()
    },
    render: () => html`<h1 tabindex="-1">${t('overview')}</h1>${fault(error)}${answer ? content(answer, troubled, latest.events) : nothing}`,
  }
}

function content(o, troubled, latest) {
  const sick = o.instances - o.healthy
  return html`
    ${o.warnings.length ? html`<ul class="warnings" aria-label=${t('warnings')}>${o.warnings.map(warning)}</ul>` : nothing}
    <section class="tiles" aria-label=${t('totals')}>
      ${tile(t('services'), o.services, t('overview.namespaces', { n: o.namespaces }), link('services'))}
      ${tile(t('instances'), o.instances, t('overview.healthy', { n: o.healthy }), link('services', [], { order: 'instances' }))}
      ${tile(t('overview.unhealthy'), sick, sick ? t('overview.find') : t('health.all'), link('services', [], { problems: true }), sick ? 'bad' : '')}
      ${tile(t('subscriptions'), o.subscribers, nothing, link('services', [], { order: 'subscribers' }))}
    </section>
    <div class="columns">
      <section><h2>${t('overview.troubled')}</h2>${troubled.total ? html`<ul class="card lines">${troubled.services.map((s) => html`<li><span><a href=${serviceLink(s, { problems: true })}>${name(s.service)}</a> ${place(s)}</span><span>${health(s)}</span></li>`)}
        ${troubled.total > few ? html`<li><a href=${link('services', [], { problems: true, order: 'problems' })}>${t('and.more', { n: troubled.total - few })}</a></li>` : nothing}</ul>`
        : html`<p class="card">${mark('ok', t(o.instances ? 'overview.well' : 'services.empty'))}</p>`}</section>
      <section><h2>${t('overview.latest')}</h2>${latest.length ? html`<ul class="card lines">${latest.map((e) => html`<li><span>${kind(e)} ${e.service ? subject(e) : plain(e.detail ?? '')}</span>${time(e.time)}</li>`)}</ul>` : html`<p class="card muted">${t('none')}</p>`}</section>
    </div>
    <div class="charts">${changes(o.minutes)}${pushes(o.minutes)}</div>
    ${sdks(o.clients)}`
}

function warning(w) {
  const values = { service: w.service?.service, time: w.time && when(w.time), free: w.free !== undefined && number(w.free / 2 ** 20) }
  const text = has(`warning.${w.kind}`) ? t(`warning.${w.kind}`, values) : w.text
  return html`<li title=${w.text}>${text} ${w.service ? html`<a href=${serviceLink(w.service)}>${t('look')}</a>` : nothing}</li>`
}

const sum = (list) => list.reduce((a, b) => a + b, 0)

function changes(minutes) {
  const of = (field) => minutes.map((m) => m[field])
  const all = of('changes')
  return chart(t('overview.changes'), t('overview.changes.summary', { n: sum(all), most: Math.max(...all) }), of('time'), [
    { label: t('kind.registered'), color: 'ok', values: of('registered') },
    { label: t('kind.removed'), color: 'bad', values: of('removed') },
    { label: t('kind.unhealthy'), color: 'warn', values: of('unhealthy') },
    { label: t('overview.others'), color: 'accent', values: minutes.map((m) => m.changes - m.registered - m.removed - m.unhealthy) },
  ])
}

function pushes(minutes) {
  const n = sum(minutes.map((m) => m.pushes))
  const mean = n ? sum(minutes.map((m) => m.pushes * m.pushTime)) / n : 0
  const slowest = Math.max(...minutes.map((m) => m.slowestPush))
  const summary = n ? t('overview.pushes.summary', { n, mean: lasting(mean), slowest: lasting(slowest) }) : t('overview.pushes.none')
  const of = (field) => minutes.map((m) => m.pushes ? m[field] : null)
  return chart(t('overview.pushes'), summary, minutes.map((m) => m.time), [
    { label: t('overview.mean'), color: 'accent', values: of('pushTime') },
    { label: t('overview.slowest'), color: 'warn', values: of('slowestPush') },
  ])
}

function sdks(clients) {
  if (!clients.length) return nothing
  return html`<section><h2>${t('overview.clients')}</h2>
    <table class="plain"><thead><tr><th>${t('sdk')}</th><th>${t('version')}</th><th class="number">${t('clients')}</th></tr></thead>
    <tbody>${clients.map((c) => html`<tr>
      <td><a href=${link('clients', [], { sdk: c.sdk, version: c.version })}>${plain(c.sdk || t('unknown'))}</a></td>
      <td>${plain(c.version ?? '')}</td><td class="number">${number(c.clients)}</td></tr>`)}</tbody></table></section>`
}
