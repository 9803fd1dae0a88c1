// Which clients have fetched a configuration, and its gray releases with their actions.

/** @import { Count, Listener, Status, Verdict, Version } from '../types.js' */
/** @import { Shown, Tab } from './page.js' */
import { html, nothing } from '../lit/lit-html.js'
import { get } from '../api.js'
import { rollcall } from '../commands.js'
import { historyAround } from '../history/links.js'
import { short, t } from '../i18n.js'
import { sdk } from '../instance.js'
import { placeOf } from '../namespace.js'
import { wayBack } from '../problems.js'
import { siteDelivery } from '../sites.js'
import { ask, mark, name, plain, restByCommand, say } from '../ui.js'
import { ratio } from '../widgets.js'
import { authorOf, configLink, messageField, normalOf, ruleText, versionLabel } from './common.js'
import { Difference } from './difference.js'
import { askToAbort, Ending } from './ending.js'
import { excuses } from './excuses.js'
import { noteOf } from './notes.js'
import { rolloutPanel, shownRollout } from './steps.js'

const few = 6 // applications and late clients in the summary

/** @param {Count} count */
const progress = ({ current, total }) => ratio(current, total, 'warn')

/**
 * Draws how many clients of each application have their version, and which do not.
 * @param {Shown} shown
 */
export function deliverySummary({ key, status }) {
  if (!status) return html`<section class="card delivery"><h2>${t('delivery')}</h2></section>`
  const apps = countByApplication(status).sort(([, a], [, b]) => (b.total - b.current) - (a.total - a.current))
  const late = status.listeners.filter((l) => !l.current && !l.rejected).slice(0, few)
  const rejecting = status.listeners.filter((l) => l.rejected).slice(0, few)
  /** @param {Listener} l */
  const line = (l) => html`<li><span class="address">${name(l.address)}</span><small>${held(l)}</small></li>`
  const losses = lossesOf(status)
  const unknown = status.verdicts?.filter((v) => v.state === 'unknown' && v.missing) ?? []
  const awaited = status.verdicts?.filter((v) => v.awaited) ?? []
  const complete = status.arrival?.state === 'delivered' && !status.arrival.gray
  return html`<section class="card delivery"><h2>${t('delivery')}</h2>
    ${losses.map((v) => html`<p>${mark(isFailing(v) ? 'bad' : 'off', lossText(v))}</p>`)}
    ${unknown.map((v) => html`<p>${mark('warn', t('delivery.missing', { n: v.missing ?? 0, version: String(v.version) }))}</p>`)}
    ${awaited.map((v) => html`<p>${mark('warn', t('delivery.awaited', { n: v.awaited ?? 0, version: String(v.version) }))}</p>`)}
    <div role="status">${status.total ? versionCounts(status).map((text) => html`<p>${mark(complete ? 'ok' : 'warn', text)}</p>`) : html`<p>${mark('off', t('delivery.none'))}</p>`}</div>
    ${apps.length ? html`<ul class="lines">${apps.slice(0, few).map(([app, count]) => html`<li><span>${app ? name(app) : t('unknown')}</span>${progress(count)}</li>`)}</ul>` : nothing}
    ${late.length ? html`<p class="muted">${t('delivery.late')}</p><ul class="lines">${late.map(line)}</ul>` : nothing}
    ${rejecting.length ? html`<p class="muted">${t('delivery.rejects')}</p><ul class="lines">${rejecting.map(line)}</ul>` : nothing}
    ${status.verdicts?.map(excuses)}
    ${siteDelivery(status.sites)}
    ${status.total ? html`<a href=${configLink(key, { tab: 'listeners' })}>${t('delivery.all')}</a>` : nothing}</section>`
}

/** @param {Status} [status] */
const lossesOf = (status) => status?.verdicts?.filter((v) => v.failed > (v.tentative ? v.awaited ?? 0 : 0)) ?? []

/** @param {Verdict} v */
const isFailing = (v) => v.state === 'suspect' || v.state === 'harmful'

/** @param {Verdict} v */
const lossText = (v) => t(v.rejected === v.failed ? 'delivery.rejected' : 'delivery.lost', { n: v.failed, all: v.fetched, version: String(v.version) })

/**
 * Draws a banner for each version whose clients went away, with the way back.
 * @param {Shown} shown
 */
