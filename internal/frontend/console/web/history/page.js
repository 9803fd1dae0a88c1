// The history: what happened to processes and configurations in a period, and which problems began.

/** @import { FieldEvent, Incident, Problems, Query, Route, Update } from '../types.js' */
/** @import { ProblemRow } from './types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { get } from '../api.js'
import { t, when } from '../i18n.js'
import { notices } from '../notices.js'
import { parseAddress } from '../pages/why.js'
import { Poller } from '../poller.js'
import { advance, link, rewrite } from '../route.js'
import { scope } from '../session.js'
import { damageNote, fault, more } from '../ui.js'
import { Feed } from './feed.js'
import { periodControl, timeOf } from './period.js'
import { HistoryTable } from './table.js'

const page = 100 // rows
const mostProblems = 200
const pause = 4e3 // ms between reads of the problems, which no event announces
const settled = 60e3 // ms after its end, a period gets no more entries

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

/**
 * Draws the tabs of the history: the list of changes, and the registry in the past.
 * @param {string} current
 */
export function views(current) {
  return html`<nav class="tabs" aria-label=${t('history')}>${['history', 'past'].map((key) => html`<a href=${link(key)} aria-current=${key === current ? 'page' : nothing}>${t(key === 'past' ? 'past' : 'history.changes')}</a>`)}</nav>`
}

/**
 * @param {Pick<Route, 'parts' | 'query'>} to has parts in the tab of a service
 * @param {Update} update
 */
export default function history(to, update) {
  const [namespace, group, service] = to.parts
  /** @type {Query} */
  const where = service ? { namespace, group, service } : scope()
  /** @type {Query} */
  let query = {}
  let shown = page
  const feed = new Feed(update)
  const table = new HistoryTable(update)
  /** @type {Poller<Problems>} */
  const problems = new Poller(() => get('problems', { ...where, ended: true, limit: mostProblems }), update, pause)
  /** @param {Query} next */
  const select = (next) => {
    query = next
    shown = page
    const isFiltered = service || query.service || query.dataId || query.ip || !showsProblems(query)
    feed.select(parameters(where, query), !!where.namespace && !isFiltered)
    update()
  }
  /** @type {(changes: Query, record?: (changes: Query) => void) => void} */
  const set = (changes, record = advance) => {
    record(changes)
    select({ ...query, ...changes })
  }
  const filters = filterFields(service ? ['ip', 'actor'] : ['service', 'dataId', 'ip', 'actor'], set)
  const timeline = () => {
    if (!feed.groups) return nothing
    const rows = [...problemRows(problems.answer, query, feed.edge), ...feed.groups].sort((a, b) => b.time - a.time)
    const suspects = (problems.answer?.incidents ?? []).flatMap((p) => p.config && !p.recovering ? [p.config] : [])
    const showOlder = () => {
      if (rows.length <= shown) feed.older()
      shown = Math.min(shown, rows.length) + page
      update()
    }
    return html`${rows.length ? table.render(rows.slice(0, shown), suspects) : html`<p class="empty">${t(feed.next ? 'history.none.yet' : 'history.none')}</p>`}
      ${more(feed.next || rows.length > shown, showOlder)}`
  }
  const body = () => html`
    <div class="filters history-filters" role="search">${periodControl(query, set)}${filters(query)}</div>
    ${fault(feed.error ?? problems.error)}
    ${limitNotes(feed, query, problems.answer)}
    ${feed.isPaused ? html`<p class="banner actions" role="status"><span>${t('history.paused')}</span><button @click=${() => select(query)}>${t('refresh')}</button></p>` : nothing}
    ${timeline()}`
  select(Object.fromEntries(to.query))
  problems.now()
  return {
    follow: scope(),
    title: () => t('history'),
    refresh() {
      const now = problems.answer?.time ?? 0
      const isSettled = feed.groups && timeOf(query.until, now) < now - settled
      if (!isSettled) feed.refresh()
    },
    /** @param {Route} next */
    turn: (next) => select(Object.fromEntries(next.query)),
    stop() {
      feed.stop()
      problems.stop()
    },
    render: () => html`<h1 tabindex="-1">${t('history')}</h1>${views('history')}${body()}`,
    body,
  }
}

