// Draws sealed values as short labels in CodeMirror. It is loaded with the editor.
//
// A label is a decoration, so a publish and the clipboard get the whole sealed value.

/** @import { Range } from './secrets.js' */
import * as cm from '../codemirror/codemirror.js'
import { t } from '../i18n.js'
import { say } from '../ui.js'
import { findSealed, sealedLabel } from './secrets.js'

/** @param {boolean} isReplaced */
export const labelText = (isReplaced) => isReplaced ? `${sealedLabel} ${t('sealed.replaced')}` : sealedLabel

class Label extends cm.WidgetType {
  #isReplaced

  /** @param {boolean} isReplaced */
  constructor(isReplaced) {
    super()
    this.#isReplaced = isReplaced
  }

  toDOM() {
    return Object.assign(document.createElement('span'), { className: 'cm-sealed', textContent: labelText(this.#isReplaced), title: t('sealed.value') })
  }

  ignoreEvent() {
    return false
  }
}

export const plainLabel = cm.Decoration.replace({ widget: new Label(false) })
export const replacedLabel = cm.Decoration.replace({ widget: new Label(true) })

class LabelButton extends cm.WidgetType {
  #choose

  /** @param {(state: cm.EditorState, from: number) => void} choose */
  constructor(choose) {
    super()
    this.#choose = choose
  }

  /** @param {cm.EditorView} view */
  toDOM(view) {
    const button = Object.assign(document.createElement('button'), { type: 'button', className: 'cm-sealed', textContent: sealedLabel, title: t('sealed.value') })
    button.addEventListener('click', () => this.#choose(view.state, view.posAtDOM(button)))
    return button
  }
}

/**
 * Returns the extension that shows each sealed value of an editor as a button, and treats it as one character.
 * @param {(value: Range) => void} onChoose
 */
export function editorLabels(onChoose) {
  /** @type {(state: cm.EditorState, from: number) => void} */
  const choose = (state, from) => {
    const value = around(state, from + 1)
    if (value) onChoose(value)
  }
  const button = cm.Decoration.replace({ widget: new LabelButton(choose) })
  /** @type {(doc: cm.Text, from: number, to: number) => ReturnType<typeof button.range>[]} */
  const labelsOf = (doc, from, to) => findSealed(doc.sliceString(from, to)).map((value) => button.range(from + value.from, from + value.to))
  const field = cm.StateField.define({
    create: ({ doc }) => cm.Decoration.set(labelsOf(doc, 0, doc.length)),
    update(old, { changes, newDoc }) {
      let labels = old.map(changes)
      let scanned = -1 // the end of the last line that was read again
      changes.iterChangedRanges((_from, _to, from, to) => {
        if (to <= scanned) return
        const start = newDoc.lineAt(from).from
        scanned = newDoc.lineAt(to).to
        labels = labels.update({ filterFrom: start, filterTo: scanned, filter: () => false, add: labelsOf(newDoc, start, scanned) })
      })
      return labels
    },
  })
  /** @type {(state: cm.EditorState, position: number) => Range | undefined} Returns the value that has a position between two of its characters. */
  const around = (state, position) => {
    /** @type {Range | undefined} */
    let found
    state.field(field).between(position, position, (from, to) => {
      if (from < position && position < to) found = { from, to }
    })
    return found
  }
  // A search also finds the letters under a label, and replacing those would damage the value.
  const wholeValues = cm.EditorState.transactionFilter.of((transaction) => {
    /** @type {(Range & { insert: cm.Text })[]} */
    const harmless = []
    let cutsValue = false
    transaction.changes.iterChanges((from, to, _from, _to, insert) => {
      if (around(transaction.startState, from) || around(transaction.startState, to)) cutsValue = true
      else harmless.push({ from, to, insert })
    }, true)
    if (!cutsValue) return transaction
    if (transaction.isUserEvent('input.replace.all')) return { changes: harmless, userEvent: 'input.replace.all' }
    say(t('sealed.kept'))
    return []
  })
  return [field, wholeValues, cm.EditorView.decorations.from(field), cm.EditorView.atomicRanges.of((view) => view.state.field(field))]
}

/**
 * Returns the new values of a changed block that stand in the place of another sealed value.
 * @param {cm.Text} a
 * @param {Range[]} old the sealed values of the block in a
 * @param {cm.Text} b
 * @param {Range[]} current those in b
 */
export function replacedValues(a, old, b, current) {
  /** @type {(doc: cm.Text, value: Range) => string} */
  const textOf = (doc, { from, to }) => doc.sliceString(from, to)
  if (old.length === current.length) return current.filter((value, n) => textOf(b, value) !== textOf(a, old[n]))
  /** @type {(doc: cm.Text, values: Range[], n: number) => string} The text before a value usually has its key. */
  const leadOf = (doc, values, n) => doc.sliceString(Math.max(doc.lineAt(values[n].from).from, values[n - 1]?.to ?? 0), values[n].from).replace(/[\s"']/g, '')
  const byLead = Map.groupBy(old, (_, n) => leadOf(a, old, n))
  return current.filter((value, n) => byLead.get(leadOf(b, current, n))?.every((was) => textOf(a, was) !== textOf(b, value)))
}
