// The lines that a search in the contents has found, with their secrets masked.
//
// The server's excerpt may lack the key of a secret, for example in the middle of a private key. So an excerpt is
// shown only after the whole content has been read.

/** @import { Config, Update } from '../types.js' */
import { get } from '../api.js'
import { idOf, ofConfig } from './common.js'
import { isRevealed } from './reveal.js'
import { findSealed, maskedPart, sealedLabel } from './secrets.js'

/** @typedef {NonNullable<Config['matches']>[number]} Match */

const largestRead = 1 << 20 // bytes; the hits in a larger content stay hidden until the page is revealed
const mostKept = 2000 // excerpts
const hidden = '…'

export class Hits {
  /** @type {Map<string, string>} */
  #excerpts = new Map()
  #update

  /** @param {Update} update */
  constructor(update) {
    this.#update = update
  }

  /**
   * Returns the text to show for a match now, and updates the page when there is a better one.
   * @param {Config} config
   * @param {Match} match
   */
  excerpt(config, match) {
    if (isRevealed) return withLabels(match.text)
    const id = JSON.stringify([idOf(config), config.version, match])
    if (!this.#excerpts.has(id) && config.size <= largestRead) {
      if (this.#excerpts.size >= mostKept) this.#excerpts.clear()
      this.#excerpts.set(id, hidden)
      get('config', { ...ofConfig(config), gray: match.gray }).then(({ content = '' }) => {
        this.#excerpts.set(id, maskedMatch(config.dataId, content, match))
        this.#update()
      }, () => {}) // the row still has the number of the line, and its link
    }
    return this.#excerpts.get(id) ?? hidden
  }
}

/**
 * @param {string} dataId
 * @param {string} content
 * @param {Match} match
 */
function maskedMatch(dataId, content, match) {
  const lines = content.split(/\r?\n/)
  const column = lines[match.line - 1]?.indexOf(match.text) ?? -1
  if (column < 0) return hidden // the content has changed since the search
  const from = lines.slice(0, match.line - 1).reduce((sum, line) => sum + line.length + 1, column)
  const text = lines.join('\n').replaceAll('\r', '\n')
  const cut = findSealed(text).find((value) => value.from < from && from < value.to)
  return withLabels(maskedPart(text, { from: cut?.from ?? from, to: from + match.text.length }, [dataId]))
}

/**
 * Replaces the sealed values of an excerpt, which may end within one.
 * @param {string} excerpt
 */
const withLabels = (excerpt) => excerpt.replace(/SEALED\(v\d+\.[\w.-]*(?:\)|$)/g, sealedLabel)
