// Finds the secrets on both sides of a difference. An edit that removes or renames a key must not expose its value.

/** @import { Range } from './secrets.js' */
import { findSecrets, joined } from './secrets.js'
import { readAll } from './secretvalues.js'

/** @typedef {{ text: string, secrets: Range[] }} Side */

// The places in a line where a value may stand. Looking these up keeps the time linear, unlike a search for each secret.
const valuePlaces = [
  /(\S(?:.*\S)?)/dg, // the whole line
  /([^\s#-](?:.*\S)?)/dg, // a comment or a list item
  /[:=]\s*(\S(?:.*?\S)??)(?:\s+#.*|\s*)$/dg, // the value of a key
  /"((?:\\.|[^"\\]){0,10000})"?|'([^']*)'?/dg, // a string
  /([^<>]+)/dg, // the text of an element
  /\[([^[\]]+)/dg, // a list or CDATA
  /(\S+)/dg,
  /([^\s"'<>=:;,&@{}]+)/dg, // a part of a URL or placeholder
]

/**
 * Returns the secrets of two texts, including the values that only the other text identifies as secrets.
 * @param {string} before as for findSecrets
 * @param {string} after
 * @param {string[]} [names] as for findSecrets
 * @returns {Range[][]}
 */
export function findSecretsOfSides(before, after, names) {
  const [a, b] = [before, after].map((text) => ({ text, secrets: findSecrets(text, names) }))
  return [joined(a.secrets.concat(exposedValues(a, b))), joined(b.secrets.concat(exposedValues(b, a)))]
}

/**
 * Returns the places where a side has a value that the other side masks more often. It skips the lines that the other
 * side shows in full, because a mask over an unchanged "username: root" would tell that the password is "root".
 * @param {Side} side
 * @param {Side} other
 */
function exposedValues(side, other) {
  const masked = countSecrets(side)
  const missing = new Map([...countSecrets(other)].filter(([value, count]) => count > (masked.get(value) ?? 0)))
  if (!missing.size) return []
  const visible = visibleLines(other)
  /** @param {Range} range */
  const textOf = ({ from, to }) => side.text.slice(from, to)
  return allLines(side.text)
    .filter((line) => !visible.has(textOf(line)))
    .flatMap((line) => valuePlaces.flatMap((place) => readAll(side.text, line, place).filter((value) => missing.has(textOf(value)))))
}

/** @param {string} text */
const allLines = (text) => readAll(text, { from: 0, to: text.length }, /(.+)/dg)

/**
 * Returns how often a side masks each value.
 * @param {Side} side
 */
function countSecrets({ text, secrets }) {
  /** @type {Map<string, number>} */
  const counts = new Map()
  for (const { from, to } of secrets) {
    const value = text.slice(from, to).replace(/^#+\s+(?=\S)/, '') // a mask in a commented block includes the #
    counts.set(value, (counts.get(value) ?? 0) + 1)
  }
  return counts
}

/**
 * Returns the texts of the lines without a secret.
 * @param {Side} side
 */
function visibleLines({ text, secrets }) {
  /** @type {Set<string>} */
  const visible = new Set()
  let next = 0
  for (const { from, to } of allLines(text)) {
    while (next < secrets.length && secrets[next].to <= from) next++
    if (next === secrets.length || secrets[next].from >= to) visible.add(text.slice(from, to))
  }
  return visible
}
