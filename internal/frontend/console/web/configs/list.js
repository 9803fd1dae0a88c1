// The list of configurations.

/** @import { Config, FieldEvent, Query, Route, Update } from '../types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { namespace } from '../about.js'
import { get } from '../api.js'
import { serverText } from '../errors.js'
import { short, t, when } from '../i18n.js'
import { namespaceBadge } from '../namespace.js'
import { problemList, ProblemReader } from '../problems.js'
import { may } from '../rights.js'
import { link, rewrite } from '../route.js'
import { Rows } from '../rows.js'
import { onlyHereBadge } from '../sites.js'
import { fault, name, plain, say, search } from '../ui.js'
import { placeCell, placeHeader, sorter } from '../widgets.js'
import { authorOf, configLink, idOf, types } from './common.js'
import { exportNamespace, exportSelection } from './export.js'
import { Hits } from './hits.js'
import { noteOf } from './notes.js'
import { revealButton } from './reveal.js'
import { copy, importArchive, remove } from './transfer.js'

const most = 10_000 // configurations in one answer

/**
 * Converts the query of the URL to the filter of the API.
 * @param {Query} query
 * @returns {Query}
 */
function filterOf({ search: text, contents, group, app, tag, type, gray, deleted, hideFrameworks }) {
  const field = contents ? 'text' : text?.includes('*') ? 'dataId' : 'search'
  return { [field]: text, group: group && (group.includes('*') ? group : `*${group}*`), app, tag, type, gray, deleted, hideFrameworks }
}

/**
 * @param {Route} to
 * @param {Update} update
 */
export default function configs(to, update) {
  /** @type {Query} */
  let query = Object.fromEntries(to.query)
  /** @type {Map<string, Config>} */
  const picked = new Map()
  /** @type {(offset: number, limit: number) => Promise<{ items: Config[], total: number }>} */
  const read = async (offset, limit) => {
    const answer = await get('configs', { namespace, ...filterOf(query), order: query.order, offset, limit })
    return { items: answer.configs, total: answer.total }
  }
  const rows = new Rows('configs', read, idOf, update)
  const hits = new Hits(update)
  const problems = new ProblemReader({ namespace, kind: 'harmful-version,rollout-unfinished', limit: '3' }, () => update())
  /** @param {Query} changes */
  const set = (changes) => {
    query = { ...query, ...changes }
    picked.clear()
    rewrite(changes)
    rows.restart()
    update()
  }
  /** @type {(list: Config[], on: boolean) => void} */
  const pick = (list, on) => {
    for (const c of list) {
      if (on) picked.set(idOf(c), c)
      else picked.delete(idOf(c))
    }
    update()
  }
  const pickNone = () => pick([...picked.values()], false)
  const pickAll = () => read(0, most).then(({ items }) => pick(items, true), (error) => say(error.message))
  /** @type {(field: string) => unknown} */
  const check = (field) => html`<label class="check"><input type="checkbox" name=${field} .checked=${!!query[field]}
    @change=${(/** @type {FieldEvent} */ event) => set({ [field]: event.target.checked ? 'true' : '' })}>${t(`configs.${field}`)}</label>`
  /** @type {(field: string, label: string) => unknown} */
  const input = (field, label) => html`<input name=${field} .value=${query[field] ?? ''} placeholder=${label} aria-label=${label} spellcheck="false"
    @input=${(/** @type {FieldEvent} */ event) => set({ [field]: event.target.value.trim() })}>`
  const hasMore = () => ['app', 'tag', 'type', 'gray', 'deleted', 'hideFrameworks'].some((field) => query[field])
  let expanded = hasMore()
  const writer = may('w', 'config', namespace)
  const create = link('config', [], { namespace })

  const filters = () => html`<form class="filters" role="search" ?inert=${picked.size > 0} @submit=${(/** @type {Event} */ event) => event.preventDefault()}>
    ${search(query.search ?? '', t(query.contents ? 'configs.search.contents' : 'configs.search'), (/** @type {string} */ text) => set({ search: text }))}
    ${check('contents')}
    ${input('group', t('group'))}
    ${expanded ? nothing : html`<button type="button" class="quiet" @click=${() => { expanded = true; update() }}>${t('filters.more')}</button>`}
    ${query.contents ? revealButton() : nothing}
    <output>${rows.total === undefined ? '' : t('configs.count', { n: rows.total })}</output>
    ${expanded ? html`<div class="filters">${input('app', t('app'))}${input('tag', t('tags'))}
      <select name="type" aria-label=${t('type')} @change=${(/** @type {FieldEvent} */ event) => set({ type: event.target.value })}>
        <option value="">${t('types.all')}</option>${types.map((type) => html`<option ?selected=${type === query.type}>${type}</option>`)}</select>
      ${check('gray')}${check('deleted')}${check('hideFrameworks')}</div>` : nothing}</form>`

  const selection = () => [...picked.values()].filter((c) => c.change !== 'deleted')
  const exportShown = () => picked.size ? exportSelection(selection()) : exportNamespace(filterOf(query))
  const cannotExport = () => picked.size > 0 && !selection().length

  const actions = () => {
    const list = selection()
    return html`<div class="actions" role="toolbar" aria-label=${t('actions')}><span>${t('picked', { n: picked.size })}</span>
      <button ?disabled=${cannotExport()} @click=${exportShown}>${t('export')}</button>
      ${may('w', 'config') ? html`<button ?disabled=${!list.length} @click=${() => copy(list, undefined, pickNone)}>${t('copy.to')}</button>` : nothing}
      ${list.length && list.every((c) => c.writable) ? html`<button class="danger" @click=${() => remove(list, pickNone)}>${t('delete')}</button>` : nothing}
      <button class="quiet" @click=${pickNone}>${t('pick.none')}</button></div>`
  }

  const table = () => {
    const header = sorter(query, 'name', set, false)
    return html`<table id="configs" class="long" aria-rowcount=${(rows.total ?? 0) + 1}><thead><tr>
      <th class="pick"><input type="checkbox" aria-label=${t('pick.all')} .checked=${picked.size > 0} .indeterminate=${picked.size > 0 && picked.size < rows.total}
        @change=${picked.size ? pickNone : pickAll}></th>
      ${header('name', 'Data ID', 'main')}${placeHeader()}<th class="type wider">${t('type')}</th><th class="version">${t('version')}</th>${header('changed', t('changed'), 'author wide')}</tr></thead>
      ${rows.body((/** @type {Config} */ c, /** @type {number} */ n) => html`<tr aria-rowindex=${n + 2}>
        <td class="pick"><input type="checkbox" aria-label=${t('pick', { what: plain(c.dataId) })} .checked=${picked.has(idOf(c))}
          @change=${(/** @type {FieldEvent} */ event) => pick([c], event.target.checked)}></td>${cells(c, hits)}</tr>`)}</table>`
  }

  const empty = () => Object.values(filterOf(query)).some(Boolean) ? html`<p class="empty">${t('configs.none')}</p>`
    : html`<p class="empty">${t('configs.empty')} ${writer ? html`<br>${t('configs.empty.why')}` : nothing}</p>`

  return {
    follow: { path: 'configs/events', namespace },
    title: () => t('configs'),
    refresh: () => rows.refresh(),
    /** @param {Route} next */
    turn(next) {
      query = Object.fromEntries(next.query)
      expanded ||= hasMore()
      rows.restart()
    },
    stop() {
      problems.stop()
      rows.stop()
    },
    render: () => html`<div class="head"><h1 tabindex="-1">${t('configs')}</h1><div class="actions">
        <a class="button" href=${link('compare')}>${t('compare')}</a>
        <button ?disabled=${cannotExport()} @click=${exportShown}>${picked.size ? t('export.picked', { n: selection().length }) : t('export')}</button>
        ${writer ? html`<button @click=${importArchive}>${t('import')}</button><a class="button primary" href=${create}>${t('config.create')}</a>` : nothing}</div></div>
      ${problemList(problems.answer)}
      <div class="toolbar">${filters()}${picked.size ? actions() : nothing}</div>
      ${fault(rows.error)}${rows.total === 0 ? empty() : table()}`,
  }
}

