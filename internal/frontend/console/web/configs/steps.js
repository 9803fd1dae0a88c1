// The progress of a rollout that the server runs or can continue, with its actions.

/** @import { Failure, Rollout, Version } from '../types.js' */
/** @import { Shown } from './page.js' */
import { html, nothing } from '../lit/lit-html.js'
import { get } from '../api.js'
import { serverCause } from '../errors.js'
import { short, t } from '../i18n.js'
import { placeOf } from '../namespace.js'
import { ask, name, plain, say } from '../ui.js'
import { textOf } from '../widgets.js'
import { configLink, messageField } from './common.js'
import { askToAbort } from './ending.js'
import { excuses } from './excuses.js'
import { noteOf } from './notes.js'
import { StepPlan, stepWarnings } from './stepplan.js'

const promotionShown = 3600e3 // ms
const fewFailures = 5

/** @type {Record<string, string>} */
const tones = { running: 'accent', unknown: 'warn', unfinished: 'warn', promoted: 'ok', doubtful: 'warn', aborted: 'bad' }

/**
 * Returns the server's rollout if the page should show it. One that has ended stays until the next version.
 * @param {Shown} shown
 */
export function shownRollout({ status, lastRollout }) {
  // If a poll fails, the rollout must not turn into a gray release with other buttons.
  const isLost = lastRollout && !lastRollout.ended && (!status || status.config?.releases?.some((r) => r.gray?.name === 'percent'))
  const rollout = status?.rollout ?? (isLost ? { ...lastRollout, state: 'unknown', reason: undefined } : undefined)
  if (!rollout || !rollout.byServer && rollout.state !== 'unfinished' || !Object.hasOwn(tones, rollout.state)) return undefined
  if (!rollout.ended) return rollout
  const isOutdated = status?.config?.newest !== rollout.endVersion || rollout.state === 'promoted' && Date.now() - rollout.ended > promotionShown
  return isOutdated ? undefined : rollout
}

/**
 * Draws the rollout of a page, if it has one.
 * @param {Shown} shown
 * @param {(release: Version) => void} promote opens the dialog of a promotion
 */
export function rolloutPanel(shown, promote) {
  const rollout = shownRollout(shown)
  if (!rollout) return nothing
  const release = rollout.ended ? undefined : shown.config?.releases?.find((r) => r.gray?.name === 'percent')
  const title = t(rollout.user ? 'steps.title.by' : 'steps.title', { version: String(rollout.release), user: plain(rollout.user ?? '') })
  const look = rollout.state === 'promoted' && rollout.failed ? 'doubtful' : rollout.state
  return html`<section class="banner steps ${look}" aria-label=${t('steps')}>
    <div class="actions"><p><span class="badge ${tones[look]}" role="status">${t(`steps.${look}`)}</span> <strong>${title}</strong>
        <small>${rollout.ended ? short(rollout.ended) : name(noteOf(release?.message ?? '', release?.messageCode))}</small></p>
      ${shown.writable && release ? html`
        ${rollout.state === 'unfinished' && !release.overtakenBy ? html`<button class="primary" @click=${() => goOn(shown, rollout)}>${t('steps.continue')}</button>` : nothing}
        <button @click=${() => promote(release)}>${t('steps.promote')}</button>
        <button @click=${() => stop(shown, release)}>${t('steps.stop')}</button>` : nothing}
      ${shown.writable && shown.putInEditor && rollout.state === 'aborted' ? html`<button @click=${() => editAgain(shown, rollout)}>${t('steps.edit')}</button>` : nothing}</div>
    ${stepList(rollout)}
    ${rollout.state === 'promoted' ? promotion(shown, rollout) : outcome(rollout, release)}
    ${rollout.state === 'aborted' ? nothing : stepWarnings(rollout)}
    ${rollout.ended ? excuses({ version: rollout.release, excused: rollout.excused }) : nothing}
    ${clients(shown, rollout)}</section>`
}

/** @param {Rollout} rollout */
function stepList(rollout) {
  const { state, percent } = rollout
  const isPromoted = state === 'promoted'
  // A promotion by a person leaves steps out, and the server adds one if the others have reached no client.
  const steps = [...new Set([...rollout.steps ?? [], percent])].filter((step) => !isPromoted || step <= percent).sort((a, b) => a - b)
  /** @type {(kind: string, sign: string, text: string) => unknown} */
  const item = (kind, sign, text) => html`<li class=${kind} aria-current=${kind === 'now' ? 'step' : nothing}><span aria-hidden="true">${sign}</span> ${text}</li>`
  return html`<ol>${steps.map((step) => {
    const share = t('steps.share', { n: step })
    if (step < percent || isPromoted) return item('done', '✓', share)
    if (step > percent) return item('later', '○', share)
    return state === 'aborted' ? item('failed', '✕', share) : item('now', '●', state === 'running' ? progressOf(rollout, share) : share)
  })}${isPromoted ? item('done', '✓', t('steps.all')) : item('later', '○', t('steps.all'))}</ol>`
}

