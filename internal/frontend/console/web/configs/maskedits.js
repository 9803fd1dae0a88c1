// Makes the editor treat a mask as one character, so that no edit mixes a hidden secret with new text unseen.

/** @import { Range } from './secrets.js' */
import * as cm from '../codemirror/codemirror.js'
import { t } from '../i18n.js'
import { say } from '../ui.js'
import { editorSecrets } from './masks.js'

/**
 * Returns the masks that overlap a range, or that enclose an empty range.
 * @param {cm.EditorState} state
 * @param {Range} range
 */
function masksIn(state, range) {
  /** @type {Range[]} */
  const found = []
  state.field(editorSecrets).masks.between(range.from, range.to, (from, to) => {
    if (from < range.to && to > range.from) found.push({ from, to })
  })
  return found
}

/**
 * Returns the mask that has a position between two of its characters.
 * @param {cm.EditorState} state
 * @param {number} position
 */
const maskAround = (state, position) => masksIn(state, { from: position, to: position }).at(0)

// This is a listener, because a transaction filter sees neither an undo nor the return of the masks.
const wholeSelections = cm.EditorView.updateListener.of(({ view, transactions }) => {
  const { from, to, anchor, empty } = view.state.selection.main
  const first = maskAround(view.state, from)
  const last = maskAround(view.state, to)
  if (!first && !last) return
  const end = last?.to ?? to
  const start = empty ? end : first?.from ?? from
  view.dispatch({ selection: anchor === from ? { anchor: start, head: end } : { anchor: end, head: start } })
  if (transactions.some((transaction) => transaction.isUserEvent('input.replace'))) say(t('secrets.kept'))
})

/**
 * Selects the mask under the pointer, unless the selection includes it.
 * @param {MouseEvent} event
 * @param {cm.EditorView} view
 */
function selectMask({ target, shiftKey }, view) {
  if (shiftKey || !(target instanceof Element) || !target.matches('.cm-mask')) return
  const from = view.posAtDOM(target)
  const [clicked] = masksIn(view.state, { from, to: from + 1 })
  const selected = view.state.selection.main
  if (clicked && (selected.from > clicked.from || selected.to < clicked.to)) view.dispatch({ selection: { anchor: clicked.from, head: clicked.to } })
}

/**
 * Reports whether inserted text would disappear under one mask with an old secret. Typed text stays visible.
 * @param {cm.Transaction} transaction
 * @param {Range} replaced in the old text
 * @param {Range} inserted in the new text
 */
function joinsSecret(transaction, replaced, inserted) {
  if (!['input.paste', 'input.drop', 'move.drop', 'input.replace'].some((event) => transaction.isUserEvent(event))) return false
  const before = maskAround(transaction.state, inserted.from)
  const after = maskAround(transaction.state, inserted.to)
  /** @type {(from: number, to: number) => boolean} */
  const wasMasked = (from, to) => masksIn(transaction.startState, { from, to }).length > 0
  if (before && wasMasked(replaced.from - (inserted.from - before.from), replaced.from)) return true
  return !!after && wasMasked(replaced.to, replaced.to + (after.to - inserted.to))
}

// "Replace all" skips the matches in secrets. Any other edit of a part of a secret is refused.
const wholeChanges = cm.EditorState.transactionFilter.of((transaction) => {
  /** @type {(Range & { insert: cm.Text })[]} */
  const harmless = []
  let changesPart = false
  transaction.changes.iterChanges((from, to, newFrom, newTo, insert) => {
    const cutsSecret = maskAround(transaction.startState, from) || maskAround(transaction.startState, to)
    if (cutsSecret || joinsSecret(transaction, { from, to }, { from: newFrom, to: newTo })) changesPart = true
    else harmless.push({ from, to, insert })
  }, true)
  if (!changesPart) return transaction
  say(t('secrets.kept'))
  return transaction.isUserEvent('input.replace.all') ? { changes: harmless, userEvent: 'input.replace.all' } : []
})

/** Shows the masks of editorSecrets. The cursor skips a mask, a click selects it, and Backspace deletes the whole secret. */
export const editorMasks = [
  cm.EditorView.decorations.from(editorSecrets, (value) => value.masks),
  cm.EditorView.atomicRanges.of((view) => view.state.field(editorSecrets).masks),
  cm.EditorView.domEventHandlers({ click: selectMask, contextmenu: selectMask }),
  wholeSelections,
  wholeChanges,
]

/**
 * Ends a selection that contains a secret, because the search panel would show the selected text.
 * @param {cm.EditorView} view
 * @param {'from' | 'to'} end where the cursor stays
 */
export function deselectSecrets(view, end) {
  const selected = view.state.selection.main
  if (masksIn(view.state, selected).length) view.dispatch({ selection: { anchor: selected[end] } })
}
