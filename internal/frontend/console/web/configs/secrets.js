// Finds the secrets in the content of a configuration.
//
// The scanner does not parse a format. Secrets also stand in comments, in contents with syntax errors or a wrong type, and in one
// format within another. So it looks for keys, and takes the extent of each value from the punctuation around the key.
// Package secretmask has the same rule for the commands.

/** @import { Kind } from './secretnames.js' */
import { keysOf } from './secretkeys.js'
import { classify, isSecretValue } from './secretnames.js'
import { isSpecification, secretsOfSpecification } from './secretsofmcp.js'
import { anchoredValue, groupOf, readAll, valuesOf } from './secretvalues.js'

/** @typedef {{ from: number, to: number }} Range */

/** Replaces a secret of any length. */
export const mask = '••••••'

/** Stands for a sealed value on the screen. */
export const sealedLabel = 'SEALED(…)'

const deepestEscape = 2 // levels, as in JSON within JSON within JSON
const escapeSequence = /\\u[\da-fA-F]{4}|\\.|&(?:quot|lt|gt|amp);/g
/** @type {Record<string, string>} */
const escaped = { '\\n': '\n', '\\r': ' ', '\\t': '\t', '&quot;': '"', '&lt;': '<', '&gt;': '>', '&amp;': '&' }

