// The texts of the server in the language of the page. The server writes English.

import { fill, has, language, t } from './i18n.js'
import { fields, translations } from './texts/server.js'

/**
 * @param {string} text
 * @returns {string | undefined}
 */
function translate(text) {
  for (const [pattern, translation] of translations[language]) {
    const found = pattern.exec(text)
    if (!found) continue
    const { rest, field, ...values } = found.groups ?? {}
    return fill(translation, { ...values, rest: rest && serverText(rest), field: fields[language].get(field) ?? field })
  }
  return undefined
}

/**
 * Returns the translation of a text of the server, or the text itself if there is none.
 * @param {string} text
 * @returns {string}
 */
export function serverText(text) {
  return translate(text) ?? text
}

/**
 * Returns the translation of a cause that the server has in English only. The server may have made
 * it a sentence, and a cause without a translation is marked as the server's own words.
 * @param {string} text
 * @returns {string}
 */
export function serverCause(text) {
  if (language === 'en') return text
  const clause = text.charAt(0).toLowerCase() + text.slice(1).replace(/\.$/, '')
  return translate(text) ?? translate(clause) ?? t('cause.original', { text })
}

/**
 * Returns the text for a refused request. An unknown error keeps the server's text, after the
 * meaning of its status.
 * @param {number} status
 * @param {string} text
 * @returns {string}
 */
export function errorText(status, text) {
  return translate(text) ?? (language === 'en' ? text : t(has(`status.${status}`) ? `status.${status}` : 'status.500', { text }))
}
