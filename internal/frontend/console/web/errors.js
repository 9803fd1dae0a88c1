// The errors of the server in the language of the page. The server writes English.

import { has, language, t } from './i18n.js'

/** @type {[RegExp, string][]} Named groups are the values of the text. */
const known = [
  [/^there is no service (?<name>.+?) in namespace (?<namespace>[^\s;]+)/s, 'error.service'],
  [/has no permission "\w+" on (?<resource>\S+)/, 'error.permission'],
  [/^the namespace \S+ has (?<n>\d+) configurations/, 'error.namespace.configs'],
  [/can only have these characters:? *(?<allowed>.*)/, 'error.characters'],
  [/^role "(?<name>.*)" does not exist/, 'error.role'],
  [/"(?<name>.*)" (?:already exists|exists already)/, 'error.exists'],
  [/(?:old|current) password|oldPassword/, 'error.password'],
  [/\bleader\b/, 'error.leader'],
]

/**
 * Returns the text for a refused request. An unknown error keeps the server's text, after the
 * meaning of its status.
 * @param {number} status
 * @param {string} text
 * @returns {string}
 */
export function errorText(status, text) {
  if (language === 'en') return text
  for (const [pattern, key] of known) {
    const found = pattern.exec(text)
    if (found) return t(key, found.groups)
  }
  return t(has(`status.${status}`) ? `status.${status}` : 'status.500', { text })
}