// The first group of each pattern is a secret, whatever its key is.
const secretShapes = [
  /:\/\/(?:\$\{[^}\s]{0,200}\}|[^\s:/"'<{]){0,200}:(?!(?:\d+|\$\{[^}\s]{0,200}\})[/?,;])((?:(?!:\/\/|[?&;]\w+=)[^\s"<]){1,500})@/dg, // scheme://user:password@host
  /:\/\/([\w-]{20,200})@/dg, // scheme://token@host
  /rediss?:\/\/([^\s:@/]{1,200})@/dg,
  /jdbc:oracle:\w+:\w+\/(\S{1,200})@/dg,
  /\w:(?!\/\/)([^\s"]{1,200})@(?:(?:tcp|unix)?\(|\/\w)/dg, // the MySQL driver of Go
  /(?:\/bot\/v2\/hook|hooks\.slack\.com\/services)\/([\w/-]+)/dg,
  /\b(?:Bearer|Authorization, ?Basic) ((?=\S{8})[\w.~+/=-]+)/dg,
  /\bBasic ([A-Za-z\d+/]{6,500}={1,2})/dg,
  /(?<![\w-])(eyJ[\w-]+\.eyJ[\w-]+\.[\w-]+)/dg, // a JSON Web Token
  />(\{[\w+/]{43,500}={0,2}\})</dg, // a password that Maven has encrypted
  /\b(?:mysql(?:dump|admin)? (?:.{0,200}? )?-p|curl (?:.{0,200}? )?-u ["']?\w+:)([^\s"]+)/dg,
  /-----BEGIN [A-Z0-9 ]{0,20}PRIVATE KEY(?: BLOCK)?-----([^]*?)(?:-----END|$)/dg,
  /\b(MI[GI][\w+/]{1,3}(?:IBADAN|IBAAK|AgEAM)[\w+/=]+)/dg, // a private key in Base64, without the lines of PEM
  /^[ \t#]{0,200}stats[ \t]+auth[ \t]+[^\s:]+:(\S+)/dgm, // HAProxy
  /^[ \t#]{0,200}user[ \t]+\S+[ \t]+(?:groups[ \t]+\S+[ \t]+)?(?:insecure-)?password[ \t]+(?:"([^"\n]*)|'([^'\n]*)|(\S+))/dgm,
]

/**
 * Returns the secrets of a text in their order. No range overlaps another, or contains a line end or a sealed value.
 * @param {string} text with \n as its only line end
 * @param {string[]} [names] the data IDs or metadata keys under which the text is stored
 * @returns {Range[]}
 */
export function findSecrets(text, names = []) {
  const lines = names.some((name) => isSecretOf(name, text.trim())) ? linesOf(text, { from: 0, to: text.length }) : []
  const placed = names.some(isSpecification) ? [...secretsOfSpecification(text)] : []
  return withoutSealed(text, joined(secretsOf(text, 0).concat([...lines, ...placed].flatMap((line) => withoutPlaceholders(text, line)))))
}

/**
 * Returns the sealed values of a text.
 * @param {string} text
 * @returns {Range[]}
 */
export const findSealed = (text) => readAll(text, { from: 0, to: text.length }, /(SEALED\(v\d+\.[\w.-]+\))/dg)

/**
 * Cuts the sealed values out of secrets. Everybody may see those.
 * @param {string} text
 * @param {Range[]} secrets in their order
 */
function withoutSealed(text, secrets) {
  const sealed = findSealed(text)
  let next = 0
  return secrets.flatMap(({ from, to }) => {
    const rest = []
    while (sealed[next]?.to <= from) next++
    for (let i = next; sealed[i]?.from < to; i++) {
      rest.push({ from, to: sealed[i].from })
      from = sealed[i].to
    }
    return [...rest, { from, to }].filter((part) => part.from < part.to)
  })
}

/**
 * Reports whether a whole text is a secret because of its name, such as store.db.password. A file of settings is not,
 * because its own keys tell its secrets.
 * @param {string} name
 * @param {string} text
 */
function isSecretOf(name, text) {
  const kind = classify(name.replace(/\.txt$/i, ''))
  if (kind === 'plain' || /\.(?:ya?ml|properties|json|toml|xml|html)$/i.test(name)) return false
  const hasSettings = text.includes('\n') && /^[ \t]*(?:[<{]|[\w.-]+ ?(?::\s|= ?[^=\s]))/m.test(text)
  return !hasSettings && isSecretValue(kind, text)
}

/**
 * @param {string} text
 * @param {number} depth how often the text has been unescaped
 * @returns {Range[]}
 */
function secretsOf(text, depth) {
  const shaped = secretShapes.flatMap((shape) => Array.from(text.matchAll(shape), groupOf))
  const lines = [...shaped, ...namedSecrets(text)].flatMap((value) => linesOf(text, value))
  const secrets = lines.flatMap((line) => withoutPlaceholders(text, line))
  return depth < deepestEscape ? secrets.concat(escapedSecrets(text, depth)) : secrets
}

/**
 * Yields the values that are secrets because of the names of their keys.
 * @param {string} text
 * @returns {Generator<Range>}
 */
function* namedSecrets(text) {
  // The last value of each kind. Keys within it are skipped, which keeps the time linear.
  /** @type {Record<string, Range | undefined>} */
  const last = {}
  /** @type {Map<Kind, Set<string>>} */
  const aliases = new Map()
  for (const key of keysOf(text)) {
    const kind = contains(last.secret, key) ? 'plain' : classify(key.path)
    if (kind === 'plain' || contains(last[kind], key)) continue
    for (const value of valuesOf(text, key)) {
      last[kind] = value
      const written = text.slice(value.from, value.to).trim()
      if (isSecretValue(kind, written)) yield value
      for (const [, name] of written.matchAll(/(?<![^\s,])\*([^\s,[\]{}]+)/g)) aliases.set(kind, (aliases.get(kind) ?? new Set()).add(name))
    }
  }
  for (const [kind, names] of aliases) yield* anchoredSecrets(text, kind, names)
}

/**
 * Yields the values of YAML anchors that are secrets because of the keys that refer to them.
 * @param {string} text
 * @param {Kind} kind of those keys
 * @param {Set<string>} names of the anchors
 * @returns {Generator<Range>}
 */
function* anchoredSecrets(text, kind, names) {
  let end = 0 // of the last value and its comment. Anchors within them are skipped, which keeps the time linear.
  for (const match of text.matchAll(/(?<=[\s[,])&([^\s,[\]{}]+)[ \t]*/g)) {
    if (match.index < end || !names.has(match[1])) continue
    const value = anchoredValue(text, { from: match.index, to: match.index + match[0].length })
    if (!value) continue
    const comment = /(?:#.*)?/y
    comment.lastIndex = value.to
    end = value.to + (comment.exec(text)?.[0].length ?? 0)
    if (isSecretValue(kind, text.slice(value.from, value.to).trim())) yield value
  }
}

/** @type {(outer: Range | undefined, inner: Range) => boolean} */
const contains = (outer, inner) => !!outer && outer.from <= inner.from && inner.from < outer.to

/**
 * Returns the secrets that escape sequences disguise, such as those of a file within a JSON string. It scans each
 * such string again without the escapes, and likewise each line with the escapes of properties or XML.
 * @param {string} text
 * @param {number} depth
 */
function escapedSecrets(text, depth) {
  const lines = readAll(text, { from: 0, to: text.length }, /^(.*(?:\\|&quot;|&lt;).*)/dgm)
  const parts = lines.flatMap((line) => {
    if (/\\[:=]|&quot;|&lt;/.test(text.slice(line.from, line.to))) return [line, ...stringsOf(text, line)]
    return stringsOf(text, line)
  })
  return parts.flatMap((part) => {
    const written = text.slice(part.from, part.to)
    const plain = written.replace(escapeSequence, unescaped)
    if (plain === written || !/[:=<]/.test(plain)) return []
    // The secrets are in order, so one pass over the escapes converts all positions.
    const escapes = written.matchAll(escapeSequence)
    let next = escapes.next().value
    let shift = 0
    /** @param {number} position in plain */
    const original = (position) => {
      for (; next && next.index < position + shift; next = escapes.next().value) shift += next[0].length - 1
      return part.from + position + shift
    }
    return joined(secretsOf(plain, depth + 1)).map(({ from, to }) => ({ from: original(from), to: original(to) }))
  })
}

/** @type {(text: string, line: Range) => Range[]} */
const stringsOf = (text, line) => readAll(text, line, /"([^"\\]*(?:\\.[^"\\]*){0,100000})"?/dg)

/**
 * Returns the character that an escape sequence stands for.
 * @param {string} sequence
 */
function unescaped(sequence) {
  return escaped[sequence] ?? (sequence.length > 2 ? String.fromCharCode(parseInt(sequence.slice(2), 16)) : sequence[1])
}

/**
 * Returns a part of a text with masks in place of its secrets.
 * @param {string} text as for findSecrets
 * @param {Range} part
 * @param {string[]} [names] as for findSecrets
 */
export function maskedPart(text, { from, to }, names) {
  let result = ''
  let copied = from
  for (const secret of findSecrets(text, names)) {
    if (secret.to <= from || secret.from >= to) continue
    result += text.slice(copied, secret.from) + mask
    copied = secret.to
  }
  return result + text.slice(copied, to)
}

/**
 * Splits a range into its lines, without indentation and the dashes of lists.
 * @param {string} text
 * @param {Range} range
 * @returns {Range[]}
 */
function linesOf(text, range) {
  return readAll(text, range, /(?:- +)?(\S(?:.*\S)?)/dg)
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
  if (/^#\{[\w.,= ]+\},?$|^\{\{ ?[\w.]+ ?\}\}$/.test(value)) return [] // MyBatis, and templates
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
export function joined(ranges) {
  /** @type {Range[]} */
  const result = []
  for (const range of ranges.toSorted((a, b) => a.from - b.from)) {
    const last = result.at(-1)
    if (last && range.from <= last.to) last.to = Math.max(last.to, range.to)
    else result.push(range)
  }
  return result
}
