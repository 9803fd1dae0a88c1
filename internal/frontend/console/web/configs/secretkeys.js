// Finds the words of a text that may be keys, and the parent of each key.

/** @import { Range } from './secrets.js' */

/** @typedef {Range & { path: string, column?: number, isComment?: boolean }} Key The last two are set if the key is the first word of its line. */

const longestName = 200 // characters at the end of a name that are classified

// Matches a word with its indentation, or the start or end of a nested part. The empty alternative stands for a
// question mark, with which JavaScript would not capture an empty indentation.
const token = /(?:^((?:[^\S\n]|[#!;/"'“-]){0,200}(?:export )?)|)([\w\u4e00-\u9fff][\w\u4e00-\u9fff.[\]-]*)|[{}]|<\/|\/>/gm

/**
 * Yields each word that may be a key. Its parent is the enclosing XML element, JSON object, YAML block or TOML table.
 * @param {string} text
 * @returns {Generator<Key>}
 */
export function* keysOf(text) {
  /** @type {{ name: string, column: number }[]} */
  const blocks = []
  /** @type {string[]} */
  const objects = []
  /** @type {string[]} */
  const elements = []
  let table = ''
  let name = ''
  let to = 0
  for (const match of text.matchAll(token)) {
    const [whole, indentation, word] = match
    if (!word) {
      if (whole === '{') objects.push(isAt(text, to, /["']? ?[:=]?[\s[]{0,200}\{/y) ? name : '')
      else if (whole === '}') objects.pop()
      else elements.pop()
      continue
    }
    name = word.slice(-longestName)
    to = match.index + whole.length
    const from = to - word.length
    const column = indentation?.replace(/["'\ufeff]/g, '').length
    const isComment = indentation?.includes('#')
    let parent = objects.at(-1)
    if (text[from - 1] === '<') {
      parent = elements.at(-1)
      elements.push(name)
    } else if (column !== undefined) {
      const depth = blocks.findLastIndex((block) => block.column < column)
      parent = blocks[depth]?.name || parent || table
      if (!isComment) {
        blocks.length = depth + 1
        if (isAt(text, to, /["']? ?:[ \t{[]*(?:[#&]|\/[/*]|$)/my)) blocks.push({ name, column })
      }
    } else if (isAt(text, from, /(?<=^\ufeff?\[\[?)/my)) {
      table = name
    }
    yield { from, to, path: parent ? `${parent}.${name}` : name, column, isComment }
  }
}

/**
 * Reports whether a pattern with the flag y matches at a position.
 * @param {string} text
 * @param {number} position
 * @param {RegExp} pattern
 */
export function isAt(text, position, pattern) {
  pattern.lastIndex = position
  return pattern.test(text)
}
