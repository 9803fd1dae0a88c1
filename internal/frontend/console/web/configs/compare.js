// The page that compares the configurations of two namespaces, and copies from one to the other.

/** @import { Config, FieldEvent, Query, Route, Update } from '../types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { about, namespace, namespaceName } from '../about.js'
import { get } from '../api.js'
import { t } from '../i18n.js'
import { Refresher } from '../live.js'
import { namespaceBadge } from '../namespace.js'
import { may } from '../rights.js'
import { link, rewrite } from '../route.js'
import { fault, mark, name, plain, say, search } from '../ui.js'
import { namespaceOptions } from '../widgets.js'
import { configLink, ofConfig, versionLabel } from './common.js'
import { askAboutDifference } from './difference.js'
import { compareKeys } from './onlykeys.js'
import { copy } from './transfer.js'

const page = 200 // rows

/** @typedef {{ id: string, key: Config, from?: Config, to?: Config }} Pair */

/**
 * Reads all configurations of a namespace that have a normal version, without contents.
 * @param {Query} filter
 * @returns {Promise<Map<string, Config>>}
 */
async function readAll(filter) {
  const all = new Map()
  let after = ''
  do {
    const answer = await get('configs', { ...filter, after, limit: 10_000 })
    for (const c of answer.configs) if (!c.gray) all.set(JSON.stringify([c.group, c.dataId]), c)
    after = answer.next
  } while (after)
  return all
}

/** @param {Pair} pair */
const same = ({ from, to }) => from?.md5 === to?.md5 && from?.type === to?.type

/**
 * Shows what a copy would do to the target: red lines go, and green lines come.
 * @param {Pair} pair
 */
async function look({ key, from, to }) {
  const [target, source] = await Promise.all([to, from].map((c) => c && get('config', ofConfig(c))))
  const [before, after] = [target, source].map((c) => c ? { label: `${namespaceName(c.namespace)} · ${versionLabel(c)}`, content: c.content, attributes: { type: c.type } } : { label: t('none') })
  const above = target && source && await compareKeys([target, source], (c) => namespaceName(c.namespace), [target])
  before.label = `${t('compare.to')}: ${before.label}`
  after.label = `${t('compare.from')}: ${after.label}`
  askAboutDifference({ title: plain(key.dataId), place: from && t('compare.colours'), dataId: key.dataId, type: key.type, above, before, after })
}

/**
 * @param {Route} route
 * @param {Update} update
 */