export function failingVersions({ key, config, status, reload }) {
  return lossesOf(status).filter(isFailing).map((v) => {
    const published = [config, ...config?.releases ?? []].find((one) => one?.version === v.version)
    const began = v.failures?.[0]?.time ?? published?.time
    return html`<ul class="problems" role="alert"><li class="critical">
      <div><p><strong>${lossText(v)}</strong></p>
        ${published ? html`<p><a href=${configLink(key, { tab: 'versions', version: String(v.version) })}>${t('delivery.published', { version: v.version, user: authorOf(published), time: short(published.time) })}</a>
          ${published.message ? html`<q>${name(noteOf(published.message, published.messageCode))}</q>` : nothing}</p>` : nothing}
        <p class="muted">${t(v.rejected === v.failed ? 'delivery.rejected.why' : 'delivery.lost.why')}</p></div>
      <div class="actions">${wayBack(v, reload)}${began ? historyAround(began, key.namespace, { suspect: key.dataId }) : nothing}</div></li></ul>`
  })
}

/**
 * Draws the clients that went away after fetching a version.
 * @param {Verdict} v
 */
function lostClients(v) {
  const failures = v.failures ?? []
  return html`<table class="plain"><thead><tr><th>${t('app')}</th><th>${t('address')}</th><th>${t('state')}</th><th>${t('version')}</th><th>${t('since')}</th></tr></thead>
    <tbody>${failures.map((f) => html`<tr><td>${f.app ? name(f.app) : '–'}</td><td class="address">${name(f.address)}</td>
      <td>${mark(isFailing(v) ? 'bad' : 'off', f.kind === 'refused' ? t('delivery.rejects') : t(f.kind === 'stopped listening' ? 'delivery.gone' : 'delivery.failed'))}</td><td>v${v.version}</td><td>${short(f.time)}</td></tr>`)}</tbody></table>
    ${v.failed > failures.length ? html`<p class="muted">${t('and.more.fetched', { n: v.failed - failures.length })}</p>` : nothing}`
}

/** @param {Listener} l */
const held = (l) => l.version ? `v${l.version}` : t('unknown')

/**
 * The tab with all listeners.
 * @param {Shown} shown
 * @returns {Tab}
 */
export function listeners(shown) {
  /** @param {Listener} l */
  const row = (l) => html`<tr><td>${name(l.application || l.app || '–')}</td><td class="address">${name(l.address)}</td>
    <td>${l.refused ? mark('bad', t('delivery.refused')) : l.rejected ? mark('bad', t('delivery.rejects')) : l.current ? mark(l.gray ? 'warn' : 'ok', t(l.gray ? 'gray' : 'learned.acknowledged')) : mark('warn', l.wanted ? t('delivery.lacks', { version: l.wanted }) : t('learned.waiting'))}${l.looping ? mark('bad', t('delivery.looping')) : nothing}</td>
    <td>${held(l)} ${l.gray ? html`<span class="badge warn">${t('gray.short')}</span>` : nothing}</td><td>${short(l.since)}</td><td>${name(sdk(l.agent ?? ''))} <small>${l.protocol}</small></td></tr>`
  return {
    render() {
      const { status } = shown
      if (!status) return nothing
      const lost = [lossesOf(status).map(lostClients), status.verdicts?.map(excuses)]
      if (!status.total) return html`${lost}<p class="empty">${t('delivery.none')}</p>`
      return html`${lost}<p class="muted">${versionCounts(status).join(' · ')} · ${t('delivery.why')}</p>
        <table class="plain"><thead><tr><th>${t('app')}</th><th>${t('address')}</th><th>${t('state')}</th><th>${t('version')}</th><th>${t('since')}</th><th>${t('sdk')}</th></tr></thead>
        <tbody>${status.listeners.map(row)}</tbody></table>
        ${status.total > status.listeners.length ? html`<p class="muted">${restByCommand(status.total - status.listeners.length,
          rollcall(['config', 'status', shown.key.dataId], { namespace: shown.key.namespace, group: shown.key.group, limit: status.total }))}</p>` : nothing}`
    },
  }
}

/**
 * Draws the rollout and the other gray releases.
 * @param {Shown} shown
 */
export function releases(shown) {
  /** @param {Version} release */
  const askToPromote = (release) => promote(shown, release).catch((error) => say(error.message))
  const others = (shown.config?.releases ?? []).filter((release) => release.gray?.name !== 'percent' || !shownRollout(shown))
  return [rolloutPanel(shown, askToPromote), others.map((release) => {
    const count = shown.status?.releases?.[release.gray?.name ?? '']
    return html`<div class="banner release actions"><span><span class="badge warn">${t('gray')}</span> <strong>${ruleText(release.gray ?? {})}</strong>
      <small>${versionLabel(release)}${release.message ? ` · ${plain(noteOf(release.message, release.messageCode))}` : ''}</small></span>
      ${count ? progress(count) : shown.status ? html`<small>${t('gray.unused')}</small>` : nothing}
      ${shown.writable ? html`<button @click=${() => askToPromote(release)}>${t('gray.promote')}</button>
        <button @click=${() => abort(shown, release)}>${t('gray.abort')}</button>` : nothing}</div>`
  })]
}

