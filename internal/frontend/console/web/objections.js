// The boxes with which a person accepts the server's objections to a change.

import { html, nothing } from './lit/lit-html.js'
import { repeat } from './lit/directives/repeat.js'
import { serverText } from './errors.js'
import { t } from './i18n.js'
import { plain } from './plain.js'

/** @typedef {{ kind: string, subject?: string, accept: string, text: string, textCode?: import('./types.js').Phrase }} Objection */

/** @param {Objection} o */
const keyOf = (o) => `${o.accept}\n${o.text}`

const fewBoxes = 3 // one Dubbo application alone can have dozens of services

/**
 * Ticks the boxes that are shown now, and no later ones.
 * @param {Event} event
 */
function tickAll({ target }) {
  const boxes = /** @type {HTMLElement} */ (target).closest('fieldset')?.querySelectorAll('input') ?? []
  for (const box of boxes) box.checked = true
  boxes[0]?.dispatchEvent(new Event('input', { bubbles: true }))
}

/** The objections of one dialog: those of its preview, and those of the refusals that it has got. */
export class Consent {
  /** @type {Objection[]} */
  #refused = []
  #previewed

  /** @param {() => Objection[]} previewed */
  constructor(previewed) {
    this.#previewed = previewed
  }

  /**
   * Adds the objections of a refusal, and reports whether it had any.
   * @param {{ objections?: Objection[] }} error
   */
  add({ objections = [] }) {
    this.#refused.push(...objections)
    return objections.length > 0
  }

  /** Drops the objections of refusals, because the change is now another one. */
  forget() {
    this.#refused = []
  }

  #all() {
    return [...new Map([...this.#previewed(), ...this.#refused].map((o) => [keyOf(o), o])).values()]
  }

  /**
   * Returns the values for the parameter accept.
   * @param {FormData} form
   */
  accepted(form) {
    const ticked = new Set(form.getAll('accept'))
    return [...new Set(this.#all().map((o) => o.accept))].filter((accept) => ticked.has(accept))
  }

  render() {
    const all = this.#all()
    // Each box is bound to its objection, so that a tick never passes to another one.
    return all.length ? html`<fieldset class="objections" aria-live="polite"><legend>${t('objections')}</legend>
      ${all.length > fewBoxes ? html`<button type="button" @click=${tickAll}>${t('objections.all', { n: all.length })}</button>` : nothing}
      ${repeat(all, keyOf, (/** @type {Objection} */ o) => html`<label class="check"><input type="checkbox" name="accept" value=${o.accept} required>
        <span>${plain(serverText(o.text, o.textCode))}</span></label>`)}</fieldset>` : nothing
  }
}