/**
 * @param {Config} c
 * @param {Hits} hits
 */
function cells(c, hits) {
  const [match] = c.matches ?? []
  const note = match ? html`<small class="data">${match.line}: ${name(hits.excerpt(c, match))}</small>` : c.description ? html`<small class="wide">${name(c.description)}</small>` : undefined
  const query = c.change === 'deleted' ? { tab: 'versions' } : { line: match && String(match.line), gray: match?.gray ?? c.gray?.name }
  return html`<td class="main"><a class="title" href=${configLink(c, query)} title=${plain(c.dataId)}>${name(c.dataId)}</a>${match || c.dataId.length < 50 ? note : nothing}<span class="narrow"><small>${namespace === '*' ? html`${namespaceBadge(c.namespace)} / ` : nothing}${name(c.group)}</small></span></td>
    ${placeCell(c)}
    <td class="wider"><span class="badge">${c.type || 'text'}</span>${c.app ? html`<small title=${plain(c.app)}>${name(c.app)}</small>` : nothing}</td>
    <td><div class="marks">v${c.version} ${c.releases ? html`<span class="badge warn">${t('gray.short')}</span>` : nothing}${onlyHereBadge(c)}
      ${c.change === 'deleted' ? html`<span class="badge bad">${t('deleted')}</span>` : c.warning ? html`<span class="badge bad" title=${serverText(c.warning, c.warningCode)}>${t('config.invalid.short')}</span>` : nothing}</div></td>
    <td class="wide" title="${when(c.time)} ${plain(c.message ?? '')}">${short(c.time)}<small>${authorOf(c)}${c.message ? html` · ${name(noteOf(c.message, c.messageCode))}` : nothing}</small></td>`
}
