import { html, nothing } from '../lit/lit-html.js'
import { namespace, namespaceName, problemCounts } from '../about.js'
import { openNote } from '../anonymous.js'
import { get } from '../api.js'
import { changeList } from '../applications/changes.js'
import { appLines, mapLink } from '../applications/common.js'
import { worstOutage } from '../applications/neighbours.js'
import { outages, Picture } from '../applications/picture.js'
import { TimelineCard } from '../applications/timeline.js'
import { chart } from '../chart.js'
import { t, lasting, number } from '../i18n.js'
import { Poller } from '../poller.js'
import { noteList, problemList, ProblemReader } from '../problems.js'
import { SilenceList } from '../silences.js'
import { link } from '../route.js'
import { may, mayReadAll } from '../rights.js'
import { fault, mark, plain, tile } from '../ui.js'
import { welcome } from '../welcome.js'

const few = 6 // entries of a short list
const notable = ['registered', 'removed', 'unhealthy', 'healthy', 'override-set', 'override-dropped', 'expiry-held', 'switch-set', 'config-changed']
const pause = 8e3 // between updates of a quiet registry
const mostBoxes = 60 // a larger map would push the rest of the page out of sight

export default function overview(_, update) {
  const where = { namespace }
  const reader = new Poller(async () => {
    const [totals, applications, map, latest, configs, whole] = await Promise.all([
      get('overview', where), get('applications', { ...where, limit: few }), get('applications/map', { ...where, limit: 500 }), get('applications/changes', { ...where, limit: few }),
      may('r', 'config', where.namespace) && get('configs', { ...where, limit: 1 }),
      where.namespace !== '*' && mayReadAll() && get('overview'), // activity and clients are counted only for the whole server
    ])
    return { totals, applications, map, latest, configs, whole: whole || totals }
  }, update, pause)
  const timeline = new TimelineCard(where, update)
  const picture = new Picture(update)
  const problems = new ProblemReader({ ...where, limit: '10' }, (changed) => {
    if (!changed) return update()
    reader.now()
    timeline.soon()
    update()
  })
  const silences = new SilenceList(namespace, update)
  return {
    follow: { kind: notable.join() },
    title: () => t('overview'),
    refresh: () => reader.request(),
    stop() {
      reader.stop()
      timeline.stop()
      problems.stop()
      silences.stop()
    },
    render: () => html`<div class="head"><h1 tabindex="-1">${t('overview')}</h1><p class="muted">${namespaceName(namespace)}</p>${elsewhere()}</div>
      ${openNote()}${fault(reader.error)}${problemList(problems.answer)}${reader.answer ? content(reader.answer, problems.answer, picture, timeline, silences) : nothing}`,
  }
}

const all = (page, query) => link(page, [], { namespace, ...query })

// elsewhere links to the problems that the choice of a namespace hides.
function elsewhere() {
  const { problems, elsewhere: n } = problemCounts()
  return n ? html`<a class="elsewhere push" href=${link('overview', [], { namespace: '*' })}>${t(problems ? 'problems.elsewhere.more' : 'problems.elsewhere', { n })}</a>` : nothing
}

function content({ totals: o, applications, map, latest, configs, whole }, problems, picture, timeline, silences) {
  const steps = () => welcome(t(o.services ? 'welcome.title' : 'services.empty'))
  if (!o.instances && !configs?.total && !applications.total) return html`${noteList(problems)}${steps()}${silences.render()}`
  const troubled = applications.applications.filter((a) => a.severity || a.processes.available < a.processes.total)
  return html`
    ${tiles(o, applications, configs)}
    ${o.instances || troubled.length || whole.clients.length ? nothing : steps()}
    ${map.total ? html`<section class="card map-card brief"><div class="head"><h2>${t('map')}</h2>
        <p>${map.applications.some((a) => a.down) ? outages(map, (a) => mapLink(a)) : troubled.length && !problems?.total ? nothing : reassurance(o, problems)}</p>
        <a class="push" href=${all('map')}>${t('map.show')}</a></div>
      ${map.total > mostBoxes ? worstOutage(map, (a) => mapLink(a)) : picture.render(map, (a) => mapLink(a))}</section>` : nothing}
    ${troubled.length ? html`<section><h2>${t('overview.troubled')}</h2><ul class="card lines">${appLines(troubled)}
      ${troubled.length === few ? html`<li><a href=${all('applications', { problems: true })}>${t('applications.more')}</a></li>` : nothing}</ul></section>` : nothing}
    <div class="columns">${timeline.render()}<section><h2>${t('overview.latest')}</h2>${changeList(latest, true)}</section></div>
    ${noteList(problems)}${silences.render()}
    ${whole !== o && (whole.minutes.length || whole.clients.length) ? html`<p class="muted">${t('overview.whole')}</p>` : nothing}
    ${whole.minutes.length ? html`<div class="charts">${changes(recent(whole.minutes))}${pushes(recent(whole.minutes))}</div>` : nothing}
    ${sdks(whole.clients)}`
}

