// The editor and the view of differences. This module and CodeMirror are loaded when first needed.
//
// Both live in a shadow root. There, CodeMirror adds its styles as a constructed style sheet, which
// the content security policy allows; in the document it would need a style element.

/** @import { Range } from './secrets.js' */
import * as cm from '../codemirror/codemirror.js'
import { t } from '../i18n.js'
import { deselectSecrets, editorMasks } from './maskedits.js'
import { differenceMasks, editorSecrets, scan } from './masks.js'
import { editorLabels } from './sealedlabels.js'

const bom = '\ufeff'
const largestHighlighted = 2 << 20 // characters
const diffConfig = { scanLimit: 20_000, timeout: 500 } // beyond them, a difference is coarser

const colours = cm.HighlightStyle.define([
  { tag: [cm.tags.propertyName, cm.tags.definition(cm.tags.variableName), cm.tags.attributeName], color: 'var(--code-key)' },
  { tag: [cm.tags.string, cm.tags.quote, cm.tags.attributeValue], color: 'var(--code-string)' },
  { tag: [cm.tags.number, cm.tags.bool, cm.tags.null, cm.tags.atom, cm.tags.keyword, cm.tags.tagName, cm.tags.heading, cm.tags.labelName], color: 'var(--code-word)' },
  { tag: [cm.tags.comment, cm.tags.meta], color: 'var(--muted)', fontStyle: 'italic' },
])

/** @type {(colour: string, percent: number) => string} */
const tint = (colour, percent) => `color-mix(in srgb, var(--${colour}) ${percent}%, transparent)`

