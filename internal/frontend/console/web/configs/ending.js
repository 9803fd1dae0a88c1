// The end of a gray release or a rollout. A dialog ends only the release that it has shown, at whatever step.

/** @import { Config, Version } from '../types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { send } from '../api.js'
import { t } from '../i18n.js'
import { placeOf } from '../namespace.js'
import { ask } from '../ui.js'
import { textOf } from '../widgets.js'
import { messageField, normalOf, ofConfig } from './common.js'
import { Watch } from './watch.js'

export class Ending {
  /** The configuration and its release, as the dialog shows them. */
  config
  release
  watch

  /**
   * @param {Config} config
   * @param {Version} release
   */
  constructor(config, release) {
    this.config = config
    this.release = release
    this.watch = new Watch(ofConfig(config), config.newest)
  }

  /** Whether the release has gone. Another one may have its name by now. */
  get isOver() {
    const { gray, md5 } = this.release
    if (this.watch.versions.some((v) => v.change === 'deleted' && v.gray?.name === gray?.name)) return true
    const now = this.#present()
    return !!this.watch.status && (!now || !!gray?.percent && now.md5 !== md5)
  }

  #present() {
    return this.watch.status?.config?.releases?.find((r) => r.gray?.name === this.release.gray?.name)
  }

  /** Shows the present state, unless the release has gone. */
  async review() {
    const { config } = await this.watch.read()
    const release = this.#present()
    if (config && release && !this.isOver) Object.assign(this, { config, release })
  }

  /**
   * Draws what has happened since the dialog was opened.
   * @param {() => void} draw
   */
  news(draw) {
    this.watch.follow(draw)
    return html`${this.watch.meanwhile()}${this.isOver ? html`<p class="banner bad" role="alert">${t('gray.over')}</p>` : nothing}`
  }

  /**
   * @param {string} method
   * @param {string} path
   * @param {FormData} form
   * @param {string[]} [accept]
   */
  send(method, path, form, accept) {
    const { gray, endPlan } = this.release
    return send(method, path, { ...ofConfig(this.config), gray: gray?.name, ifPlan: endPlan, accept, overwrite: textOf(form, 'overwrite'), message: textOf(form, 'message') })
  }
}

/**
 * Asks whether to end a gray release without a promotion.
 * @param {Config} config
 * @param {Version} release
 * @param {{ title: string, action: string, done?: () => void }} spec
 */
export function askToAbort(config, release, { title, action, done }) {
  const ending = new Ending(config, release)
  ask({
    title, action, place: placeOf(config), danger: true,
    ready: () => !ending.isOver,
    review: () => ending.review(),
    closed: () => ending.watch.stop(),
    /** @param {() => void} draw */
    body(draw) {
      const normal = normalOf(ending.config)
      const outcome = normal ? t('gray.abort.why', { version: normal.version }) : t('gray.abort.last')
      return html`${ending.news(draw)}${ending.isOver ? nothing : html`<p>${outcome}</p>`}${messageField()}`
    },
    /** @param {FormData} form */
    async run(form) {
      await ending.send('DELETE', 'config/gray', form)
      done?.()
    },
  })
}
