// Finds the values of a key from the punctuation around the key.
//
// Most repetitions in the patterns have a limit. That keeps the time linear, and the stack of the matcher small.

/** @import { Key } from './secretkeys.js' */
/** @import { Range } from './secrets.js' */
import { isAt } from './secretkeys.js'

const reach = 1000 // characters on each side of a name in which its value is sought

/**
 * Returns the values of a key. There are none if the word is no key, or if its value is a mapping.
 * @param {string} text
 * @param {Key} key
 * @returns {Range[]}
 */
export function valuesOf(text, key) {
  /** @param {RegExp} lookbehind */
  const follows = (lookbehind) => isAt(text, key.from, lookbehind)
  if (follows(/(?<=<(?:\w+:)?|<!--(?=[\w.-]+>))/y)) return elementValues(text, key)
  if (follows(/(?<=\$\{)/y)) return listOf(read(text, key.to, /:((?:\$\{[^}\n]{0,200}\}|[^}\n]){0,10000})/dy))
  if (follows(/(?<=<(?:entry|prop|add)\s(?:[^<>]{0,200}\s)?)key=/y)) return [] // the key of a map
  if (follows(/(?<=\S\/)/y) && key.column === undefined && text[key.to] === ':') return [] // a host or an image, as in http://token:80

  // The key is itself the value of a field such as "name". Colons separate the parts of a key in .NET.
  if (follows(/(?<=(?:name|key|\ssource|<bean id) ?= ?["'](?:[\w:]{1,200}:)?)[^\s:="']+["']/iy)) return elementValues(text, key)
  const separator = read(text, key.to, /((?:\\?["'”])?[ \t]*[:=：][ \t]*)/dy)
  if (separator) return listOf(assignedValue(text, key, separator))
  if (follows(/(?<=<[\w-]*(?:name|key)>\s*)/iy)) return siblingElements(text, key)
  if (follows(/(?<=(?:name|key|_genkey_0)["']? *: *["']?)/iy)) return siblingFields(text, key)

  // A filter of Spring Cloud Gateway, the flag of a command, or a property with a space instead of the equals sign.
  if (follows(/(?<=(?:Header|Parameter)=)/y)) return listOf(read(text, key.to, /, *([^"\n]*)/dy))
  if (follows(/(?<=[\s"']--)/y)) return listOf(read(text, key.to, /(?:["'],\s*|["']?\n *- | +)(?!["']?-)(?:"([^"\n]*)|'([^'\n]*)|([^\s"',]+))/dy))
  if (follows(/(?<=(?:^|[\s{;])(?:(?:\w+_set_header|add_header|\w+_param|set-header|add-header)[ \t]+|set[ \t]+\$))/my)) return directiveValue(text, key)
  if (key.column === 0) return listOf(read(text, key.to, /[ \t]+(?!\{$)(.+)/dmy))
  return follows(/(?<=^[ \t#]+)\w+\./my) ? listOf(read(text, key.to, /[ \t]+([!-~]+)$/dmy)) : []
}

/**
 * Returns the value that nginx or HAProxy gives to a header or a variable, unless that comes from a variable.
 * @param {string} text
 * @param {Key} key
 */
function directiveValue(text, key) {
  if (isAt(text, key.to, /[ \t]+["']?(?:Bearer |Basic )?(?:\$\{?\w+\}?|%\[[^\]\n]{0,200}\])["']?(?:[\s;]|$)/y)) return []
  return listOf(read(text, key.to, /[ \t]+(?:"([^"\n]*)|'([^'\n]*)|((?:\\ |[^\s;]){1,10000}))/dy))
}

/** @param {Range | undefined} value */
const listOf = (value) => value ? [value] : []

/**
 * Returns the range of the first group that took part in a match with the flag d.
 * @param {RegExpExecArray} match
 * @returns {Range}
 */
export function groupOf(match) {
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
 * Returns the groups of all matches in a part of a text.
 * @param {string} text
 * @param {Range} part
 * @param {RegExp} pattern with the flags d and g
 * @returns {Range[]}
 */
export function readAll(text, { from, to }, pattern) {
  const groups = Array.from(text.slice(from, to).matchAll(pattern), groupOf)
  return groups.map((group) => ({ from: from + group.from, to: from + group.to }))
}

const valueAttribute = /\s(?:value|default|defaultValue)\s*=\s*(?:"([^"]*)|'([^']*))/dgi
const valueElement = /<(?:[\w-]*value|string)(?:\s[^<>]*)?(?<!\/)>\s*(?:<!\[CDATA\[([^]*?)(?:\]\]>|$)|([^<]*))/dgi

/**
 * Returns the values of the XML element whose name or attribute is the key. They are in attributes such as "value", in
 * the text of the element, or in children that only wrap a value.
 * @param {string} text
 * @param {Key} key
 */
function elementValues(text, key) {
  const tag = read(text, key.from, /(?<=(?=(<(?:"[^"]{0,10000}"?|[^<>"]){0,1000}>?))<[^<]{0,1000})/dy)
  if (!tag || tag.to < key.to) return []
  const attributes = readAll(text, tag, valueAttribute)
  if (text[tag.to - 2] === '/') return attributes
  const start = read(text, tag.to, /((?:\s*<!--[^]{0,1000}?-->){0,10}\s*)/dy)?.to ?? tag.to
  const wrappers = read(text, start, /((?:<(?:value|string)\b[^<>]*>(?:\s*<!\[CDATA\[[^]{0,10000}?\]\]>)?[^<]*|<(?:\/?(?:list|set|array|constructor-arg|Property)|\/value|\/string)\b[^<>]*>\s*){1,1000})/dy)
  if (wrappers) {
    const children = { from: tag.to, to: wrappers.to }
    return [...attributes, ...readAll(text, children, valueAttribute), ...readAll(text, children, valueElement)]
  }
  // Broken XML may have an unescaped < in the text, or lack the end tag.
  const content = read(text, start, /<!\[CDATA\[([^]*?)(?:\]\]>|$)|([^<]*)<\/|([^<\n].{0,1000}?)<\/|(?<=>)([^\s<"',]+)/dy)
  return [...attributes, ...listOf(content)]
}

/**
 * Returns the values of a pair such as <name>password</name><value>text</value>, in either order.
 * @param {string} text
 * @param {Key} key
 */
function siblingElements(text, key) {
  const rest = read(text, key.to, /\s*(?=<\/)([^]{0,10000}?)(?:<[\w-]*(?:name|key)>|<\/[\w-]+>\s*<\/|$)/diy)
  const following = rest ? readAll(text, rest, valueElement) : []
  return following.length ? following : listOf(read(text, key.from, /(?<=<value>([^<]*)<\/value>\s*<[\w-]+>\s*)/diy))
}

/**
 * Returns the values of a pair such as {name: DB_PASSWORD, value: text}. The fields may be in any order.
 * @param {string} text
 * @param {Key} key
 */
function siblingFields(text, key) {
  const near = { from: Math.max(key.from - reach, 0), to: key.to + reach }
  // A brace or the dash of a list separates two pairs, unless it is a part of a string or a placeholder.
  const borders = readAll(text, near, /((?<=: *)"(?:\\.|[^"\\\n])*"|\$\{[^}\n]*\}|[{}]|(?<=^[ \t#]*)- )/dgm).filter((b) => '{}-'.includes(text[b.from]))
  const pair = { from: borders.findLast((b) => b.from < key.from)?.to ?? key.to, to: borders.find((b) => b.from >= key.to)?.from ?? near.to }
  return readAll(text, pair, /(?:value|\bval|_genkey_1)(["']? *: *)/dgi).flatMap((separator) => {
    const indentation = read(text, separator.from, /(?<=^([ \t-]*)\w+)/dmy)
    const column = indentation && indentation.to - indentation.from
    return listOf(assignedValue(text, { ...key, column }, separator))
  })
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
    if (key.column === undefined) return parameterValue(text, key, start)
    return read(text, start, /([^]*?)(?:(?<!\\)\n|$)/dy) // a backslash continues the line
  }
  const isMapping = isAt(text, start, /[\s[]*\{(?:[\s"'}/]|[\w.-]+:)/y) // but {noop}text is a password of Spring Security
  if (isMapping) return undefined
  // A string that begins on the next line, spans lines, or contains a quote that is not escaped.
  const irregular = read(text, start, /\s*"((?:(?!" *:)[^]){0,10000}?)"(?=[ \t]*(?:[,}]|$))/dmy)
  if (irregular) return irregular
  const literal = sign.includes('"') ? read(text, start, /(true|false|null|\d+)(?=[,}\n])/dy) : undefined
  if (literal) return literal
  if (key.column !== undefined) return indentedValue(text, start, key)
  const isPartOfName = sign === ':' && /\w:/.test(text.slice(key.from - 2, key.from)) // such as the Redis key user:token:id
  return isPartOfName ? undefined : read(text, start, /((?:\$\{[^}\n]{0,200}\}|[^,}\n]){0,10000})/dy)
}

/**
 * Returns the value after an anchor of YAML.
 * @param {string} text
 * @param {Range} anchor with the spaces that follow it
 */
export function anchoredValue(text, anchor) {
  const before = text.slice(Math.max(anchor.from - reach, 0), anchor.from)
  const line = before.slice(before.lastIndexOf('\n') + 1)
  // The value belongs to the key of the line, or else to the last dash of a list.
  const owner = line.search(/[^\s#-]|- +$|.$/)
  const column = /(?:^|\s)[[{]|,\s*$/.test(line) ? undefined : Math.max(owner, 0)
  return assignedValue(text, { ...anchor, path: '', column, isComment: /^\s*#/.test(line) }, { from: anchor.to, to: anchor.to })
}

/** @param {RegExp} separator ends a parameter, as does the end of the enclosing string, element or line */
const parameterUntil = (separator) => new RegExp(String.raw`((?:\{[^}"\n]{0,200}\})?.*?)(?:${separator.source}|(?<!\\)"|</|\]\]>|$)`, 'dmy')
const urlParameter = parameterUntil(/\s|[&;](?:amp;)?[\w.-]+=/)
const connectionParameter = parameterUntil(/;(?<!&amp;)(?:[\w .]+=|["']|$)/)
const listParameter = parameterUntil(/, ?\w+=/)
const commandParameter = parameterUntil(/\s/)

/**
 * Returns the value of a parameter within a line. The character before the key shows what separates the parameters.
 * @param {string} text
 * @param {Key} key
 * @param {number} start
 */
function parameterValue(text, key, start) {
  if (isAt(text, key.from, /(?<=[?&]|&amp;)/y)) return read(text, start, urlParameter)
  if (isAt(text, key.from, /(?<=;[\w ]{0,20}|")/y)) return read(text, start, connectionParameter)
  return read(text, start, isAt(text, key.from, /(?<=, ?)/y) ? listParameter : commandParameter)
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
    // In a comment, a single word or a string below a key without a value is that value.
    const isScalar = value.from === value.to && /^(?:[!-~]+|".*"|'.*')(?:\s+#|\s*$)/.test(written.slice(indentation))
    const isProse = isComment && !isScalar && !(mayBeList && /^\s*- /.test(content))
    if (indentation <= column || !header && (isKey || isProse)) break
    if (value.from === value.to) value.from = line.from
    value.to = line.to
  }
  return value
}