/**
 * Says what the current step waits for.
 * @param {Rollout} rollout
 * @param {string} share
 */
function progressOf({ holdEnds, holdMillis = 0 }, share) {
  if (!holdEnds) return t('steps.delivering', { share })
  const left = Math.ceil(Math.min(holdEnds - Date.now(), Math.max(holdMillis, 30e3)) / 1000) // the browser's clock may be behind
  return left > 0 ? t('steps.left', { share, time: `${Math.floor(left / 60)}:${String(left % 60).padStart(2, '0')}` }) : t('steps.judging', { share })
}

/**
 * Says who has got the content of a rollout.
 * @param {Shown} shown
 * @param {Rollout} rollout
 */
function promotion({ status }, { version, percent, promotedBy }) {
  const kept = Object.entries(status?.releases ?? {}).reduce((n, [gray, count]) => gray ? n + count.total : n, 0)
  const text = t(kept ? 'steps.promoted.some' : 'steps.promoted.why', { version: String(version) })
  return html`${promotedBy ? html`<p class="reason">${t('steps.promoted.by', { user: plain(promotedBy), n: percent })}</p>` : nothing}
    <p>${kept ? t('reach.except', { text, n: kept }) : text}</p>`
}

/**
 * Says why a rollout was aborted, or why it does not go on.
 * @param {Rollout} rollout
 * @param {Version} [release]
 */
function outcome({ state, reason, reasonCode, failed }, release) {
  if (state === 'running') return nothing
  const why = reason ? t('steps.reason', { reason: plain(serverCause(reason, reasonCode)) }) : ''
  const isHarmless = state === 'aborted' && !failed && reasonCode?.code.startsWith('rollout-stopped')
  const next = release?.overtakenBy ? t('steps.overtaken', { version: String(release.overtakenBy) }) : t(`steps.${isHarmless ? 'stopped' : state}.why`)
  return html`${why ? html`<p class="reason">${why}</p>` : nothing}<p>${next}</p>`
}

/**
 * Draws the counts of a rollout while its member watches the clients, and the clients that have failed.
 * @param {Shown} shown
 * @param {Rollout} rollout
 */
function clients({ key }, { state, fetched, failed, others, othersFailed, failures = [] }) {
  const names = failures.slice(0, fewFailures).map((f) => plain([f.app, f.address].filter(Boolean).join(' '))).join(', ')
  return html`${names ? html`<p>${t('steps.failures', { names: failed > fewFailures ? `${names}, …` : names })}</p>` : nothing}
    ${state === 'running' ? html`<p>${fetched + others ? t('steps.clients', { fetched, failed, others, othersFailed }) : nothing}
      <a href=${configLink(key, { tab: 'listeners' })}>${t('listeners')} ›</a></p>` : nothing}`
}

/**
 * Puts the content of an aborted rollout into the editor, so that it can be corrected.
 * @param {Shown} shown
 * @param {Rollout} rollout
 */
async function editAgain(shown, { release, base }) {
  try {
    const read = (/** @type {number} */ version) => get('config', { ...shown.key, version })
    const [step, before] = await Promise.all([read(release), base ? read(base) : undefined])
    shown.putInEditor?.(step, before)
  } catch (error) {
    say(/** @type {Failure} */ (error).message)
  }
}

/**
 * Asks for the steps again, and continues the step that the page has shown.
 * @param {Shown} shown
 * @param {Rollout} rollout
 */
function goOn(shown, rollout) {
  const plan = new StepPlan(shown.key, '', rollout)
  ask({
    title: t('steps.continue.title', { name: plain(shown.key.dataId) }), place: placeOf(shown.key), action: t('steps.continue'),
    closed: () => plan.stop(),
    body: (/** @type {() => void} */ draw) => html`<p>${t('steps.continue.why', { n: rollout.percent })}</p>${plan.render(shown.status, draw)}${messageField(rollout.message)}`,
    async run(/** @type {FormData} */ form, /** @type {string[]} */ accept) {
      await plan.start({ ifRelease: rollout.release, message: textOf(form, 'message'), accept })
      shown.reload()
    },
  })
}

/**
 * Ends the rollout at whatever step it has reached by then.
 * @param {Shown} shown
 * @param {Version} release
 */
function stop({ key, config, reload }, release) {
  const done = () => {
    location.hash = configLink(key)
    reload()
  }
  if (config) askToAbort(config, release, { title: t('steps.stop.title', { name: plain(key.dataId) }), action: t('steps.stop'), done })
}
