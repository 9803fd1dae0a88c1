// Whether the user has revealed the secrets of the current page and its dialogs.

import { html } from '../lit/lit-html.js'
import { t } from '../i18n.js'

export let isRevealed = false
let drawPage = () => {}

/**
 * Masks secrets again. It is called for each new page.
 * @param {() => void} draw draws that page
 */
export function concealSecrets(draw) {
  isRevealed = false
  drawPage = draw
}

/**
 * Draws the button that shows or hides secrets.
 * @param {() => void} [drawDialog] draws the dialog that has the button
 */
export function revealButton(drawDialog) {
  const toggle = () => {
    isRevealed = !isRevealed
    drawPage()
    drawDialog?.()
  }
  return html`<button type="button" class="reveal" @click=${toggle}>${t(isRevealed ? 'secrets.hide' : 'secrets.show')}</button>`
}
