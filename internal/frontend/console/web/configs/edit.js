// The state of an edit: the user's text, what it began with, and what the server has now.

/** @import { Attributes, ConfigKey, Failure, Update, Version } from '../types.js' */
/** @import { Draft } from './drafts.js' */
import { upload } from '../api.js'
import { idOf, typeByEnding } from './common.js'
import { keepDraft, readDraft } from './drafts.js'
import { loadEditor } from './loadeditor.js'

const pause = 300 // ms after the last key until the draft is stored and checked
const largestChecked = 1 << 20 // characters; longer contents are checked when they are published

export class Edit {
  host = Object.assign(document.createElement('div'), { className: 'code' })
  /** @type {Version | undefined} The version that clients get now. */
  latest
  /** @type {{ line?: number, message: string, objections?: Failure['objections'] } | undefined} */
  problem
  /** @type {import('./editor.js').Editor | undefined} */
  editor
  /** @type {Draft} */
  draft
  #typed = false // since draft.text was last read from the editor
  #timer = 0
  #stopped = false
  #key
  #id
  #update
  #onLeave = (/** @type {Event} */ event) => {
    this.#store()
    if (this.dirty) event.preventDefault()
  }

  /**
   * @param {ConfigKey} key of a new configuration, it has the first values of the fields
   * @param {string} gray the name of the gray release that is edited, or empty
   * @param {Version | undefined} latest
   * @param {Update} update
   */
  constructor(key, gray, latest, update) {
    this.#key = key
    this.#id = idOf(key) + gray
    this.#update = update
    this.latest = latest
    this.draft = readDraft(this.#id) ?? this.#clean()
    addEventListener('beforeunload', this.#onLeave)
    this.follow(latest)
  }

  /**
   * Loads the editor.
   * @param {boolean} readOnly
   * @param {() => void} onSave
   * @param {(value: import('./secrets.js').Range) => void} onSealed is called when the user chooses a sealed value
   */
  async open(readOnly, onSave, onSealed) {
    const { Editor } = await loadEditor(this.host)
    if (this.#stopped) return
    this.editor = new Editor(this.host, { readOnly, dataId: () => this.key.dataId, onSave, onSealed, onChange: () => { this.#typed = true; this.#changed() } })
    this.editor.setType(this.attributes.type)
    this.editor.load(this.draft.text)
    if (!readOnly) this.#check()
  }

  stop() {
    this.#store()
    this.#stopped = true
    removeEventListener('beforeunload', this.#onLeave)
    this.editor?.destroy()
  }

  /** @returns {Draft} */
  #clean() {
    const content = this.latest?.content ?? ''
    return { text: content, base: { version: this.latest?.version ?? 0, content }, fields: {}, message: '' }
  }

  /** @returns {ConfigKey} */
  get key() {
    const { dataId = this.#key.dataId, group = this.#key.group } = this.draft.fields
    return { namespace: this.#key.namespace, group: group.trim() || 'DEFAULT_GROUP', dataId: dataId.trim() }
  }

  /** @returns {Attributes} */
  get #published() {
    const { type = '', app = '', description = '', tags = '' } = this.latest ?? {}
    return { type: this.latest ? type : typeByEnding(this.key.dataId), app, description, tags }
  }

  /** @returns {Attributes} */
  get attributes() {
    return { ...this.#published, ...this.changedAttributes }
  }

  /** @returns {Partial<Attributes>} */
  get changedAttributes() {
    return Object.fromEntries(Object.entries(this.#published).flatMap(([field, was]) => {
      const value = this.draft.fields[/** @type {keyof Attributes} */ (field)] ?? was
      return value === was ? [] : [[field, value]]
    }))
  }

  get text() {
    if (this.#typed && this.editor) this.draft.text = this.editor.text()
    this.#typed = false
    return this.draft.text
  }

  get dirty() {
    return this.#typed || this.draft.text !== this.draft.base.content || Object.keys(this.changedAttributes).length > 0
  }

  /** Whether somebody else has published or deleted a version since the edit began. */
  get outdated() {
    return this.draft.base.version !== (this.latest?.version ?? 0)
  }

  /**
   * @param {string} field
   * @param {string} value
   */
  set(field, value) {
    Object.assign(this.draft.fields, { [field]: value })
    this.editor?.setType(this.attributes.type)
    this.#changed()
  }

  /**
   * Takes note of the server's version. The editor shows it unless the user has changed the text.
   * @param {Version | undefined} latest
   */
  follow(latest) {
    this.latest = latest
    const { text, base } = this.#clean()
    if (!this.outdated) return
    if (this.text === this.draft.base.content) this.rebase(text)
    else if (this.text === text || this.draft.base.content === text) this.draft.base = base
    this.editor?.setType(this.attributes.type)
  }

  /**
   * Continues the edit with a text that accounts for the server's version.
   * @param {string} text
   */
  rebase(text) {
    if (text !== this.text) this.editor?.load(text)
    Object.assign(this.draft, { text, base: this.#clean().base })
    this.#changed()
  }

  /**
   * Begins with the changes that an earlier version has made to its base. Later versions then count as those of somebody else.
   * @param {Version} version
   * @param {Version} [base] is missing if the history no longer has it
   */
  resume(version, base) {
    this.rebase(version.content ?? '')
    this.draft.base = { version: base?.version ?? 0, content: base?.content ?? '' }
    for (const field of /** @type {(keyof Attributes)[]} */ (Object.keys(this.#published))) {
      if ((version[field] ?? '') !== (base?.[field] ?? '')) this.set(field, version[field] ?? '')
    }
    this.follow(this.latest)
  }

  /**
   * Ends the edit. With a version, the text has been published as that version.
   * @param {number} [version]
   */
  reset(version) {
    const { text } = this
    this.draft = { ...this.draft, fields: {}, message: '' }
    if (version) this.draft.base = { version, content: text }
    else this.rebase(this.#clean().text)
    this.#store()
  }

  #changed() {
    clearTimeout(this.#timer)
    this.#timer = window.setTimeout(() => {
      this.#store()
      this.#check()
      this.#update()
    }, pause)
    this.#update()
  }

  #store() {
    clearTimeout(this.#timer)
    const draft = { ...this.draft, text: this.text }
    keepDraft(this.#id, this.dirty ? draft : undefined)
  }

  // The server checks the syntax, so that the editor and a publication never disagree.
  async #check() {
    const { text, key, attributes: { type } } = this
    /** @type {Failure | undefined} */
    let failure
    if (this.dirty && text && key.dataId && text.length <= largestChecked) {
      await upload('PUT', 'config', { ...key, type: type || undefined, dryRun: true }, text).catch((error) => { failure = error })
    }
    if (!this.#stopped && text === this.text) this.showProblem(failure)
  }

  /** @param {Failure} [failure] */
  showProblem(failure) {
    this.problem = failure?.config?.syntax ? { line: failure.config.line, message: failure.message, objections: failure.objections } : undefined
    this.editor?.mark(this.problem)
    this.#update()
  }
}
