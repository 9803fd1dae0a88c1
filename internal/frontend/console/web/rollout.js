// The progress of a rollout: the ages of the instances of a service, and their counts by version.

/** @import { Address, FieldEvent, InstanceCounts, Service, Update } from './types.js' */
import { html, nothing } from './lit/lit-html.js'
import { keyOf } from './actions.js'
import { get, ofService } from './api.js'
import { exact, lasting, number, t } from './i18n.js'
import { Refresher } from './live.js'
import { shownValue } from './metadata.js'
import { foldedList, mark, name, plain } from './ui.js'

const young = 2 * 60e3 // ms for which an instance is marked as new
const most = 1000 // registrations that are read at once
const overlap = 5e3 // ms by which the histories of members may be late
const colours = ['c0', 'c3', 'c2', 'c4', 'c1', 'c5'] // of console.css
const shown = colours.length // values

export class Rollout {
  /** @type {Map<string, number>} When each instance was last registered. */
  #registered = new Map()
  #latest = 0
  /** @type {InstanceCounts | undefined} */
  #counts
  #key = ''
  #refresher

  /**
   * @param {Service} s
   * @param {Update} update
   */
  constructor(s, update) {
    this.#refresher = new Refresher(async () => {
      try {
        const [counts, { events }] = await Promise.all([
          get('instances/counts', { ...ofService(s), key: this.#key }),
          get('history', { ...ofService(s), kind: 'registered', since: this.#latest ? this.#latest - overlap : '', limit: most }),
        ])
        this.#counts = counts
        for (const e of events.toReversed()) this.#registered.set(keyOf(e.instance), e.time)
        this.#latest = events[0]?.time ?? this.#latest
      } catch {
        this.#counts = undefined // the list of instances shows the error
      }
      update()
    })
  }

  refresh() {
    this.#refresher.request()
  }

  stop() {
    this.#refresher.stop()
  }

  /** The key of the metadata by which the instances are counted. */
  get key() {
    return this.#counts?.key
  }

  /**
   * Draws the time since an instance was registered, if the history has it.
   * @param {Address} i
   */
  age(i) {
    const at = this.#registered.get(keyOf(i))
    if (!at) return '–'
    const age = Math.max(1e3, Date.now() - at)
    return html`<span class=${age < young ? 'badge accent' : ''} title=${exact(at)}>${lasting(age, 0)}</span>`
  }

  /** @param {(search: string) => void} find shows the instances with a key=value */
  render(find) {
    if (!this.#counts?.keys.length) return nothing
    const { key = '', keys, values } = this.#counts
    const top = values.slice(0, shown).sort((a, b) => a.value.localeCompare(b.value, 'en', { numeric: true }))
    const total = values.reduce((sum, v) => sum + v.instances, 0)
    /** @param {FieldEvent} event */
    const choose = (event) => {
      this.#key = event.target.value
      this.refresh()
    }
    const legend = [...top, ...values.slice(shown)].map((v, n) => html`<li class=${n < shown ? colours[n] : ''}><button class="link" ?disabled=${!v.value || shownValue(key, v.value) !== v.value} @click=${() => find(`${key}=${v.value}`)}>${v.value ? name(shownValue(key, v.value)) : t('none')}</button>
      × ${number(v.instances)} ${v.problems ? mark('warn', t('rollout.problems', { n: v.problems })) : nothing}</li>`)
    return html`<section class="card rollout">
      <label>${t('rollout.by')}<select @change=${choose}>${key ? nothing : html`<option value="">–</option>`}
        ${[...new Set(key ? [key, ...keys] : keys)].sort().map((k) => html`<option value=${k} .selected=${k === key}>${plain(k)}</option>`)}</select></label>
      <div class="shares" aria-hidden="true">${top.map((v, n) => html`<span class=${colours[n]} .style=${`width: ${100 * v.instances / total}%`}></span>`)}</div>
      ${foldedList(legend, shown, 'legend')}
    </section>`
  }
}
