import { html, nothing } from '../lit/lit-html.js'
import { buttons, keyOf, rowButtons } from '../actions.js'
import { get, ofService } from '../api.js'
import { cause, time } from '../event.js'
import { ago, number, t } from '../i18n.js'
import { Refresher } from '../live.js'
import { keeper, pairs, standing } from '../instance.js'
import { revealMetadata } from '../metadata.js'
import { mayChange } from '../rights.js'
import { Rollout } from '../rollout.js'
import { instanceLink, rewrite, serviceLink } from '../route.js'
import { lacksPermission, refusalNote } from '../rowactions.js'
import { Rows } from '../rows.js'
import { endpoint, plain, search } from '../ui.js'
import { sorter } from '../widgets.js'

const pause = 5e3 // between updates of the age of heartbeats
const most = 10_000 // instances in one answer

// instances is the tab with the instances of a service.
export default function instances(s, to, update, summarize) {
  let query = Object.fromEntries(to)
  const picked = new Map() // the chosen instances by their key
  const ask = (offset, limit) => get('instances', { ...ofService(s), search: query.search, problems: query.problems, cluster: query.cluster, order: query.order, reverse: query.reverse, offset, limit })
  let renewedAt // the latest change of the service that the chosen instances reflect
  // renewPicked updates the chosen instances, and drops those that have gone. Some may be outside of the page that was read.
  const renewPicked = async (page) => {
    const keys = [...picked.keys()]
    let present = new Map(page.instances.map((i) => [keyOf(i), i]))
    let isComplete = false
    if (page.summary.changed !== renewedAt && keys.some((key) => !present.has(key))) {
      const all = await get('instances', { ...ofService(s), limit: most })
      present = new Map(all.instances.map((i) => [keyOf(i), i]))
      isComplete = all.total <= most
    }
    renewedAt = page.summary.changed
    for (const key of keys.filter((one) => picked.has(one))) {
      if (present.has(key)) picked.set(key, present.get(key))
      else if (isComplete) picked.delete(key)
    }
  }
  const rows = new Rows('instances', async (offset, limit) => {
    const a = await ask(offset, limit)
    summarize(a.summary)
    await renewPicked(a)
    return { items: a.instances, total: a.total, clusters: a.clusters, threshold: a.protected ? a.summary.protectThreshold ?? 0 : undefined }
  }, keyOf, update)
  const timer = setInterval(() => rows.refresh(), pause)
  const rollout = new Rollout(s, update)
  let removed = []
  const gone = new Refresher(async () => {
    try {
      removed = (await get('history', { ...ofService(s), kind: 'removed', since: '24h', limit: 5 })).events
    } catch {
      removed = [] // the list above says what is wrong
    }
    update()
  })
  const set = (changes) => {
    query = { ...query, ...changes }
    rewrite(changes)
    rows.restart()
    update()
  }
  const pick = (i, on) => {
    if (on) picked.set(keyOf(i), i)
    else picked.delete(keyOf(i))
    update()
  }
  const pickAll = async (on) => {
    picked.clear()
    if (on) for (const i of (await ask(0, most)).instances) picked.set(keyOf(i), i)
    update()
  }
  return {
    get error() { return rows.total === undefined ? rows.error : undefined },
    refresh() {
      rows.refresh()
      rollout.refresh()
      gone.request()
    },
    stop() {
      clearInterval(timer)
      rollout.stop()
      gone.stop()
      rows.stop()
    },
    render: () => html`
      ${rows.answer?.threshold === undefined ? nothing : html`<p class="banner warn" role="status">${t('sum.protected', { threshold: number(rows.answer.threshold, 2) })}</p>`}
      ${rollout.render((text) => set({ search: text }))}
      <div class="toolbar"><form class="filters" ?inert=${picked.size > 0} role="search" @submit=${(event) => event.preventDefault()}>
        ${search(query.search ?? '', t('instances.search'), (text) => set({ search: text }))}
        ${rows.answer?.clusters.length > 1 ? html`<select name="cluster" aria-label=${t('cluster')} @change=${(event) => set({ cluster: event.target.value })}>
          <option value="">${t('clusters.all')}</option>${rows.answer.clusters.map((c) => html`<option ?selected=${c === query.cluster}>${c}</option>`)}</select>` : nothing}
        <label class="check"><input type="checkbox" name="problems" .checked=${query.problems === 'true'} @change=${(event) => set({ problems: event.target.checked ? 'true' : '' })}>${t('instances.problems')}</label>
        <span class="wider">${revealMetadata(rows.answer?.items.map((i) => i.metadata) ?? [])}</span>
        <output>${rows.total === undefined ? '' : t('count.instances', { n: rows.total })}</output>
      </form>
      ${picked.size ? html`<div class="actions" role="toolbar" aria-label=${t('actions')}><span>${t('picked', { n: picked.size })}</span>${buttons(s, [...picked.values()], (list) => list.forEach((i) => pick(i, false)))}
        <button class="quiet" @click=${() => pickAll(false)}>${t('pick.none')}</button></div>` : nothing}</div>
      ${rows.total === 0 ? html`<p class="empty">${query.search || query.problems || query.cluster ? t('instances.none') : t('instances.empty')}</p>` : list(s, rows, picked, pick, pickAll, rollout, sorter(query, 'address', set))}
      ${removed.length ? html`<section class="removed"><h2>${t('instances.removed')}</h2><ul class="card">${removed.map((e) => html`<li>${time(e.time)}
        <a class="address" href=${instanceLink(s, e.instance)}>${plain(endpoint(e.instance))}</a> ${cause(e.cause)}</li>`)}</ul>
        <p><a href=${serviceLink(s, { tab: 'history', kind: 'removed' })}>${t('why.all')}</a></p></section>` : nothing}`,
  }
}

