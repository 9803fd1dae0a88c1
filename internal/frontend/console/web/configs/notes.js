// The messages of versions. The server stores its own in English, as if a user had written them.

import { serverText } from '../errors.js'
import { duration, t, when } from '../i18n.js'

/** @typedef {import('../types.js').Phrase} Phrase */

const seconds = { h: 3600, m: 60, s: 1, ms: 1e-3 }

/**
 * Returns the milliseconds of a duration as Go writes it, such as 2m0s.
 * @param {string} text
 */
function millisOf(text) {
  return [...text.matchAll(/([\d.]+)(ms|[hms])/g)].reduce((sum, [, n, unit]) => sum + 1000 * Number(n) * seconds[/** @type {'s'} */ (unit)], 0)
}

/** @typedef {[RegExp, (parts: string[]) => string][]} Wordings */

/**
 * Returns the wording of the first pattern that matches a text.
 * @param {Wordings} wordings
 * @param {string} text
 */
function reword(wordings, text) {
  for (const [pattern, word] of wordings) {
    const parts = text.match(pattern)
    if (parts) return word(parts)
  }
  return undefined
}

/** @type {(keys: string, more?: string) => string} */
const keyList = (keys, more) => more ? t('note.keys.more', { keys, more }) : keys

/** @type {Wordings} */
const origins = [
  [/^(\S+), version (\d+) by (.+)$/, ([, config, version, user]) => t('note.origin', { config, version, user })],
  [/^(\d+) namespaces$/, ([, n]) => t('note.namespaces', { n })],
  [/^\S+(?:, \S+)*(?: v\d+)?$/, ([text]) => text],
]

/** @type {Wordings} An edit of keys has one clause for each kind of change. Keys have no blanks, unlike most of a user's messages. */
const clauses = [
  [/^(set|deleted|sealed) (\S+(?:, \S+)*)(?: and (\d+) more)?$/, ([, action, keys, more]) => t(`note.keys.${action}`, { keys: keyList(keys, more) })],
  [/^copied (?:(\S+(?:, \S+)*)(?: and (\d+) more)? )?from (.+)$/, ([, keys, more, source]) => {
    const origin = reword(origins, source)
    return origin ? t(keys ? 'note.keys.copied' : 'note.copied', { keys: keyList(keys, more), origin }) : ''
  }],
]

/** @type {Wordings} */
const notes = [
  [/^rollback to (\d{4}-\d\d-\d\dT[\d:.]+Z)$/, ([, time]) => t('note.rollback', { time: when(Date.parse(time)) })],
  [/^not at the primary site (\S+)$/, ([, site]) => t('note.site', { site })],
  [/^(erased at|from) the primary site$/, ([, action]) => t(`note.site.${action}`)],
  [/^restores version (\d+), which a copy from the primary site has overtaken$/, ([, version]) => t('note.site.overtaken', { version })],
  [/^no instance names this Dubbo revision$/, () => t('note.revision')],
  [/^the folder now has this content$/, () => t('note.folder')],
  [/^imported at the first start$/, () => t('note.imported')],
]

/**
 * Returns the wording of a message that has a code, or undefined for an unknown code.
 * @param {string} message
 * @param {Phrase} code
 * @returns {string | undefined}
 */
function coded(message, { code, values = {}, cause }) {
  const { steps, hold = '', reason = '', action, server, version, tool } = values
  switch (code) {
    case 'rollout-plan':
    case 'rollout-step': {
      if (!steps) return undefined
      const note = t('note.steps', { steps: steps.replaceAll(',', '%, ') + '%', time: millisOf(hold) < 1e3 ? hold : duration(millisOf(hold)) })
      return code === 'rollout-step' ? t('note.with', { message: noteOf(message), note }) : note
    }
    case 'rollout-stopped':
      return t('note.stopped', { reason: cause ? serverText(reason, cause) : reason })
    case 'gray-named':
      return t('note.gray', { name: values.name })
    case 'mcp-change': {
      const what = t(version ? 'note.mcp.version' : 'note.mcp', { version, server })
      return action ? t(`note.mcp.${action}`, { what, tool: JSON.stringify(tool) }) : what
    }
  }
  return undefined
}

/**
 * Returns the message of a version. One that the server has written gets the language and the time zone of the page.
 * @param {string} message
 * @param {Phrase} [code]
 * @returns {string}
 */
export function noteOf(message, code) {
  const edits = message.split('; ').map((clause) => reword(clauses, clause))
  return (code && coded(message, code)) ?? reword(notes, message) ?? (edits.every(Boolean) ? edits.join(t('note.separator')) : message)
}
