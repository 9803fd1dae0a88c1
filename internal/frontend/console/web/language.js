// The choice of the language, in the user's menu and in the login dialog.

import { html } from './lit/lit-html.js'
import { language, languages, setLanguage, t } from './i18n.js'

/**
 * Draws a button for each language.
 * @param {() => void} update
 */
export function languageButtons(update) {
  return html`<div class="segments" role="group" aria-label=${t('language')}>${Object.entries(languages).map(([code, label]) => html`
    <button type="button" lang=${code} aria-pressed=${code === language} @click=${() => { setLanguage(code); update() }}>${label}</button>`)}</div>`
}