/**
 * Returns the parameters of the server's history for the filters of the page.
 * @param {Query} where
 * @param {Query} query
 * @returns {Query}
 */
function parameters(where, query) {
  const usual = query.actor || query.dataId || query.ip && !where.service && !query.service ? [...quiet, ...accesses, 'config fetched'] : quiet
  return {
    ...query.service && { namespace: '*', group: '*' }, ...where, ...query, ...query.ip && parseAddress(query.ip),
    kind: query.kind === 'all' ? '' : query.kind || usual.join(), order: 'newest',
  }
}

/**
 * Returns a function that draws the filters.
 * @param {string[]} names of the text fields
 * @param {(changes: Query, record?: (changes: Query) => void) => void} set
 */
function filterFields(names, set) {
  let typed = { name: '', url: '' }
  // The first key adds a step to the browser's history, and further keys replace it. Back thus undoes a whole word.
  /** @param {FieldEvent} event */
  const onType = ({ target: { name, value } }) => {
    set({ [name]: value.trim() }, typed.name === name && typed.url === location.href ? rewrite : advance)
    typed = { name, url: location.href }
  }
  return (/** @type {Query} */ query) => {
    /** @type {(kind: string, label: string) => unknown} */
    const option = (kind, label) => html`<option value=${kind} .selected=${kind === (query.kind ?? '')}>${label}</option>`
    return html`${names.map((name) => html`<input type="text" name=${name} .value=${query[name] ?? ''} placeholder=${t(`history.${name}`)} aria-label=${t(`history.${name}`)}
        spellcheck="false" autocomplete="off" @input=${onType}>`)}
      <select name="kind" aria-label=${t('kind')} @change=${(/** @type {FieldEvent} */ event) => set({ kind: event.target.value })}>
        ${option('', t('history.quiet'))}${option('all', t('all'))}${option('audit', t('history.audit'))}
        ${Object.entries(kinds).map(([topic, list]) => html`<optgroup label=${t(`history.of.${topic}`)}>${list.map((k) => option(k, t(`kind.${k}`)))}</optgroup>`)}</select>`
  }
}

/**
 * Reports whether the filters can select problems, which have neither a user nor a kind of the history.
 * @param {Query} query
 */
function showsProblems({ actor, kind }) {
  return !actor && (!kind || kind === 'all')
}

/**
 * Returns the problems that match the filters and began in the period.
 * @param {Problems | undefined} answer
 * @param {Query} query
 * @param {number} edge the time back to which the entries were read
 * @returns {ProblemRow[]}
 */
function problemRows(answer, query, edge) {
  if (!answer || !showsProblems(query)) return []
  const since = Math.max(timeOf(query.since, answer.time) || 0, edge)
  const until = timeOf(query.until, answer.time) || Infinity
  /** @param {Incident} p */
  const matches = (p) => p.since >= since && p.since <= until &&
    (!query.service || [p.service, ...p.services ?? []].some((s) => s?.service === query.service)) &&
    (!query.dataId || p.config?.dataId === query.dataId) && (!query.ip || p.hosts?.includes(parseAddress(query.ip).ip))
  const open = answer.incidents ?? []
  // The services of one incident may recover one by one, and each is then listed as ended.
  const incidents = Map.groupBy([...open, ...answer.ended ?? []].filter(matches), (p) => `${p.incident ?? p.id} ${p.since}`)
  return [...incidents].map(([id, [problem]]) => ({ id, time: problem.since, problem, isOver: !open.includes(problem) }))
}

/**
 * Says what the timeline may lack.
 * @param {Feed} feed
 * @param {Query} query
 * @param {Problems} [problems]
 */
function limitNotes({ isDamaged, limits }, query, problems) {
  const hasTooMany = Math.max(problems?.incidents?.length ?? 0, problems?.ended?.length ?? 0) >= mostProblems
  return html`${damageNote(isDamaged)}
    ${limits.inapplicable?.length ? html`<p class="fault" role="status">${t('history.inapplicable')}</p>` : nothing}
    ${notices(limits.notices)}
    <p class="muted reach" role="status">${limits.begins ? html`<strong>${t('history.begins', { time: when(limits.begins) })}</strong>` : nothing}
      ${showsProblems(query) ? t(hasTooMany ? 'history.problems.many' : 'history.problems.old', { n: mostProblems }) : nothing}</p>`
}