function tiles(o, { total, namespaces, processes: size }, configs) {
  const failed = size.unhealthy + size.missing
  const lost = [size.unhealthy && t('health.unhealthy', { n: size.unhealthy }), size.missing && t('health.missing', { n: size.missing })].filter(Boolean).join(' · ')
  return html`<section class="tiles" aria-label=${t('totals')}>
    ${tile(t('applications.noun'), total, namespace === '*' ? t('overview.namespaces', { n: namespaces }) : nothing, all('applications'))}
    ${tile(t('overview.available'), `${number(size.available)}/${number(size.total)}`, lost || (size.stopped ? t('app.stopped.count', { n: size.stopped }) : nothing),
      all('applications', { problems: size.available < size.total }), failed ? 'bad' : '')}
    ${tile(t('services.noun'), o.services, t('overview.registrations', { n: o.instances }), all('services'))}
    ${tile(t('subscriptions'), o.subscribers, nothing, all('services', { order: 'subscribers' }))}
    ${configs ? tile(t('configs.noun'), configs.total, nothing, all('configs')) : nothing}
  </section>`
}

// reassurance says that all is well, unless there are problems or they are not known.
function reassurance(o, problems) {
  const open = problems?.totalIncidents ?? problems?.total
  if (open && open === problems.silenced) return mark('off', t('problems.quiet', { n: open }))
  if (open) return mark(problemCounts().critical ? 'bad' : 'warn', t('problems.count', { n: open - (problems.silenced ?? 0) }))
  if (!problems || problems.unanswered) return mark('off', t('problems.unknown'))
  return mark('ok', t(o.instances ? 'overview.well' : 'services.empty'))
}

// recent leaves out the empty minutes at the beginning, in which the server may not have run.
const recent = (minutes) => minutes.slice(minutes.findIndex((m) => m.changes || m.pushes))

const sum = (list) => list.reduce((a, b) => a + b, 0)

function changes(minutes) {
  const of = (field) => minutes.map((m) => m[field])
  const all = of('changes')
  return chart(t('overview.changes'), t('overview.changes.summary', { n: sum(all), most: Math.max(...all) }), of('time'), [
    { label: t('kind.registered'), color: 'c0', values: of('registered') },
    { label: t('kind.removed'), color: 'c1', values: of('removed') },
    { label: t('kind.unhealthy'), color: 'c2', values: of('unhealthy') },
    { label: t('overview.others'), color: 'c5', values: minutes.map((m) => m.changes - m.registered - m.removed - m.unhealthy) },
  ], true)
}

function pushes(minutes) {
  const n = sum(minutes.map((m) => m.pushes))
  const mean = n ? sum(minutes.map((m) => m.pushes * m.pushTime)) / n : 0
  const slowest = Math.max(...minutes.map((m) => m.slowestPush))
  const summary = n ? t('overview.pushes.summary', { n, mean: lasting(mean), slowest: lasting(slowest) }) : t('overview.pushes.none')
  const of = (field) => minutes.map((m) => m.pushes ? m[field] : null)
  return chart(t('overview.pushes'), summary, minutes.map((m) => m.time), [
    { label: t('overview.mean'), color: 'c0', values: of('pushTime') },
    { label: t('overview.slowest'), color: 'c3', values: of('slowestPush') },
  ])
}

function sdks(clients) {
  if (!clients.length) return nothing
  return html`<section><h2>${t('overview.clients')}</h2>
    <table class="plain"><thead><tr><th>${t('sdk')}</th><th>${t('version')}</th><th class="number">${t('clients')}</th></tr></thead>
    <tbody>${clients.map((c) => html`<tr>
      <td><a href=${link('clients', [], { namespace: '*', sdk: c.sdk, version: c.version })}>${plain(c.sdk || t('unknown'))}</a></td>
      <td>${plain(c.version ?? '')}</td><td class="number">${number(c.clients)}</td></tr>`)}</tbody></table></section>`
}
