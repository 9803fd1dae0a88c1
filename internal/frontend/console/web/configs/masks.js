// Draws masks over the secrets in CodeMirror. It is loaded with the editor.
//
// In the editor, a mask is a decoration. The document keeps the true text, so neither a publish nor the clipboard can get a mask.

/** @import { Range } from './secrets.js' */
import * as cm from '../codemirror/codemirror.js'
import { t } from '../i18n.js'
import { findSecrets, mask } from './secrets.js'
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

/**
 * @param {Range[]} secrets
 * @param {Set<Range>} [changed]
 */
function decorate(secrets, changed) {
  return cm.Decoration.set(secrets.map((secret) => (changed?.has(secret) ? changedMask : plainMask).range(secret.from, secret.to)))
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
 * Returns the masks for both sides of a difference, or undefined if neither has a secret. They come as decorations,
 * and as texts for the unified view, which draws deleted lines without decorations.
 * @param {cm.Text} a
 * @param {cm.Text} b
 * @param {string[]} dataIds
 * @param {Parameters<typeof cm.Chunk.build>[2]} diffConfig
 */
export function differenceMasks(a, b, dataIds, diffConfig) {
  const [before, after] = findSecretsOfSides(a.toString(), b.toString(), dataIds)
  if (!before.length && !after.length) return undefined
  const chunks = cm.Chunk.build(a, b, diffConfig)
  /** @param {cm.Chunk} chunk */
  const deletedIn = (chunk) => before.filter((s) => s.from >= chunk.fromA && s.from < chunk.toA)
  const changed = new Set(chunks.flatMap((chunk) => {
    const old = deletedIn(chunk).map((s) => a.sliceString(s.from, s.to))
    if (!old.length) return []
    const current = after.filter((s) => s.from >= chunk.fromB && s.from < chunk.toB)
    if (current.length === old.length) return current.filter((s, n) => b.sliceString(s.from, s.to) !== old[n])
    const known = new Set(old)
    return current.filter((s) => !known.has(b.sliceString(s.from, s.to)))
  }))
  return {
    decorations: [decorate(before), decorate(after, changed)].map((masks) => cm.EditorView.decorations.of(masks)),
    texts() {
      const deleted = new Set(chunks.flatMap(deletedIn))
      const invisible = '\u2060' // keeps a deleted line different from a new line with another secret
      return [replaced(a, before, (s) => deleted.has(s) ? mask + invisible : mask), replaced(b, after, (s) => maskText(changed.has(s)))]
    },
  }
}
