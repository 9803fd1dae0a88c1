// The history: what happened to processes and configurations in a period, and which problems were open.

/** @import { FieldEvent, Query, Route, Update } from '../types.js' */
/** @import { ProblemHistory } from './types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { t, when } from '../i18n.js'
import { notices } from '../notices.js'
import { parseAddress } from '../pages/why.js'
import { advance, link, rewrite } from '../route.js'
import { scope } from '../session.js'
import { damageNote, fault, more } from '../ui.js'
import { Feed } from './feed.js'
import { periodControl, timeOf } from './period.js'
import { ProblemFeed } from './problemfeed.js'
import { allProblems, pastProblems } from './problems.js'
import { HistoryTable } from './table.js'

const page = 100 // rows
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
  const problems = new ProblemFeed(where, update)
  /** @param {Query} next */
  const select = (next) => {
    query = next
    shown = page
    const isFiltered = service || query.service || query.dataId || query.ip || !showsProblems(query)
    const params = parameters(where, query)
    if (query.kind !== 'problem') feed.select(params, !!where.namespace && !isFiltered)
    problems.select(showsProblems(query) ? params : undefined)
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
    const rows = [...problems.rows(feed.edge), ...feed.groups].sort((a, b) => b.time - a.time)
    const showOlder = () => {
      if (rows.length <= shown) feed.older()
      shown = Math.min(shown, rows.length) + page
      update()
    }
    return html`${rows.length ? table.render(rows.slice(0, shown), problems.suspects()) : html`<p class="empty">${t(feed.next ? 'history.none.yet' : 'history.none')}</p>`}
      ${more(feed.next || rows.length > shown, showOlder)}`
  }
  const changes = () => html`
    ${limitNotes(feed, problems.answer)}
    ${pastProblems(problems.answer, () => set({ kind: 'problem' }))}
    ${feed.isPaused ? html`<p class="banner actions" role="status"><span>${t('history.paused')}</span><button @click=${() => select(query)}>${t('refresh')}</button></p>` : nothing}
    ${timeline()}`
  const onlyProblems = () => showsProblems(query) ? allProblems(problems.answer) : html`<p class="empty">${t('history.none')}</p>`
  const body = () => html`
    <div class="filters history-filters" role="search">${periodControl(query, set)}${filters(query)}</div>
    ${fault(feed.error ?? problems.error)}${damageNote(feed.isDamaged || problems.answer?.damaged)}
    ${query.kind === 'problem' ? onlyProblems() : changes()}`
  select(Object.fromEntries(to.query))
  return {
    follow: scope(),
    title: () => t('history'),
    refresh() {
      const now = problems.time
      const isSettled = feed.groups && timeOf(query.until, now) < now - settled
      if (!isSettled && query.kind !== 'problem') feed.refresh()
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
        ${option('', t('history.quiet'))}${option('all', t('all'))}${option('problem', t('review.only'))}${option('audit', t('history.audit'))}
        ${Object.entries(kinds).map(([topic, list]) => html`<optgroup label=${t(`history.of.${topic}`)}>${list.map((k) => option(k, t(`kind.${k}`)))}</optgroup>`)}</select>`
  }
}

/**
 * Reports whether the filters can select problems, which have no user.
 * @param {Query} query
 */
function showsProblems({ actor, kind }) {
  return !actor && (!kind || kind === 'all' || kind === 'problem')
}

/**
 * Says what the timeline may lack.
 * @param {Feed} feed
 * @param {ProblemHistory} [problems]
 */
function limitNotes({ groups, limits }, problems) {
  const { begins = 0, omitted } = problems ?? {}
  const hasEarlierRows = groups?.some((g) => g.time < begins - settled)
  return html`${limits.inapplicable?.length ? html`<p class="fault" role="status">${t('history.inapplicable')}</p>` : nothing}
    ${notices(limits.notices)}
    <p class="muted reach" role="status">${limits.begins ? html`<strong>${t('history.begins', { time: when(limits.begins) })}</strong>` : nothing}
      ${hasEarlierRows ? t('review.begins', { time: when(begins) }) : nothing} ${omitted ? t('review.omitted', { n: omitted }) : nothing}</p>`
}
