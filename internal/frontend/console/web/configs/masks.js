// Draws masks over the secrets in CodeMirror. It is loaded with the editor.
//
// A mask is a decoration. The document keeps the true text, so neither a publish nor the clipboard can get a mask.

/** @import { Range } from './secrets.js' */
import * as cm from '../codemirror/codemirror.js'
import { t } from '../i18n.js'
import { findSecrets, mask } from './secrets.js'
import { findSecretsOfSides } from './secretsides.js'

class Mask extends cm.WidgetType {
  #isChanged

  /** @param {boolean} isChanged */
  constructor(isChanged) {
    super()
    this.#isChanged = isChanged
  }

  toDOM() {
    const textContent = this.#isChanged ? `${mask} ${t('secrets.changed')}` : mask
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

/** @param {cm.Text} doc */
const scan = (doc) => ({ masks: decorate(findSecrets(doc.toString())), isStale: false })

/**
 * The masks of an editor. While the user types within a line, they only move with the text. So nobody types blindly,
 * and a half-typed key does not expose its value.
 */
export const editorSecrets = cm.StateField.define({
  create: (state) => scan(state.doc),
  update(value, transaction) {
    if (!transaction.docChanged && !value.isStale) return value
    const isTyping = transaction.isUserEvent('input.type') || transaction.isUserEvent('delete')
    const { startState, newDoc, newSelection } = transaction
    const staysInLine = startState.doc.lineAt(startState.selection.main.head).number === newDoc.lineAt(newSelection.main.head).number
    if (staysInLine && (isTyping || !transaction.docChanged)) return { masks: value.masks.map(transaction.changes), isStale: true }
    return scan(newDoc)
  },
})

/** Shows the masks of editorSecrets. The cursor skips a mask, and Backspace deletes the whole secret. */
export const editorMasks = [
  cm.EditorView.decorations.from(editorSecrets, (value) => value.masks),
  cm.EditorView.atomicRanges.of((view) => view.state.field(editorSecrets).masks),
]

/**
 * Ends a selection that contains a secret, because the search panel would show the selected text.
 * @param {cm.EditorView} view
 * @param {'from' | 'to'} end where the cursor stays
 */
export function deselectSecrets(view, end) {
  const { from, to } = view.state.selection.main
  const next = view.state.field(editorSecrets).masks.iter(from)
  if (next.value && next.from < to) view.dispatch({ selection: { anchor: view.state.selection.main[end] } })
}

/**
 * Returns the masks for both sides of a difference, or undefined if neither has a secret.
 * @param {cm.Text} a
 * @param {cm.Text} b
 * @param {Parameters<typeof cm.Chunk.build>[2]} diffConfig
 */
export function differenceMasks(a, b, diffConfig) {
  const [before, after] = findSecretsOfSides(a.toString(), b.toString())
  if (!before.length && !after.length) return undefined
  const changed = cm.Chunk.build(a, b, diffConfig).flatMap((chunk) => {
    const old = before.filter((s) => s.from >= chunk.fromA && s.from < chunk.toA).map((s) => a.sliceString(s.from, s.to))
    if (!old.length) return []
    const current = after.filter((s) => s.from >= chunk.fromB && s.from < chunk.toB)
    if (current.length === old.length) return current.filter((s, n) => b.sliceString(s.from, s.to) !== old[n])
    const known = new Set(old)
    return current.filter((s) => !known.has(b.sliceString(s.from, s.to)))
  })
  return [decorate(before), decorate(after, new Set(changed))].map((masks) => cm.EditorView.decorations.of(masks))
}
