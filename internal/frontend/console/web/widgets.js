// Parts of pages: headers that sort, bars, tables of metadata, and lists of namespaces.

/** @import { Query, ServiceSummary } from './types.js' */
import { html, nothing } from './lit/lit-html.js'
import { about, namespace, namespaceName } from './about.js'
import { number, t } from './i18n.js'
import { icon } from './icons.js'
import { revealMetadata, shownValue } from './metadata.js'
import { namespaceBadge } from './namespace.js'
import { name, plain } from './ui.js'

/**
 * Returns a function that draws the header of a column by which a list can be sorted.
 * @param {Query} query has order and reverse
 * @param {string} initial the order if query has none
 * @param {(changes: Query) => void} set
 * @param {boolean} [reversible]
 */
export function sorter(query, initial, set, reversible = true) {
  /** @type {(order: string, label: string, classes: string) => unknown} */
  return (order, label, classes) => {
    const active = (query.order || initial) === order
    const reversed = query.reverse === 'true'
    const ascending = ['name', 'address'].includes(order) !== reversed
    return html`<th class=${classes} aria-sort=${active ? ascending ? 'ascending' : 'descending' : nothing}>
      <button @click=${() => set({ order, reverse: reversible && active && !reversed ? 'true' : '' })}>${label}${icon('down')}</button></th>`
  }
}

/** Draws the header of the column with the group, and with the namespace if the list mixes them. Two columns would cut the names of Dubbo. */
export function placeHeader() {
  return html`<th class="place wide">${namespace === '*' ? `${t('namespace')} / ` : nothing}${t('group')}</th>`
}

/** @param {{ namespace: string, group: string }} s */
export function placeCell(s) {
  return html`<td class="wide" title=${plain(s.group)}>${namespace === '*' ? html`${namespaceBadge(s.namespace)}<small>${name(s.group)}</small>` : name(s.group)}</td>`
}

/**
 * Draws part/whole with a bar.
 * @param {number} part
 * @param {number} whole
 * @param {'ok' | 'warn' | 'bad' | 'off'} kind the colour of the rest
 * @param {string} [title]
 */
export function ratio(part, whole, kind, title) {
  return html`<span class="ratio ${kind}" title=${title ?? nothing}><svg aria-hidden="true"><rect width="${whole ? 100 * part / whole : 0}%" height="100%"></rect></svg>
    <span>${number(part)}/${number(whole)}</span></span>`
}

/**
 * Draws how many instances of a service are healthy, enabled and not drained. The whole includes the missing ones.
 * @param {ServiceSummary} s
 */
export function available(s) {
  const n = s.instances - s.problems
  const all = s.instances + (s.missing ?? 0)
  return ratio(n, all, all && !n ? 'bad' : s.healthy < all ? 'warn' : 'off', t('health.available', { n, all }))
}

/** @param {Record<string, string> | undefined} metadata */
export function metadataTable(metadata) {
  const entries = Object.entries(metadata ?? {}).sort(([a], [b]) => a < b ? -1 : 1)
  if (!entries.length) return html`<p class="card muted">${t('none')}</p>`
  return html`<table class="plain metadata"><thead><tr><th>${t('metadata.key')}</th><th>${t('value')}</th></tr></thead>
    <tbody>${entries.map(([key, value]) => html`<tr><td class="data">${name(key)}</td><td class="data">${shownValue(key, value).split('\n').map((line) => html`<p>${name(line)}</p>`)}</td></tr>`)}</tbody></table>
    ${revealMetadata([metadata])}`
}

/**
 * Draws the options of a menu of namespaces.
 * @param {string} chosen
 * @param {(id: string) => boolean} [offered]
 */
export function namespaceOptions(chosen, offered = () => true) {
  const ids = new Set([...about.namespaces.map((n) => n.id), ...chosen && chosen !== '*' ? [chosen] : []])
  return [...ids].filter(offered).map((id) => html`<option value=${id} ?selected=${id === chosen}>${namespaceName(id)}</option>`)
}

/**
 * Draws a term and its value in a list of facts, unless the value is empty.
 * @param {string} label
 * @param {unknown} value
 */
export function fact(label, value) {
  return value ? html`<div><dt>${label}</dt><dd>${value}</dd></div>` : nothing
}

/** @param {number} n */
export function bytes(n) {
  if (n < 1024) return `${n} B`
  return n < 2 ** 20 ? `${number(n / 1024, 1)} KiB` : `${number(n / 2 ** 20, 1)} MiB`
}

/**
 * Returns the text of a field of a form.
 * @param {FormData} form
 * @param {string} field
 */
export function textOf(form, field) {
  return String(form.get(field) ?? '').trim()
}