function list(s, rows, picked, pick, pickAll, rollout, header) {
  const writable = mayChange(s)
  const counted = (pair) => pair.startsWith(`${rollout.key}=`)
  const hasLongAddresses = rows.items.some((i) => i.ip.length > '255.255.255.255'.length)
  const refusal = writable ? '' : lacksPermission(s, s.service)
  const actions = (i) => html`<div class="row-actions">${rowButtons(s, i, refusal)}</div>`
  return html`${refusalNote(refusal)}<table id="instances" class="long ${hasLongAddresses ? 'long-addresses' : ''}" aria-rowcount=${(rows.total ?? 0) + 1}>
    <thead><tr>
      ${writable ? html`<th class="pick"><input type="checkbox" aria-label=${t('pick.all')} .checked=${picked.size > 0 && picked.size === rows.total} .indeterminate=${picked.size > 0 && picked.size < rows.total} @change=${(event) => pickAll(event.target.checked)}></th>` : nothing}
      ${header('address', t('address'), 'main')}${header('problems', t('state'), 'health')}${header('weight', t('weight'), 'number wide')}
      <th class="wider">${t('metadata')}</th><th class="client wide">${t('client')}</th><th class="age wide">${t('age')}</th><th class="act wide">${t('actions')}</th></tr></thead>
    ${rows.body((i, n) => html`<tr aria-rowindex=${n + 2}>
      ${writable ? html`<td class="pick"><input type="checkbox" aria-label=${t('pick', { what: plain(endpoint(i)) })} .checked=${picked.has(keyOf(i))} @change=${(event) => pick(i, event.target.checked)}></td>` : nothing}
      <td class="main"><div class="title"><a class="address" href=${instanceLink(s, i)}>${plain(endpoint(i))}</a>
        <small>${i.cluster === 'DEFAULT' ? nothing : i.cluster} ${i.ephemeral ? nothing : t('persistent')}</small></div><div class="narrow">${actions(i)}</div></td>
      <td class="health">${standing(i)}</td>
      <td class="number wide" title=${i.override?.weight === undefined ? nothing : t('by.operator')}>${number(i.weight, 2)}${i.override?.weight === undefined ? nothing : html`<small>${t('overridden.short')}</small>`}</td>
      <td class="wider" title=${pairs(i.metadata).map(plain).join('\n')}><div class="chips">${pairs(i.metadata).sort((a, b) => counted(b) - counted(a)).slice(0, 8).map((pair) => html`<bdi>${plain(pair)}</bdi>`)}
        ${pairs(i.metadata).length > 8 ? html`<a href=${instanceLink(s, i)}>${t('and.more', { n: pairs(i.metadata).length - 8 })}</a>` : nothing}</div></td>
      <td class="wide" title=${plain(keeper(i))}>${plain(keeper(i))}<small>${i.sinceBeat === undefined ? t(i.awaited ? 'awaited.client' : i.ephemeral ? 'connected' : 'probed') : ago(i.sinceBeat)}</small></td>
      <td class="wide">${rollout.age(i)}</td>
      <td class="act wide">${actions(i)}</td></tr>`)}
  </table>`
}
