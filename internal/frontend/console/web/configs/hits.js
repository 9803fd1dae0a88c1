// The lines that a search in the contents has found, with their secrets masked.
//
// The server's excerpt may lack the key of a secret, for example in the middle of a private key, and the beginning of a
// sealed value. So an excerpt is shown only after the whole content has been read.

/** @import { Config, Update } from '../types.js' */
/** @import { Range } from './secrets.js' */
import { get } from '../api.js'
import { idOf, ofConfig } from './common.js'
import { isRevealed } from './reveal.js'
import { findSealed, maskedPart, sealedLabel } from './secrets.js'

/** @typedef {NonNullable<Config['matches']>[number]} Match */
/** @typedef {{ masked: string, revealed: string }} Excerpt */

const largestRead = 1 << 20 // bytes; the hits in a larger content stay hidden until the page is revealed
const mostKept = 2000 // excerpts
const hidden = { masked: '…', revealed: '…' }
const mayHaveSealed = /SEALED\(|^[\w.(-]*(?:\)|$)/ // an excerpt may begin within a value

export class Hits {
  /** @type {Map<string, Excerpt>} */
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
    if (isRevealed && !mayHaveSealed.test(match.text)) return match.text
    const id = JSON.stringify([idOf(config), config.version, match])
    if (!this.#excerpts.has(id) && (isRevealed || config.size <= largestRead)) {
      if (this.#excerpts.size >= mostKept) this.#excerpts.clear()
      this.#excerpts.set(id, hidden)
      get('config', { ...ofConfig(config), gray: match.gray }).then(({ content = '' }) => {
        this.#excerpts.set(id, excerptOf(config.dataId, content, match))
        this.#update()
      }, () => {}) // the row still has the number of the line, and its link
    }
    return (this.#excerpts.get(id) ?? hidden)[isRevealed ? 'revealed' : 'masked']
  }
}

/**
 * @param {string} dataId
 * @param {string} content
 * @param {Match} match
 * @returns {Excerpt}
 */
function excerptOf(dataId, content, match) {
  const lines = content.split(/\r?\n/)
  const line = lines[match.line - 1] ?? ''
  const column = line.indexOf(match.text)
  if (column < 0) return hidden // the content has changed since the search
  const { from, to } = withWholeValues(line, { from: column, to: column + match.text.length })
  const start = lines.slice(0, match.line - 1).reduce((sum, one) => sum + one.length + 1, 0)
  const text = lines.join('\n').replaceAll('\r', '\n')
  return { masked: withLabels(maskedPart(text, { from: start + from, to: start + to }, [dataId])), revealed: withLabels(line.slice(from, to)) }
}

/**
 * Widens a part of a line so that it cuts no sealed value. The text that follows gets the room that the labels save.
 * @param {string} line
 * @param {Range} part
 * @returns {Range}
 */
function withWholeValues(line, { from, to }) {
  let room = to - from
  let end = from // of what has used room
  for (const value of findSealed(line)) {
    if (value.to <= from) continue
    if (value.from >= end + room) break
    room -= Math.max(value.from - end, 0) + sealedLabel.length
    from = Math.min(from, value.from)
    end = value.to
  }
  return { from, to: Math.min(end + Math.max(room, 0), line.length) }
}

/** @param {string} text */
const withLabels = (text) => findSealed(text).reduceRight((rest, { from, to }) => rest.slice(0, from) + sealedLabel + rest.slice(to), text)