const theme = cm.EditorView.theme({
  '&': { height: '100%', fontSize: '13px', color: 'var(--text)' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { fontFamily: 'var(--mono)', lineHeight: '1.6' },
  '.cm-gutters': { background: 'var(--surface)', color: 'var(--muted)', border: 'none' },
  '.cm-lineNumbers .cm-gutterElement': { minWidth: '34px' },
  '.cm-activeLine, .cm-activeLineGutter': { background: 'none' },
  '&.cm-focused .cm-activeLine, &.cm-focused .cm-activeLineGutter': { background: tint('muted', 9) },
  '.cm-cursor': { borderColor: 'var(--text)' },
  '.cm-selectionBackground, &.cm-focused > .cm-scroller > .cm-selectionLayer .cm-selectionBackground': { background: tint('accent', 24) },
  '.cm-searchMatch, .cm-selectionMatch': { background: tint('c2', 30) },
  '.cm-searchMatch-selected': { background: tint('c2', 60) },
  '.cm-panels, .cm-tooltip': { background: 'var(--soft)', color: 'var(--text)', borderColor: 'var(--line)' },
  '.cm-textfield, .cm-button': { background: 'var(--surface)', color: 'inherit', border: '1px solid var(--field)', borderRadius: '6px', fontFamily: 'inherit', fontSize: '12px' },
  '.cm-panel.cm-search [name=close]': { color: 'inherit', fontSize: '18px' },
  '&.cm-merge-a .cm-changedLine, .cm-deletedChunk': { background: tint('bad', 11) },
  '&.cm-merge-b .cm-changedLine': { background: tint('ok', 12) },
  '&.cm-merge-a .cm-changedText, &.cm-merge-b .cm-deletedChunk .cm-deletedText': { background: tint('bad', 26) },
  '&.cm-merge-b .cm-changedText': { background: tint('ok', 28) },
  // The colours of the syntax have too little contrast on these backgrounds.
  '.cm-changedText, .cm-changedText *, .cm-deletedText, .cm-deletedText *': { color: 'var(--text)' },
  '.cm-mask': { padding: '0 3px', borderRadius: '4px', background: tint('muted', 16), color: 'var(--text)' },
  '.cm-sealed': { padding: '0 4px', border: 'none', borderRadius: '4px', background: tint('accent', 16), color: 'var(--text)', font: 'inherit' },
  'button.cm-sealed': { cursor: 'pointer', textDecoration: 'underline dotted' },
  '.cm-collapsedLines:before, .cm-collapsedLines:after': { content: 'none' },
  '.cm-collapsedLines': { background: 'var(--soft)', color: 'var(--muted)' },
})

/**
 * @param {string} type
 * @param {number} length
 */
function highlighting(type, length) {
  /** @type {Record<string, () => import('../codemirror/codemirror.js').Extension>} */
  const languages = {
    json: cm.json, yaml: cm.yaml, xml: cm.xml, html: cm.xml,
    toml: () => cm.StreamLanguage.define(cm.toml), properties: () => cm.StreamLanguage.define(cm.properties),
  }
  return length <= largestHighlighted && Object.hasOwn(languages, type) ? languages[type]() : []
}

/** @param {string} label */
function basics(label) {
  const phrases = ['Find', 'Replace', 'next', 'previous', 'all', 'match case', 'regexp', 'by word', 'replace', 'replace all', 'close', '$ unchanged lines']
  return [
    theme, cm.lineNumbers(), cm.highlightSpecialChars(), cm.syntaxHighlighting(colours),
    cm.EditorView.contentAttributes.of({ 'aria-label': label, 'tabindex': '0' }),
    cm.EditorState.phrases.of(Object.fromEntries(phrases.map((phrase) => [phrase, t(`editor.${phrase}`)]))),
  ]
}

/** @param {string} text */
const withoutBOM = (text) => text.startsWith(bom) ? text.slice(1) : text

/**
 * Editor edits a text and keeps all bytes that the user has not changed. CodeMirror has only one
 * kind of line end, so the editor records the changes and applies them to the original.
 */
export class Editor {
  #view
  #options
  #language = new cm.Compartment()
  #masks = new cm.Compartment()
  #isRevealed = false
  /** Whether the user has clicked or typed since the focus came. Until then, Tab moves on instead of indenting. */
  #isEditing = false
  #type = ''
  #original = ''
  #start = cm.Text.empty
  #changes = cm.ChangeSet.empty(0)

  /**
   * @param {HTMLElement} host
   * @param {{ readOnly: boolean, dataId: () => string, onChange: () => void, onSave: () => void, onSealed: (value: Range) => void }} options
   */
  constructor(host, options) {
    const root = host.attachShadow({ mode: 'open' })
    this.#options = options
    this.#view = new cm.EditorView({ parent: root, root })
    const content = this.#view.contentDOM
    content.addEventListener('pointerdown', () => { this.#isEditing = true })
    content.addEventListener('keydown', ({ key }) => { this.#isEditing ||= key !== 'Tab' && key !== 'Shift' })
    content.addEventListener('blur', () => { this.#isEditing = false })
  }

  /**
   * Replaces the text.
   * @param {string} text
   */
  load(text) {
    const { readOnly, dataId, onChange, onSave, onSealed } = this.#options
    const state = cm.EditorState.create({
      doc: withoutBOM(text),
      extensions: [
        basics(t('content')), this.#language.of(highlighting(this.#type, text.length)), cm.EditorState.readOnly.of(readOnly),
        cm.history(), cm.drawSelection(), cm.bracketMatching(), cm.highlightActiveLine(), cm.highlightActiveLineGutter(),
        cm.search({ top: true }), cm.highlightSelectionMatches(), cm.lintGutter(),
        editorSecrets.init(({ doc }) => scan(doc, dataId)), this.#masks.of(this.#isRevealed ? [] : editorMasks), editorLabels(onSealed),
        cm.keymap.of([
          { key: 'Mod-f', run: () => { this.search(); return true } },
          // These keys find the next or previous match, and open the search panel if there is no query yet.
          ...['F3', 'Mod-g'].map((key) => ({ key, run: () => this.#beforeSearch('to'), shift: () => this.#beforeSearch('from') })),
          { key: 'Mod-s', run: () => { onSave(); return true } },
          { key: 'Tab', run: (view) => this.#isEditing && cm.indentMore(view), shift: (view) => this.#isEditing && cm.indentLess(view) },
          ...cm.defaultKeymap, ...cm.searchKeymap, ...cm.historyKeymap,
        ]),
        cm.EditorView.updateListener.of((update) => {
          if (!update.docChanged) return
          this.#changes = this.#changes.compose(update.changes)
          onChange()
        }),
      ],
    })
    this.#original = text
    this.#start = state.doc
    this.#changes = cm.ChangeSet.empty(state.doc.length)
    this.#view.setState(state)
  }

  /** Returns the text. New lines end like the first line of the original. */
  text() {
    const original = this.#original
    if (this.#view.state.doc.eq(this.#start)) return original
    const lineEnd = /\r\n?|\n/.exec(original)?.[0] ?? '\n'
    let at = original.length - withoutBOM(original).length // in the original
    let position = 0 // the same place in the editor's first text
    /** @param {number} to */
    const advance = (to) => {
      for (; position < to; position++) at += original.charCodeAt(at) === 13 && original.charCodeAt(at + 1) === 10 ? 2 : 1
      return at
    }
    let result = ''
    let copied = 0
    this.#changes.iterChanges((from, to, _from, _to, inserted) => {
      result += original.slice(copied, advance(from)) + inserted.sliceString(0, inserted.length, lineEnd)
      copied = advance(to)
    })
    return result + original.slice(copied)
  }

  /** Returns the text as the editor has it: without a BOM, and with \n as its only line end. Positions refer to this text. */
  document() {
    return this.#view.state.doc.toString()
  }

  /**
   * Changes the result of document as one edit, and leaves the line ends of the unchanged part alone.
   * @param {string} text
   */
  setDocument(text) {
    const old = this.document()
    const shorter = Math.min(old.length, text.length)
    let from = 0
    let kept = 0 // characters at the end
    while (from < shorter && old[from] === text[from]) from++
    while (from + kept < shorter && old.at(-1 - kept) === text.at(-1 - kept)) kept++
    this.#view.dispatch({ changes: { from, to: old.length - kept, insert: text.slice(from, text.length - kept) }, filter: false })
  }

  /** @returns {Range} */
  selection() {
    const { from, to } = this.#view.state.selection.main
    return { from, to }
  }

  /** @param {string} type */
  setType(type) {
    if (type === this.#type) return
    this.#type = type
    this.#view.dispatch({ effects: this.#language.reconfigure(highlighting(type, this.#view.state.doc.length)) })
  }

  /** @param {boolean} isRevealed */
  setRevealed(isRevealed) {
    if (isRevealed === this.#isRevealed) return
    this.#isRevealed = isRevealed
    this.#view.dispatch({ effects: this.#masks.reconfigure(isRevealed ? [] : editorMasks) })
  }

  /**
   * Marks a syntax error, or removes the mark.
   * @param {{ line?: number, message: string }} [problem]
   */
  mark(problem) {
    const { from, to } = this.#line(problem?.line ?? 1)
    this.#view.dispatch(cm.setDiagnostics(this.#view.state, problem?.line ? [{ from, to, severity: 'error', message: problem.message }] : []))
  }

  /** @param {number} line */
  goTo(line) {
    const { from } = this.#line(line)
    this.#view.dispatch({ selection: { anchor: from }, effects: cm.EditorView.scrollIntoView(from, { y: 'center' }) })
    this.#view.focus()
  }

  /** @param {number} n */
  #line(n) {
    const { doc } = this.#view.state
    return doc.line(Math.min(Math.max(n, 1), doc.lines))
  }

  /**
   * Keeps secrets out of the search panel. It returns false, so that CodeMirror also runs its own command for a key.
   * @param {'from' | 'to'} end
   */
  #beforeSearch(end) {
    if (!this.#isRevealed) deselectSecrets(this.#view, end)
    return false
  }

  search() {
    this.#beforeSearch('from')
    cm.openSearchPanel(this.#view)
  }

  destroy() {
    this.#view.destroy()
  }
}

/**
 * Shows two texts side by side, or in a narrow window one above the other.
 * @param {HTMLElement} host
 * @param {string} before
 * @param {string} after
 * @param {{ type: string, dataIds: string[], isRevealed: boolean }} options
 * @returns {{ equal: boolean, hasSecrets: boolean, destroy: () => void }} equal is set if at most line ends or the BOM differ
 */
export function showDifference(host, before, after, { type, dataIds, isRevealed }) {
  const root = host.shadowRoot ?? host.attachShadow({ mode: 'open' })
  const [a, b] = [before, after].map((text) => cm.Text.of(withoutBOM(text).split(/\r\n?|\n/)))
  const equal = a.eq(b)
  const extensions = [basics(t('difference')), highlighting(type, Math.max(a.length, b.length)), cm.EditorState.readOnly.of(true), cm.EditorView.lineWrapping]
  const options = { diffConfig, collapseUnchanged: equal ? undefined : { margin: 5, minSize: 6 } }
  const masks = differenceMasks(a, b, { dataIds, isRevealed }, diffConfig)
  const isUnified = equal || matchMedia('(max-width: 800px)').matches
  const maskedTexts = isUnified && !equal ? masks?.texts() : undefined
  const [original, doc] = maskedTexts ?? [a, b]
  const [masksA, masksB] = masks && !maskedTexts ? masks.decorations : [[], []]
  const view = isUnified
    ? new cm.EditorView({ parent: root, root, doc, extensions: [extensions, masksB, cm.unifiedMergeView({ ...options, original, mergeControls: false })] })
    : new cm.MergeView({ ...options, parent: root, root, a: { doc: a, extensions: [extensions, masksA] }, b: { doc: b, extensions: [extensions, masksB] } })
  return { equal, hasSecrets: !!masks?.hasSecrets, destroy: () => view.destroy() }
}

/**
 * Combines two edits of a text. It returns undefined if they change the same lines differently.
 * @param {string} base
 * @param {string} mine
 * @param {string} theirs
 */
export function merge(base, mine, theirs) {
  // With a further line end, every changed line has one.
  const [start, ...edits] = [base, mine, theirs].map((text) => cm.Text.of(`${text}\n`.split('\n')))
  const changes = edits.flatMap((edit) => cm.Chunk.build(start, edit, diffConfig).map((c) => ({ from: c.fromA, to: c.toA, text: edit.sliceString(c.fromB, c.toB) })))
  let result = ''
  let last = { from: -1, to: 0, text: '' }
  for (const change of changes.sort((x, y) => x.from - y.from)) {
    if (change.from === last.from && change.to === last.to && change.text === last.text) continue
    if (change.from < last.to || change.from === last.from) return undefined
    result += start.sliceString(last.to, change.from) + change.text
    last = change
  }
  return (result + start.sliceString(last.to)).replace(/\n$/, '')
}
