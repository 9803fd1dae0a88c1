// The difference between two contents, as a part of a page or dialog.

import { html, nothing } from '../lit/lit-html.js'
import { t } from '../i18n.js'
import { ask, fault, name, plain } from '../ui.js'
import { loadEditor } from './loadeditor.js'
import { isRevealed, revealButton } from './reveal.js'

/** @typedef {{ label: string, content?: string, attributes?: Partial<import('../types.js').Attributes> }} Side */

/**
 * Describes each attribute that differs between two sides, if both have attributes.
 * @param {Side} before
 * @param {Side} after
 */
export function attributeChanges({ attributes: before }, { attributes: after }) {
  if (!before || !after) return []
  const fields = /** @type {const} */ (['type', 'app', 'description', 'tags'])
  return fields.filter((field) => (before[field] ?? '') !== (after[field] ?? ''))
    .map((field) => `${t(field)}: ${plain(before[field] || t('none'))} → ${plain(after[field] || t('none'))}`)
}

export class Difference {
  #host = Object.assign(document.createElement('div'), { className: 'code' })
  /** @type {[before?: string, after?: string, isRevealed?: boolean]} */
  #shown = []
  /** @type {{ equal: boolean, hasSecrets: boolean, destroy: () => void } | undefined} */
  #view
  /** @type {unknown} */
  #error
  #dataIds

  /** @param {string[]} dataIds of the sides. A data ID can tell that the whole content is a secret. */
  constructor(...dataIds) {
    this.#dataIds = dataIds
  }

  /**
   * @param {Side} before
   * @param {Side} after
   * @param {string | undefined} type
   * @param {() => void} draw is called when the view is ready
   */
  render(before, after, type, draw) {
    const [a, b] = [before.content ?? '', after.content ?? '']
    if (a !== this.#shown[0] || b !== this.#shown[1] || isRevealed !== this.#shown[2]) {
      this.#shown = [a, b, isRevealed]
      const shown = this.#shown
      loadEditor(this.#host).then(({ showDifference }) => {
        if (shown !== this.#shown) return
        this.#view?.destroy()
        this.#view = showDifference(this.#host, a, b, { type: type ?? '', dataIds: this.#dataIds, isRevealed })
      }).catch((error) => { this.#error = error }).then(draw)
    }
    const changes = attributeChanges(before, after)
    const sameText = changes.length ? 'difference.content' : 'difference.none'
    return html`<div class="difference"><div class="sides"><span>${before.label}</span><span>${after.label}${this.#view?.hasSecrets ? revealButton(draw) : nothing}</span></div>
      ${changes.map((change) => html`<p class="attribute">${name(change)}</p>`)}
      ${this.#view?.equal ? html`<p class="muted">${t(a === b ? sameText : 'difference.invisible')}</p>` : nothing}${fault(this.#error)}${this.#host}</div>`
  }

  stop() {
    this.#view?.destroy()
    this.#view = undefined
    this.#shown = []
  }
}

/**
 * Shows a dialog with a difference, which only informs.
 * @param {{ title: string, place?: unknown, dataId: string, before: Side, after: Side, type?: string, above?: () => unknown }} spec
 */
export function askAboutDifference(spec) {
  const difference = new Difference(spec.dataId)
  ask({
    ...spec, wide: true, closed: () => difference.stop(),
    body: (/** @type {() => void} */ draw) => html`${spec.above?.() ?? nothing}${difference.render(spec.before, spec.after, spec.type, draw)}`,
  })
}
