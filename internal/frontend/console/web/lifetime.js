// How long the values that an operator sets on an instance last, for the dialogs that set them.

import { html } from './lit/lit-html.js'
import { t } from './i18n.js'
import { self } from './session.js'

/**
 * Returns a paragraph about the lifetime of an override, for the generation of the server.
 * @param {string} [advice] follows the lifetime
 * @returns {unknown} a template
 */
export function lifetime(advice = '') {
  const text = self?.nacosGeneration === 2 ? t('lifetime.address') : t('lifetime.registration')
  return html`<p class="muted">${text} ${advice}</p>`
}
