// What happens to a configuration while a dialog about it is open.

/** @import { ConfigKey, Status, Version } from '../types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { get } from '../api.js'
import { t } from '../i18n.js'
import { Poller } from '../poller.js'
import { name } from '../ui.js'
import { describeReach, readListeners } from './audience.js'
import { ruleText, versionLabel } from './common.js'
import { noteOf } from './notes.js'

const pause = 1000 // ms between two readings
const mostRead = 100 // versions
const mostShown = 6

export class Watch {
  /** @type {Status | undefined} It is undefined until the server has answered, and after an error. */
  status
  /** @type {Version[]} Those that are newer than the dialog, newest first. */
  versions = []
  #key
  #known
  /** @type {Poller<Status> | undefined} */
  #poller

  /**
   * @param {ConfigKey} key
   * @param {number} [known] the newest version that the user has seen; without it, no versions are read
   */
  constructor(key, known = Infinity) {
    this.#key = key
    this.#known = known
  }

  /**
   * Begins to read regularly, unless it has begun.
   * @param {() => void} draw
   */
  follow(draw) {
    if (this.#poller) return
    this.#poller = new Poller(() => this.read(), draw, pause)
    this.#poller.now()
  }

  stop() {
    this.#poller?.stop()
  }

  async read() {
    try {
      const status = await readListeners(this.#key)
      if ((status.config?.newest ?? 0) > Math.max(this.#known, this.versions[0]?.version ?? 0)) {
        /** @type {{ versions: Version[] }} */
        const { versions } = await get('config/versions', { ...this.#key, limit: mostRead })
        this.versions = versions.filter((v) => v.version > this.#known)
      }
      return this.status = status
    } catch (error) {
      this.status = undefined
      throw error
    }
  }

  /** Draws the versions that are newer than the dialog. */
  meanwhile() {
    if (!this.versions.length) return nothing
    return html`<div class="banner warn meanwhile" role="status">${t('meanwhile')}<ul>${this.versions.slice(0, mostShown).reverse().map((v) => html`
      <li><strong>${effectOf(v)}</strong> ${versionLabel(v)} ${v.message ? html`<q>${name(noteOf(v.message, v.messageCode))}</q>` : nothing}</li>`)}</ul></div>`
  }

  /**
   * Draws how many clients a new version reaches.
   * @param {string} [gray] the name of its gray release
   * @param {unknown} [label] names the configuration
   */
  reach(gray = '', label = nothing) {
    return this.status ? html`<p class="recipients">${label} <strong>${describeReach(this.status, gray)}</strong></p>` : nothing
  }

  /** Draws the warning that a new version would interrupt a rollout. */
  disturbance() {
    return this.status?.rollout?.state === 'running' ? html`<p class="banner warn">${t('steps.disturbed')}</p>` : nothing
  }
}

/** @param {Version} v */
function effectOf(v) {
  if (v.gray) return t(v.change === 'deleted' ? 'meanwhile.ended' : 'meanwhile.gray', { rule: ruleText(v.gray) })
  return t(v.change === 'deleted' ? 'meanwhile.deleted' : v.copyOf ? 'meanwhile.copied' : 'meanwhile.published', { version: String(v.copyOf) })
}
