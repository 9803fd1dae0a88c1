// Draws masks over the secrets in CodeMirror. It is loaded with the editor.
//
// In the editor, a mask is a decoration. The document keeps the true text, so neither a publish nor the clipboard can get a mask.

/** @import { Range } from './secrets.js' */
import * as cm from '../codemirror/codemirror.js'
import { t } from '../i18n.js'
import { labelText, plainLabel, replacedLabel, replacedValues } from './sealedlabels.js'
import { findSealed, findSecrets, mask } from './secrets.js'
import { findSecretsOfSides } from './secretsides.js'

/** @param {boolean} isChanged */
const maskText = (isChanged) => isChanged ? `${mask} ${t('secrets.changed')}` : mask

class Mask extends cm.WidgetType {
  #isChanged

  /** @param {boolean} isChanged */
  constructor(isChanged) {
    super()
    this.#isChanged = isChanged
  }

  toDOM() {
    const textContent = maskText(this.#isChanged)
    return Object.assign(document.createElement('span'), { className: 'cm-mask', textContent, title: t('secrets.masked') })
  }

  ignoreEvent() {
    return false
  }
}

const plainMask = cm.Decoration.replace({ widget: new Mask(false) })
const changedMask = cm.Decoration.replace({ widget: new Mask(true) })

/** @param {Range[]} secrets */
function decorate(secrets) {
  return cm.Decoration.set(secrets.map((secret) => plainMask.range(secret.from, secret.to)))
}

/**
 * @param {cm.Text} doc
 * @param {() => string} dataId changes while the user names a new configuration
 */
export const scan = (doc, dataId) => ({ masks: decorate(findSecrets(doc.toString(), [dataId()])), isStale: false, dataId })

/**
 * The masks of an editor. While the user types within a line, they only move with the text. So nobody types blindly,
 * and a half-typed key does not expose its value.
 */
export const editorSecrets = cm.StateField.define({
  create: (state) => scan(state.doc, () => ''),
  update(value, transaction) {
    if (!transaction.docChanged && !value.isStale) return value
    const isTyping = transaction.isUserEvent('input.type') || transaction.isUserEvent('delete')
    const { startState, newDoc, newSelection } = transaction
    const staysInLine = startState.doc.lineAt(startState.selection.main.head).number === newDoc.lineAt(newSelection.main.head).number
    if (!staysInLine || transaction.docChanged && !isTyping) return scan(newDoc, value.dataId)
    let { masks } = value
    // The mask of a replaced secret would otherwise cover the first typed character.
    transaction.changes.iterChangedRanges((filterFrom, filterTo) => {
      masks = masks.update({ filterFrom, filterTo, filter: (from, to) => from < filterFrom || to > filterTo })
    })
    return { ...value, masks: masks.map(transaction.changes), isStale: true }
  },
})

/**
 * Returns a text with other characters in place of its secrets.
 * @param {cm.Text} doc
 * @param {Range[]} secrets
 * @param {(secret: Range) => string} replacement
 */
function replaced(doc, secrets, replacement) {
  return cm.ChangeSet.of(secrets.map((secret) => ({ ...secret, insert: replacement(secret) })), doc.length).apply(doc)
}

/**
 * Returns the masks and the labels of sealed values for both sides of a difference, or undefined if there are none. They come
 * as decorations, and as texts for the unified view, which draws deleted lines without decorations.
 * @param {cm.Text} a
 * @param {cm.Text} b
 * @param {{ dataIds: string[], isRevealed: boolean }} options
 * @param {Parameters<typeof cm.Chunk.build>[2]} diffConfig
 */
export function differenceMasks(a, b, { dataIds, isRevealed }, diffConfig) {
  const texts = [a.toString(), b.toString()]
  const secrets = findSecretsOfSides(texts[0], texts[1], dataIds)
  const hasSecrets = secrets.some((side) => side.length)
  const sealed = texts.map((text) => findSealed(text))
  const isSealed = new Set(sealed.flat())
  if (!hasSecrets && !isSealed.size) return undefined
  const masked = isRevealed ? [[], []] : secrets
  const chunks = cm.Chunk.build(a, b, diffConfig)
  /** @type {(chunk: cm.Chunk, ranges: Range[]) => Range[]} */
  const deletedIn = (chunk, ranges) => ranges.filter((s) => s.from >= chunk.fromA && s.from < chunk.toA)
  /** @type {(sides: Range[][], compare: typeof changedSecrets) => Range[]} */
  const changesOf = ([before, after], compare) => chunks.flatMap((chunk) => {
    const old = deletedIn(chunk, before)
    return old.length ? compare(a, old, b, after.filter((s) => s.from >= chunk.fromB && s.from < chunk.toB)) : []
  })
  const changed = new Set([...changesOf(masked, changedSecrets), ...changesOf(sealed, replacedValues)])
  const [before, after] = masked.map((side, n) => side.concat(sealed[n]).sort((x, y) => x.from - y.from))
  /** @param {Range} s */
  const decorationOf = (s) => isSealed.has(s) ? changed.has(s) ? replacedLabel : plainLabel : changed.has(s) ? changedMask : plainMask
  /** @param {Range} s */
  const textOf = (s) => (isSealed.has(s) ? labelText : maskText)(changed.has(s))
  return {
    hasSecrets,
    decorations: [before, after].map((side) => cm.EditorView.decorations.of(cm.Decoration.set(side.map((s) => decorationOf(s).range(s.from, s.to))))),
    texts() {
      const deleted = new Set(chunks.flatMap((chunk) => deletedIn(chunk, before)))
      const invisible = '\u2060' // keeps a deleted line different from a new line with another secret
      return [replaced(a, before, (s) => deleted.has(s) ? textOf(s) + invisible : textOf(s)), replaced(b, after, textOf)]
    },
  }
}

/**
 * Returns the new secrets of a changed block that differ from the old ones.
 * @param {cm.Text} a
 * @param {Range[]} before the secrets of the block in a
 * @param {cm.Text} b
 * @param {Range[]} current those in b
 */
function changedSecrets(a, before, b, current) {
  const old = before.map((s) => a.sliceString(s.from, s.to))
  if (current.length === old.length) return current.filter((s, n) => b.sliceString(s.from, s.to) !== old[n])
  const known = new Set(old)
  return current.filter((s) => !known.has(b.sliceString(s.from, s.to)))
}
