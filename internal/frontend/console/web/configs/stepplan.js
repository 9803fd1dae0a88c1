// The fields of a rollout in a dialog, with the server's answer to what they would do.

/** @import { ConfigKey, Failure, FieldEvent, Rollout, Status } from '../types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { upload } from '../api.js'
import { serverText } from '../errors.js'
import { lasting, t } from '../i18n.js'
import { fault, plain } from '../ui.js'

const holds = [10, 30, 60, 120, 300, 600, 1800, 3600] // s
const usualHold = 120 // s
const longestHold = 3600 // s
const mostSteps = 10
const typingPause = 250 // ms after the last key until the dry run

/**
 * Draws the warnings of a rollout.
 * @param {Rollout} rollout
 */
export function stepWarnings({ warnings = [] }) {
  return warnings.map((w) => html`<p class="mark warn">${plain(serverText(w.warning, w.warningCode))}</p>`)
}

/**
 * Draws which applications each step of a plan reaches first, if there are several.
 * @param {Rollout} rollout
 */
function applicationsOf({ plan = [], applications: all = 0 }) {
  if (all < 2) return nothing
  return html`<ul>${plan.map(({ percent, applications: n = 0, names = [], added }, i) => {
    const further = n - (plan[i - 1]?.applications ?? 0)
    const list = [...names.map((one) => plain(one)), ...further > names.length ? ['…'] : []].join(', ')
    const text = t(names.length ? 'steps.apps.named' : 'steps.apps', { share: t('steps.share', { n: percent }), n, all, names: list })
    return html`<li>${added ? t('steps.apps.added', { text }) : text}</li>`
  })}</ul>`
}

/** Asks for the steps of a rollout, and starts it. */
export class StepPlan {
  #key
  #content
  #steps
  #hold
  #skipsSites = false
  #asked = 0
  #timer = 0
  /** @type {Rollout | undefined} */
  #answer
  /** @type {Failure | undefined} */
  #error

  /**
   * @param {ConfigKey} key
   * @param {string} content is empty to continue a rollout
   * @param {Rollout} [earlier] has the values at the beginning
   */
  constructor(key, content, earlier) {
    this.#key = key
    this.#content = content
    this.#steps = (earlier?.steps ?? [10, 50]).slice(-mostSteps).join(', ')
    this.#hold = earlier?.holdMillis ? Math.min(Math.max(earlier.holdMillis / 1000, 1), longestHold) : usualHold // a command has no limits
  }

  /**
   * Draws the fields and the plan.
   * @param {Status | undefined} status
   * @param {() => void} draw
   */
  render(status, draw) {
    if (!this.#asked) this.#tryOut(draw, 0)
    /** @type {(set: (field: HTMLInputElement) => void) => (event: FieldEvent) => void} */
    const onInput = (set) => (event) => {
      set(event.target)
      this.#tryOut(draw, typingPause)
    }
    const choices = [...new Set([...holds, this.#hold])].sort((a, b) => a - b)
    return html`<div class="fields">
        <label>${t('steps.shares')}<input name="steps" required spellcheck="false" autocomplete="off" .value=${this.#steps} placeholder=${t('example', { text: '10, 50' })}
          @input=${onInput((field) => { this.#steps = field.value })}></label>
        <label>${t('steps.hold')}<select name="hold" @input=${onInput((field) => { this.#hold = Number(field.value) })}>
          ${choices.map((hold) => html`<option value=${hold} ?selected=${hold === this.#hold}>${lasting(hold * 1000)}</option>`)}</select></label></div>
      ${status?.sites?.length ? html`<label class="check"><input type="checkbox" name="skipSites" .checked=${this.#skipsSites}
        @input=${onInput((field) => { this.#skipsSites = field.checked })}>${t('steps.skip')}</label>` : nothing}
      <div class="step-plan" aria-live="polite">${this.#error ? fault(this.#error) : this.#plan()}</div>`
  }

  /**
   * Starts the rollout. A refusal is thrown, for the dialog to show.
   * @param {object} params further parameters of the request
   * @returns {Promise<Rollout>}
   */
  start(params) {
    this.stop()
    this.#error = undefined
    return this.#send(params)
  }

  /**
   * Returns the rollout with this content and plan if the server runs it, as it does after a start whose answer was lost.
   * @param {object} params those of the start
   */
  async running(params) {
    const answer = await this.#send({ ...params, ifPlan: undefined, ifVersion: undefined, dryRun: true, accept: '*' }).catch(() => undefined)
    if (answer?.state !== 'running') return undefined
    this.#answer = answer
    return answer
  }

  /** Whether the server ran this rollout before the dialog's latest request. */
  get wasRunning() {
    return this.#answer?.state === 'running'
  }

  stop() {
    this.#asked++
    clearTimeout(this.#timer)
  }

  /**
   * @param {object} params
   * @returns {Promise<Rollout>}
   */
  #send(params) {
    const steps = this.#steps.split(/[\s,，、%％]+/).filter(Boolean).join() || this.#steps
    return upload('POST', 'config/rollout', { ...this.#key, steps, hold: `${this.#hold}s`, skipSites: this.#skipsSites, ...params }, this.#content)
  }

  /**
   * @param {() => void} draw
   * @param {number} pause in ms
   */
  #tryOut(draw, pause) {
    this.stop()
    const mine = this.#asked
    this.#answer = this.#error = undefined
    this.#timer = window.setTimeout(async () => {
      const [result] = await Promise.allSettled([this.#send({ dryRun: true, accept: '*' })]) // the start has the objections
      if (mine !== this.#asked) return
      if (result.status === 'fulfilled') this.#answer = result.value
      else this.#error = result.reason
      draw()
    }, pause)
  }

  #plan() {
    const answer = this.#answer
    const limit = html`<p class="muted">${t('steps.limit')}</p>`
    if (!answer) return limit
    if (!answer.plan) return html`<p>${t(answer.state === 'unchanged' ? 'steps.unchanged' : 'steps.busy')}</p>`
    const counts = [...new Set(answer.plan.map((step) => step.clients))] // a step that adds no client is not watched
    const { listeners = 0, kept = 0 } = answer
    const first = counts.filter((n) => n < listeners - kept).map((n) => t('steps.plan.step', { n })).join(' ')
    const values = { first, n: listeners - kept, time: lasting(counts.length * this.#hold * 1000) }
    const text = t(kept ? 'steps.plan.some' : first ? 'steps.plan' : 'steps.plan.once', values).trim()
    return html`<p><strong>${kept ? t('reach.except', { text, n: kept }) : text}</strong></p>${applicationsOf(answer)}${stepWarnings(answer)}${limit}`
  }
}