export default function compare(route, update) {
  const readable = about.namespaces.map((n) => n.id).filter((id) => may('r', 'config', id)).reverse()
  /** @type {(given: URLSearchParams) => Record<string, string>} */
  const complete = (given) => {
    const from = given.get('from') ?? (namespace === '*' ? readable[0] ?? 'public' : namespace)
    // A namespace that the user may not read would look empty.
    const to = readable.find((id) => id === given.get('to')) ?? readable.find((id) => id !== from) ?? from
    return { ...Object.fromEntries(given), from, to }
  }
  let query = complete(route.query)
  /** @type {Pair[] | undefined} */
  let pairs
  /** @type {unknown} */
  let error
  let limit = page
  /** @type {Set<string>} */
  const picked = new Set()
  const refresher = new Refresher(async () => {
    const asked = query
    try {
      const [from, to] = await Promise.all([asked.from, asked.to].map((id) => readAll({ namespace: id, search: asked.search })))
      if (asked === query) pairs = [...new Map([...to, ...from])].sort(([a], [b]) => a < b ? -1 : 1).map(([id, key]) => ({ id, key, from: from.get(id), to: to.get(id) }))
      error = undefined
    } catch (e) {
      error = e
    }
    update()
  })
  /** @param {Record<string, string>} changes */
  const set = (changes) => {
    query = { ...query, ...changes }
    pairs = undefined
    picked.clear()
    rewrite(query)
    refresher.request()
    update()
  }
  /** @type {(list: Pair[], on: boolean) => void} */
  const pick = (list, on) => {
    for (const { id, from } of list) picked[on && from ? 'add' : 'delete'](id)
    update()
  }
  /** @param {'from' | 'to'} side */
  const menu = (side) => html`<label>${t(`compare.${side}`)}<select name=${side} .value=${query[side]} @change=${(/** @type {FieldEvent} */ event) => set({ [side]: event.target.value })}>
    ${namespaceOptions(query[side], (id) => may('r', 'config', id))}</select></label>`
  /** @type {(pair: Pair) => string | undefined} Returns the namespace in which the user cannot see whether the configuration exists. */
  const hiddenIn = ({ key, from, to }) => {
    const lacking = from ? query.to : query.from
    return from && to || may('r', 'config', lacking, key.group, key.dataId) ? undefined : lacking
  }
  /** @param {Pair} pair */
  const state = (pair) => {
    const hidden = hiddenIn(pair)
    if (hidden) return mark('off', t('compare.unknown', { namespace: namespaceName(hidden) }))
    if (same(pair)) return mark('ok', t('compare.same'))
    return pair.from && pair.to ? mark('warn', t(pair.from.md5 === pair.to.md5 ? 'compare.format' : 'compare.different')) : mark('off', t('compare.only', { namespace: namespaceName(pair.key.namespace) }))
  }
  /** @param {Config} [c] */
  const cell = (c) => c ? html`<a href=${configLink(c)}>${versionLabel(c)}</a>` : '–'
  /** @param {Pair[]} list */
  const table = (list) => {
    const writable = may('w', 'config', query.to)
    return html`<table id="compare" class="plain"><thead><tr>
      ${writable ? html`<th class="pick"><input type="checkbox" aria-label=${t('pick.all')} .checked=${picked.size > 0} @change=${() => pick(list, !picked.size)}></th>` : nothing}
      <th>Data ID</th><th>${t('state')}</th><th>${namespaceBadge(query.from)}</th><th>${namespaceBadge(query.to)}</th><td></td></tr></thead>
      <tbody>${list.slice(0, limit).map((p) => html`<tr>
        ${writable ? html`<td class="pick"><input type="checkbox" aria-label=${t('pick', { what: plain(p.key.dataId) })} ?disabled=${!p.from} .checked=${picked.has(p.id)} @change=${() => pick([p], !picked.has(p.id))}></td>` : nothing}
        <td>${name(p.key.dataId)}<br><small>${name(p.key.group)}</small></td>
        <td>${state(p)}</td>
        <td class="fit" data-label=${namespaceName(query.from)}>${cell(p.from)}</td><td class="fit" data-label=${namespaceName(query.to)}>${cell(p.to)}</td>
        <td class="number"><button ?disabled=${!!hiddenIn(p)} @click=${() => look(p).catch((e) => say(e.message))}>${t('difference')}</button></td></tr>`)}</tbody></table>
      ${list.length > limit ? html`<p class="more"><button @click=${() => { limit += page; update() }}>${t('and.more', { n: list.length - limit })}</button></p>` : nothing}`
  }
  const copyPicked = () => copy((pairs ?? []).flatMap((p) => picked.has(p.id) && p.from || []), query.to, () => set({}))
  return {
    follow: { path: 'configs/events', namespace: '*' },
    title: () => t('compare.title'),
    refresh: () => refresher.request(),
    turn: (/** @type {Route} */ next) => set({ search: '', same: '', ...complete(next.query) }),
    stop: () => refresher.stop(),
    render() {
      const compared = pairs?.filter((p) => !hiddenIn(p)) ?? []
      const list = pairs?.filter((p) => query.same || !same(p))
      return html`<nav class="path" aria-label=${t('path')}><a href=${link('configs')}>${t('configs')}</a></nav>
        <div class="head"><h1 tabindex="-1">${t('compare.title')}</h1>
          ${may('w', 'config', query.to) ? html`<button class="primary" ?disabled=${!picked.size} @click=${copyPicked}>${t('compare.copy', { namespace: namespaceName(query.to) })}</button>` : nothing}</div>
        <div class="filters">${menu('from')}<button aria-label=${t('compare.swap')} title=${t('compare.swap')} @click=${() => set({ from: query.to, to: query.from })}>⇄</button>${menu('to')}
          ${search(query.search ?? '', t('configs.search'), (/** @type {string} */ text) => set({ search: text }))}
          <label class="check"><input type="checkbox" .checked=${!!query.same} @change=${() => set({ same: query.same ? '' : 'true' })}>${t('compare.show')}</label>
          <output>${pairs ? t('compare.count', { n: compared.filter((p) => !same(p)).length, all: compared.length }) : nothing}</output></div>
        ${fault(error)}${!list ? nothing : list.length ? table(list) : html`<p class="empty">${t('difference.none')}</p>`}`
    },
  }
}
