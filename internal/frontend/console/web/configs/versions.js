// The tab with the versions of a configuration, their differences, rollback and erasure.

/** @import { FieldEvent, Update, Version } from '../types.js' */
/** @import { Shown, Tab } from './page.js' */
import { html, nothing } from '../lit/lit-html.js'
import { get } from '../api.js'
import { time } from '../event.js'
import { t } from '../i18n.js'
import { Refresher } from '../live.js'
import { rewrite } from '../route.js'
import { lacksPermission, refusalNote, rowAction } from '../rowactions.js'
import { self } from '../session.js'
import { fault, more, name, say } from '../ui.js'
import { authorOf, configLink, ruleText, versionLabel } from './common.js'
import { Difference } from './difference.js'
import { erase } from './erase.js'
import { noteOf } from './notes.js'
import { askToRollBack } from './rollback.js'

const page = 50 // versions

/**
 * @param {Shown} shown
 * @param {URLSearchParams} query has the version to show
 * @param {Update} update
 * @returns {Tab}
 */
export default function versions(shown, query, update) {
  const difference = new Difference(shown.key.dataId)
  /** @type {{ versions: Version[], total: number }} */
  let list = { versions: [], total: 0 }
  let limit = page
  let chosen = Number(query.get('version'))
  let against = 'previous'
  /** @type {{ before?: Version, after: Version, entry: Version } | undefined} */
  let pair
  /** @type {unknown} */
  let error
  /** @type {(v?: Version) => Promise<Version | undefined>} */
  const withContent = async (v) => {
    if (!v || v.change === 'deleted' && !v.successor) return v
    const version = v.successor ?? v.version // the end of a gray release shows what its clients got
    return [...list.versions.filter((one) => one.erased), pair?.before, pair?.after].find((known) => known?.version === version) ?? get('config', { ...shown.key, version })
  }
  /** @type {Refresher} */
  const refresher = new Refresher(async () => {
    try {
      list = await get('config/versions', { ...shown.key, limit: limit + 1 }) // one more, to compare the last with
      if (chosen && list.total > limit && chosen < list.versions[limit - 1]?.version) { // a link names an older version
        limit *= 2
        return refresher.request()
      }
      const v = list.versions.find((one) => one.version === chosen) ?? list.versions.find((one) => one.live) ?? list.versions[0]
      const previous = list.versions.find((one) => one.version < v.version && (!one.gray || one.gray.name === v.gray?.name && one.change !== 'deleted'))
      const [before, after] = await Promise.all([withContent({ previous, current: shown.normal, itself: v }[against]), withContent(v)])
      pair = after && { before, after, entry: v }
      error = undefined
    } catch (e) {
      error = e
    }
    update()
  })
  refresher.request()
  const refusal = () => shown.writable ? '' : lacksPermission(shown.key, shown.key.dataId)
  /** @type {(v: Version, other?: string) => void} */
  const choose = (v, other = against) => {
    chosen = v.version
    against = other
    rewrite({ version: chosen })
    refresher.request()
  }
  /** @param {Version} v */
  const actions = (v) => {
    if (v.erased || v.change === 'deleted') return nothing
    const isCurrent = v.version === shown.normal?.version
    const compare = () => {
      choose(v, isCurrent ? 'previous' : 'current')
      document.querySelector('.versions > :last-child')?.scrollIntoView({ block: 'nearest' })
    }
    const goBack = () => askToRollBack(shown.key, v.version, shown.config?.newest, () => {
      location.hash = configLink(shown.key)
      shown.reload()
    })
    return html`<div class="row-actions">${rowAction(t('compare'), `v${v.version}`, compare)}
      ${isCurrent || v.gray ? nothing : rowAction(t('rollback.to', { version: v.version }), '', goBack, refusal())}</div>`
  }
  /** @param {Version} v */
  const entry = (v) => html`<li><button aria-current=${v.version === pair?.entry.version ? 'true' : nothing}
      @click=${() => choose(v)}>
    <span><strong>v${v.version}</strong> ${badges(v)}</span>${v.message ? name(noteOf(v.message, v.messageCode)) : nothing}<small>${authorOf(v)} · ${time(v.time)}</small></button>${actions(v)}</li>`
  /** @param {{ before?: Version, after: Version, entry: Version }} sides */
  const details = ({ before, after, entry: v }) => html`<div class="filters">
      <select aria-label=${t('difference')} @change=${(/** @type {FieldEvent} */ event) => { against = event.target.value; refresher.request() }}>
        ${['previous', 'current', 'itself'].map((key) => html`<option value=${key} .selected=${key === against}>${t(`versions.${key}`)}</option>`)}</select>
      <span class="push"></span>
      ${self.admin && !v.live && !v.erased && v.change !== 'deleted'
        ? html`<button class="danger" @click=${() => erase(shown.key, v, () => refresher.request()).catch((e) => say(e.message))}>${t('erase.open')}</button>` : nothing}</div>
    ${after.erased ? html`<p class="empty">${t('erase.done', { version: after.version })}</p>` : difference.render(sideOf(before), sideOf(after), after.type, update)}`
  return {
    changed: () => refresher.request(),
    stop() {
      refresher.stop()
      difference.stop()
    },
    render: () => html`${fault(error)}${refusalNote(refusal())}${pair ? html`<div class="versions">
      <section><ol>${list.versions.slice(0, limit).map(entry)}</ol>${more(list.total > limit, () => { limit += page; refresher.request() })}</section>
      <section>${details(pair)}</section></div>` : nothing}`,
  }
}

/** @param {Version} [v] with its content */
function sideOf(v) {
  if (!v) return { label: t('none') }
  return { label: v.erased ? `${versionLabel(v)} · ${t('change.erased')}` : versionLabel(v), content: v.content, attributes: v.erased || v.change === 'deleted' ? undefined : v }
}

/** @param {Version} v */
function badges(v) {
  return html`${v.live ? html`<span class="badge ok">${t('versions.live')}</span>` : nothing}
    ${v.gray ? html`<span class="badge warn" title=${ruleText(v.gray)}>${t(v.change === 'deleted' ? 'gray.ended' : 'gray.short')}</span>` : nothing}
    ${v.change === 'deleted' && !v.gray ? html`<span class="badge bad">${t('deleted')}</span>` : nothing}
    ${v.erased ? html`<span class="badge">${t('change.erased')}</span>` : nothing}
    ${v.successor ? html`<span class="badge">${t('versions.successor', { version: v.successor })}</span>` : nothing}
    ${v.copyOf ? html`<span class="badge">${t('versions.copy', { version: v.copyOf })}</span>` : nothing}`
}