/**
 * Draws what became of the clients of a gray release, unless all of them still run.
 * @param {Status | undefined} status is undefined if it could not be read
 * @param {Version} release
 */
function canaryWarnings(status, release) {
  const version = String(release.version)
  const v = status?.verdicts?.find((one) => one.gray === release.gray?.name)
  const absent = Math.max(v?.absent ?? 0, v?.missing ?? 0)
  const warnings = [
    v && lossesOf(status).includes(v) && lossText(v),
    absent && t('delivery.missing', { n: absent, version }),
    v?.awaited && t('delivery.awaited', { n: v.awaited, version }),
    (!status || status.unanswered) && t('gray.unchecked', { version }),
  ].filter(Boolean)
  return html`${v ? excuses(v) : nothing}${warnings.length ? html`<div class="banner ${v && isFailing(v) ? 'bad' : 'warn'}" role="alert">
    ${warnings.map((text) => html`<div><strong>${text}</strong></div>`)}${t('gray.lost')}</div>` : nothing}`
}

/**
 * Returns what follows the end of a gray release.
 * @param {Shown} shown
 */
const afterEnd = ({ key, reload }) => () => {
  location.hash = configLink(key)
  reload()
}

/**
 * @param {Shown} shown
 * @param {Version} release
 */
async function promote(shown, release) {
  if (!shown.config) return
  const { key } = shown
  const ending = new Ending(shown.config, release)
  const difference = new Difference(key.dataId)
  /** @type {(v?: Version) => Promise<{ label: string, content?: string }>} */
  const sideOf = async (v) => v ? { label: versionLabel(v), content: (await get('config', { ...key, version: v.version })).content } : { label: t('none') }
  const readSides = () => Promise.all([sideOf(normalOf(ending.config)), sideOf(ending.release)])
  let [sides] = await Promise.all([readSides(), ending.watch.read().catch(() => {})]) // a warning says that the status is missing
  let isShown = true // whether sides belong to the state that a confirmation would send
  ask({
    get title() { return t('gray.promote.title', { name: plain(key.dataId), version: ending.release.version }) },
    place: placeOf(key), action: t('gray.promote'), wide: true,
    ready: () => isShown && !ending.isOver,
    async review() {
      isShown = false
      await ending.review()
      sides = await readSides()
      isShown = true
    },
    closed() {
      difference.stop()
      ending.watch.stop()
    },
    /** @param {() => void} draw */
    body(draw) {
      const { overtakenBy: version, type } = ending.release
      return html`${ending.news(draw)}${difference.render(sides[0], sides[1], type, draw)}${ending.isOver ? nothing : canaryWarnings(ending.watch.status, ending.release)}
        ${version ? html`<p class="banner warn">${t('gray.older', { version })}</p>
        <label class="check"><input type="checkbox" name="overwrite" value=${version} required>${t('gray.overwrite', { version })}</label>` : nothing}${messageField(release.messageCode?.code === 'rollout-plan' ? '' : release.message)}`
    },
    run: (/** @type {FormData} */ form, /** @type {string[]} */ accept) => ending.send('POST', 'config/promote', form, accept).then(afterEnd(shown)),
  })
}

/**
 * @param {Shown} shown
 * @param {Version} release
 */
function abort(shown, release) {
  const title = t('gray.abort.title', { name: plain(shown.key.dataId), version: release.version })
  if (shown.config) askToAbort(shown.config, release, { title, action: t('gray.abort'), done: afterEnd(shown) })
}

/**
 * Returns a line for each current version, which says how many clients have it. With only one, they are up to date.
 * @param {Status} status
 */
function versionCounts({ config, releases: counts = {}, current, total: all }) {
  const used = config?.releases?.filter((r) => counts[r.gray?.name ?? '']?.total) ?? []
  if (!used.length) return [t('delivery.count', { n: current, all })]
  const normal = normalOf(config)
  return [...normal ? [normal] : [], ...used].map((v) => {
    const text = t('delivery.version', { n: counts[v.gray?.name ?? '']?.current ?? 0, all, version: String(v.version) })
    return v.gray ? `${text} (${t('gray.short')})` : text
  })
}

/**
 * Counts the listeners of each application. The server counts by the names that clients send, which are often
 * "unknown", so its numbers are used only if some listeners are not listed.
 * @param {Status} status
 * @returns {[string, { total: number, current: number }][]}
 */
function countByApplication(status) {
  const hasGray = status.releases?.['']?.total !== status.total // the server's numbers include those with their gray version
  if (status.listeners.length < status.total) return hasGray ? [] : Object.entries(status.apps ?? {})
  return [...Map.groupBy(status.listeners, (l) => l.application ?? l.app ?? '')].map(([app, list]) => [app, { total: list.length, current: list.filter((l) => l.current && !l.gray).length }])
}
