// The page of one configuration, or without parts in its URL, of a new one.

/** @import { Config, ConfigKey, Failure, Outcomes, Route, Status, Update, Version } from '../types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { about, namespace as chosen, namespaceName } from '../about.js'
import { get } from '../api.js'
import { t } from '../i18n.js'
import { Refresher } from '../live.js'
import { namespaceBadge } from '../namespace.js'
import { defaultGroup, may } from '../rights.js'
import { link } from '../route.js'
import { fault, name, place, plain } from '../ui.js'
import { configLink, normalOf } from './common.js'
import { compareWith } from './comparewith.js'
import content from './content.js'
import { failingVersions, listeners, releases } from './delivery.js'
import sample from './sample.js'
import { copy, remove } from './transfer.js'
import versions from './versions.js'

/**
 * What the tabs share.
 * @typedef {object} Shown
 * @property {ConfigKey} key
 * @property {boolean} isNew
 * @property {boolean} writable
 * @property {string} gray the name of the gray release in the editor, or empty
 * @property {Config} [config] the server's answer, which may be a deletion
 * @property {Config} [normal] the version of clients outside of gray releases
 * @property {Config} [version] the normal version, or that of the gray release
 * @property {Status} [status]
 * @property {Status['rollout']} [lastRollout] from the latest status that had one
 * @property {() => Promise<void>} reload
 * @property {(step: Version, base?: Version) => void} [putInEditor] set while the editor is shown
 */

/** @typedef {{ render: () => unknown, changed?: () => void, stop?: () => void }} Tab */

/** @type {Record<string, (shown: Shown, query: URLSearchParams, update: Update) => Tab>} */
const tabs = { content, versions, listeners, sample }

// No event tells that a client has fetched a version. After a change, the page asks often at first.
const shortestPause = 100 // ms
const longestPause = 2000
const rolloutPause = 1000 // for the countdown of a step

/**
 * @param {Route} to
 * @returns {ConfigKey}
 */
function keyOf({ parts: [namespace, group, dataId], query }) {
  if (dataId) return { namespace, group, dataId }
  const first = about.namespaces.find((n) => may('w', 'config', n.id))?.id ?? 'public'
  const target = chosen === '*' ? first : chosen
  return { namespace: target, group: query.get('group') || defaultGroup(target), dataId: query.get('dataId') ?? '' }
}

/**
 * @param {Route} to
 * @param {Update} update
 */
export default function config(to, update) {
  const key = keyOf(to)
  const isNew = to.parts.length < 3
  let { query } = to
  /** @type {Shown} */
  const shown = { key, isNew, writable: isNew || may('w', 'config', key.namespace, key.group, key.dataId), gray: query.get('gray') ?? '', reload }
  /** @type {Tab | undefined} */
  let tab
  /** @type {Failure | undefined} */
  let error
  let reads = 0
  let lastRead = Promise.resolve()
  let pause = shortestPause
  let timer = 0
  const tabName = () => Object.keys(tabs).find((k) => k === query.get('tab')) ?? 'content'
  const refresher = new Refresher(reload)
  const statusReader = new Refresher(async () => {
    if (!document.hidden) shown.status = await get('config/status', { ...key, rollout: true, limit: tabName() === 'listeners' ? 1000 : 100 }).catch(() => undefined)
    shown.lastRollout = shown.status?.rollout ?? shown.lastRollout
    clearTimeout(timer)
    if (reads >= 0) timer = window.setTimeout(() => statusReader.request(), pause)
    pause = Math.min(shown.status?.rollout?.state === 'running' ? rolloutPause : longestPause, pause * 1.5)
    update()
  })
  import('./editor.js').catch(() => {}) // while the content loads; the tab shows a failure

  /** @type {(gray?: string) => Promise<Config | undefined>} */
  const read = (gray) => get('config', { ...key, gray }).catch((/** @type {Failure} */ e) => {
    if (e.status !== 404) throw e
    if (!gray) error = e
  })

  /** Resolves when the latest read has ended, which may be a later one than this. */
  function reload() {
    lastRead = load()
    return lastRead
  }

  /** @returns {Promise<void>} */
  async function load() {
    if (reads < 0) return // the page has stopped
    const mine = ++reads
    try {
      error = undefined
      const [answer, release] = isNew ? [] : await Promise.all([read(), shown.gray ? read(shown.gray) : undefined])
      if (reads < 0) return
      if (mine !== reads) return lastRead
      shown.config = answer
      shown.normal = normalOf(answer)
      shown.version = release ?? shown.normal // also if the gray release has ended
      shown.writable = answer?.writable ?? shown.writable
      if (tab) tab.changed?.()
      else tab = tabs[tabName()](shown, query, update)
      pause = shortestPause
      if (!isNew) statusReader.request()
    } catch (e) {
      if (reads >= 0 && mine !== reads) return lastRead
      error = /** @type {Failure} */ (e)
    }
    update()
  }

  const title = () => isNew ? t('config.create') : plain(key.dataId)
  return {
    follow: isNew ? undefined : { path: 'configs/events', ...key },
    title,
    refresh: () => refresher.request(),
    /** @param {Route} next */
    turn(next) {
      tab?.stop?.()
      tab = undefined
      query = next.query
      shown.gray = query.get('gray') ?? ''
      if (isNew) shown.key = keyOf(next)
      reload()
    },
    stop() {
      reads = -1
      clearTimeout(timer)
      refresher.stop()
      statusReader.stop()
      tab?.stop?.()
    },
    render: () => html`
      <nav class="path" aria-label=${t('path')}><a href=${link('configs')}>${t('configs')}</a> /
        <a href=${link('configs', [], { namespace: key.namespace })}>${name(namespaceName(key.namespace))}</a>${isNew ? nothing : html` / ${name(key.group)}`}</nav>
      <div class="head"><h1 tabindex="-1"><bdi>${title()}</bdi></h1>${namespaceBadge(key.namespace)}${actions(shown)}</div>
      ${isNew ? nothing : html`<nav class="tabs" aria-label=${t('configs')}>${Object.keys(tabs).map((k) => html`
        <a href=${configLink(key, { tab: k === 'content' ? '' : k })} aria-current=${k === tabName() ? 'page' : nothing}>${t(k)}</a>`)}</nav>`}
      ${error?.status === 404 || shown.config?.change === 'deleted' ? absent(shown, error) : fault(error)}
      ${failingVersions(shown)}
      ${releases(shown)}
      ${tab?.render() ?? nothing}`,
  }
}

/** @param {Outcomes} answer */
function openCopy({ outcomes: [copied] }) {
  if (copied.change !== 'skipped') location.hash = configLink(copied)
}

/** @param {Shown} shown */
function actions({ key, normal, writable, reload }) {
  if (!normal) return nothing
  return html`<div class="actions"><button @click=${() => compareWith(normal)}>${t('compare')}</button>
    ${may('w', 'config') ? html`<button @click=${() => copy([key], undefined, openCopy)}>${t('copy.to')}</button>` : nothing}
    ${writable ? html`<button class="danger" @click=${() => remove([normal], reload)}>${t('delete')}</button>` : nothing}</div>`
}

/**
 * Draws the notice that a configuration does not exist.
 * @param {Shown} shown
 * @param {Failure} [error]
 */
function absent({ writable }, error) {
  const others = error?.config?.elsewhere ?? []
  return html`<p class="banner warn">${t('config.absent')} ${writable ? t('config.absent.write') : nothing}
    ${others.length ? html`${t('elsewhere')} ${others.map((c) => html`<a href=${configLink(c)}>${name(c.dataId)}</a> ${place(c)} `)}` : nothing}</p>`
}
