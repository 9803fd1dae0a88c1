// Finds the secrets in the content of a configuration.
//
// The scanner does not parse a format. Secrets also stand in comments, in contents with syntax errors or a wrong type, and in one
// format within another. So it looks for keys, and takes the extent of each value from the punctuation around the key.

import { classify, looksGenerated } from './secretnames.js'

/** @typedef {{ from: number, to: number }} Range */
/** @typedef {Range & { path: string, column?: number, isComment?: boolean }} Key The last two are set if the key is the first word of its line. */

/** Replaces a secret of any length. */
export const mask = '••••••'

const longestName = 200 // characters at the end of a name that are classified
const longestTag = 1000

// The first group of each pattern is a secret, whatever its key is.
const secretShapes = [
  /:\/\/(?:\$\{[^}\s]{0,200}\}|[^\s:/"'<{]){0,200}:(?!(?:\d+|\$\{[^}\s]{0,200}\})[/?,;])((?:(?!:\/\/|[?&;]\w+=)[^\s"<]){1,500})@/dg, // scheme://user:password@host
  /:\/\/([\w-]{20,200})@/dg, // scheme://token@host
  /rediss?:\/\/([^\s:@/]{1,200})@/dg,
  /jdbc:oracle:\w+:\w+\/(\S{1,200})@/dg,
  /\w:([^\s"]{1,200})@(?:tcp|unix)\(/dg, // the MySQL driver of Go
  /(?:\/bot\/v2\/hook|hooks\.slack\.com\/services)\/([\w/-]+)/dg,
  /\b(?:Bearer|Authorization, ?Basic) ((?=\S{8})[\w.~+/=-]+)/dg,
  /--(?:requirepass|password) +([^\s"',]+)/dg,
  /-----BEGIN [A-Z0-9 ]{0,20}PRIVATE KEY(?: BLOCK)?-----([^]*?)(?:-----END|$)/dg,
  /\b(MI[GI][\w+/]{1,3}(?:IBADAN|IBAAK|AgEAM)[\w+/=]+)/dg, // a private key in Base64, without the lines of PEM
]

/**
 * Returns the secrets of a text in their order. No range overlaps another or contains a line end.
 * @param {string} text with \n as its only line end
 * @returns {Range[]}
 */
export function findSecrets(text) {
  const values = secretShapes.flatMap((shape) => [...text.matchAll(shape)].map(groupOf))
  // The end of the last value of each kind. Keys within it are skipped, which keeps the time linear.
  const scanned = { secret: 0, possible: 0 }
  for (const key of keysOf(text)) {
    const kind = key.from < scanned.secret ? 'plain' : classify(key.path)
    if (kind === 'plain' || key.from < scanned[kind]) continue
    const value = valueOf(text, key)
    if (!value) continue
    scanned[kind] = value.to
    const content = text.slice(value.from, value.to).trim()
    if (kind === 'possible' && !looksGenerated(content.replace(/^\$\{[\w.-]+:/, ''))) continue
    if (/^(?:true|false|null|~)$/.test(content)) continue
    values.push(value)
  }
  return joined(values.flatMap((value) => linesOf(text, value)).flatMap((line) => withoutPlaceholders(text, line)))
}

/**
 * Returns a part of a text with masks in place of its secrets.
 * @param {string} text as for findSecrets
 * @param {Range} part
 */
export function maskedPart(text, { from, to }) {
  let result = ''
  let copied = from
  for (const secret of findSecrets(text)) {
    if (secret.to <= from || secret.from >= to) continue
    result += text.slice(copied, secret.from) + mask
    copied = secret.to
  }
  return result + text.slice(copied, to)
}

/**
 * Returns the range of the first group that took part in a match with the flag d.
 * @param {RegExpExecArray} match
 * @returns {Range}
 */
function groupOf(match) {
  const [from, to] = match.indices?.slice(1).find(Boolean) ?? [0, 0]
  return { from, to }
}

/**
 * Matches a pattern with the flags d and y at a position, and returns the range of its group.
 * @param {string} text
 * @param {number} position
 * @param {RegExp} pattern
 */
function read(text, position, pattern) {
  pattern.lastIndex = position
  const match = pattern.exec(text)
  return match ? groupOf(match) : undefined
}

/**
 * Yields each word that may be a key. Indentation tells the parent of a key.
 * @param {string} text
 * @returns {Generator<Key>}
 */
function* keysOf(text) {
  /** @type {{ name: string, column: number }[]} */
  const parents = []
  // The empty alternative stands for a question mark, with which JavaScript would not capture an empty indentation.
  for (const match of text.matchAll(/(?:^([ \t#!/"'\ufeff-]*(?:export )?)|)([\w\u4e00-\u9fff][\w\u4e00-\u9fff.[\]-]*)/gm)) {
    const [whole, indentation, word] = match
    const to = match.index + whole.length
    const name = word.slice(-longestName)
    const column = indentation?.replace(/["'\ufeff]/g, '').length
    const isComment = indentation?.includes('#')
    let path = name
    if (column !== undefined) {
      const parent = parents.findLastIndex((p) => p.column < column)
      if (parent >= 0) path = `${parents[parent].name}.${name}`
      if (!isComment) {
        parents.length = parent + 1
        const opensBlock = read(text, to, /(["']? ?:)[ \t{[]*(?:[#&]|$)/dmy)
        if (opensBlock) parents.push({ name, column })
      }
    }
    yield { from: to - word.length, to, path, column, isComment }
  }
}

/**
 * Returns the value of a key, or undefined if the word is no key or its value is a mapping.
 * @param {string} text
 * @param {Key} key
 */
function valueOf(text, key) {
  const before = text.slice(Math.max(key.from - 30, 0), key.from)
  if (/<(?:\w+:)?$/.test(before)) return elementValue(text, key)
  if (before.endsWith('${')) return read(text, key.to, /:((?:\$\{[^}\n]{0,200}\}|[^}\n]){0,10000})/dy)
  if (/\S\/$/.test(before) && key.column === undefined && text[key.to] === ':') return undefined // a host or an image, as in http://token:80

  const separator = read(text, key.to, /((?:\\?["'])?[ \t]*[:=：][ \t]*)/dy)
  if (separator) return assignedValue(text, key, separator)
  if (/(?:name|key) ?= ?["']$/i.test(before)) return elementValue(text, key)
  if (/<(?:[\w-]*name|key)>\s*$/i.test(before)) return read(text, key.to, /\s*<\/[\w-]+>\s*<(?:[\w-]*value|string)>(?:<!\[CDATA\[([^]*?)(?:\]\]>|$)|([^<]*))/diy)
  if (/(?:name|key)["']?: *["']?$/i.test(before)) return siblingValue(text, key)
  // A properties file may have a space instead of the equals sign.
  return key.column === 0 ? read(text, key.to, /[ \t]+(.+)/dy) : undefined
}

/**
 * Returns the value of the XML element whose name or attribute is the key: its attribute "value", or else its text.
 * @param {string} text
 * @param {Key} key
 */
function elementValue(text, key) {
  const earliest = Math.max(key.from - longestTag, 0)
  const tag = earliest + text.slice(earliest, key.from).lastIndexOf('<')
  return read(text, tag, /<[^<>]{0,1000}?\svalue\s*=\s*(?:"([^"]*)|'([^']*))/diy) ??
    read(text, key.to, /[^<>]{0,1000}(?<!\/)>\s*(?:<value>\s*)?(?:<!\[CDATA\[([^]*?)(?:\]\]>|$)|([^<]*)<\/)/dy)
}

/**
 * Returns the value of a pair such as {name: DB_PASSWORD, value: text}.
 * @param {string} text
 * @param {Key} key
 */
function siblingValue(text, key) {
  const label = read(text, key.to, /(["']?[,\s]+["']?value["']?: *)/diy)
  return label && (quotedValue(text, label.to) ?? read(text, label.to, /(.*)/dy))
}

/**
 * Returns the value after a colon or an equals sign.
 * @param {string} text
 * @param {Key} key
 * @param {Range} separator with the closing quote of the key, and with spaces
 */
function assignedValue(text, key, separator) {
  const sign = text.slice(separator.from, separator.to)
  const start = separator.to
  const enclosed = quotedValue(text, start) ?? read(text, start, /\[((?:"(?:\\.|[^"\\\n]){0,10000}"|[^[\]{"]){0,10000})\](?![^\s,}])/dy)
  if (enclosed) return enclosed
  if (sign.includes('=')) {
    if (key.column !== undefined) return read(text, start, /([^]*?)(?:(?<!\\)\n|$)/dy) // a backslash continues the line
    const isParameter = '?&;'.includes(text[key.from - 1])
    return read(text, start, isParameter ? /(\{[^}\n]{0,200}\}|[^\s&;"<]*)/dy : /([^\s"<]*)/dy)
  }
  const isMapping = read(text, start, /(\[\s*\{|\{(?![\w-]+\}))/dy) // but {noop}text is a password of Spring Security
  if (isMapping) return undefined
  const literal = sign.includes('"') ? read(text, start, /(true|false|null|\d+)(?=[,}\n])/dy) : undefined
  if (literal) return literal
  if (key.column !== undefined) return indentedValue(text, start, key)
  const isPartOfName = sign === ':' && /\w:/.test(text.slice(key.from - 2, key.from)) // such as the Redis key user:token:id
  return isPartOfName ? undefined : read(text, start, /((?:\$\{[^}\n]{0,200}\}|[^,}\n]){0,10000})/dy)
}

/**
 * Returns the text between quotes, if the value ends with the closing quote.
 * @param {string} text
 * @param {number} start
 */
function quotedValue(text, start) {
  return read(text, start, /(?:"""([^]*?)"""|'''([^]*?)'''|"([^"\\\n]*(?:\\.[^"\\\n]*){0,10000})"|'((?:''|[^'\n]){0,10000})'|\\"((?:[^"\\\n]|\\[^"]){0,10000})\\")(?![^\s,;}\]/>)"'])/dy)
}

/**
 * Returns a value of YAML: the rest of the line without a comment, and the following lines that are indented further than the key.
 * @param {string} text
 * @param {number} start
 * @param {Key} key
 * @returns {Range | undefined}
 */
function indentedValue(text, start, { column = 0, isComment }) {
  const header = read(text, start, /([|>][\d+-]{0,2}(?:[ \t]+#.*)?)[ \t]*$/dmy)
  // A # directly before a word may be meant as a part of the password.
  const first = header ? { from: header.to, to: header.to } : read(text, start, /(?:&[\w-]+ +)?(.*?)(?:(?<=\s)#(?![!-~]).*)?$/dmy)
  if (!first) return undefined
  const value = { ...first }
  const mayBeList = first.from === first.to && !header
  const nextLine = /.*\n(.*)/dy
  for (let line = read(text, first.to, nextLine); line; line = read(text, line.to, nextLine)) {
    const written = text.slice(line.from, line.to)
    if (isComment && !/^\s*#/.test(written)) break
    const content = isComment ? written.replaceAll('#', ' ') : written
    const indentation = content.search(mayBeList ? /[^\s-]/ : /\S/)
    if (indentation < 0 || !header && content[indentation] === '#') continue
    const isKey = /^[^\s:]+ *:(?:\s|$)/.test(content.slice(indentation))
    const isProse = isComment && !(mayBeList && /^\s*- /.test(content))
    if (indentation <= column || !header && (isKey || isProse)) break
    if (value.from === value.to) value.from = line.from
    value.to = line.to
  }
  return value
}

/**
 * Splits a range into its lines, without indentation and the dashes of lists.
 * @param {string} text
 * @param {Range} range
 * @returns {Range[]}
 */
function linesOf(text, { from, to }) {
  const lines = [...text.slice(from, to).matchAll(/(?:- +)?(\S(?:.*\S)?)/dg)].map(groupOf)
  return lines.map((line) => ({ from: from + line.from, to: from + line.to }))
}

/**
 * Returns the secret part of a value. A placeholder is no secret, but its default is.
 * @param {string} text
 * @param {Range} range
 * @returns {Range[]}
 */
function withoutPlaceholders(text, range) {
  const value = text.slice(range.from, range.to)
  if (/^(?:Bearer |Basic )?(?:\$\{[\w.[\]-]+:?\}[:/]?){1,9}(?: +#.*)?$|^@[a-z]+(?:[.-][a-z]+)+@$/.test(value)) return []
  const opening = /^(?:\$\{[\w.[\]-]+:){1,5}/.exec(value)?.[0]
  const closing = opening ? '}'.repeat(opening.split('{').length - 1) : ''
  if (!opening || !value.endsWith(closing)) return [range]
  const fallback = { from: range.from + opening.length, to: range.to - closing.length }
  return /^(?:\$\{[\w.[\]-]+\})?$/.test(text.slice(fallback.from, fallback.to)) ? [] : [fallback]
}

/**
 * Sorts ranges, and joins those that touch.
 * @param {Range[]} ranges
 */
function joined(ranges) {
  /** @type {Range[]} */
  const result = []
  for (const range of ranges.toSorted((a, b) => a.from - b.from)) {
    const last = result.at(-1)
    if (last && range.from <= last.to) last.to = Math.max(last.to, range.to)
    else result.push(range)
  }
  return result
}
