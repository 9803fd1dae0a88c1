// The dialog for one sealed value in the editor. It shows the value with the permission, and puts a new one into the draft.

/** @import { Edit } from './edit.js' */
/** @import { Range } from './secrets.js' */
import { html, nothing } from '../lit/lit-html.js'
import { get, upload } from '../api.js'
import { t } from '../i18n.js'
import { placeOf } from '../namespace.js'
import { mayOpen } from '../rights.js'
import { ask, command, fault, plain, say } from '../ui.js'

/** @param {string} text */
export const utf8Length = (text) => new TextEncoder().encode(text).length

/**
 * Has the server seal a value for the configuration of an edit.
 * @param {Edit} edit
 * @param {object} request
 * @returns {Promise<{ text: string, content: string }>}
 */
export const sealValue = (edit, request) => upload('POST', 'config/sealed-value', edit.key, JSON.stringify(request))

/**
 * Replaces the editor's text, unless it has changed meanwhile. That would undo a version that the editor has just loaded.
 * @param {Edit} edit
 * @param {string} before
 * @param {string} after
 */
export function putInDraft({ editor }, before, after) {
  if (editor?.document() !== before) throw new Error(t('sealed.moved'))
  editor.setDocument(after)
  say(t('sealed.drafted'))
}

/**
 * Asks for a value, and puts it sealed in the place of a part of the editor's text.
 * @param {Edit} edit
 * @param {Range} part
 * @param {(draw: () => void) => unknown} above
 * @param {boolean} [isWritable] if not, the dialog has only what above draws
 */
export function askForValue(edit, { from, to }, above, isWritable = true) {
  const content = edit.editor?.document() ?? ''
  const before = content.slice(0, from)
  const start = utf8Length(before)
  const range = { start, end: start + utf8Length(content.slice(from, to)) }
  ask({
    title: t('sealed.title', { line: String(before.split('\n').length), name: plain(edit.key.dataId) }),
    place: placeOf(edit.key),
    action: isWritable ? t(from < to ? 'sealed.replace' : 'sealed.insert') : undefined,
    body: (/** @type {() => void} */ draw) => html`${above(draw)}${isWritable ? html`
      <label>${t('sealed.new')}<textarea name="value" rows="2" required autofocus spellcheck="false" autocomplete="off"></textarea></label>
      <p class="muted">${t('sealed.new.why')}</p>` : nothing}`,
    /** @param {FormData} form */
    async run(form) {
      const value = String(form.get('value')).replace(/\r?\n$/, '') // from a copied line, or from Enter
      const answer = await sealValue(edit, { value, range, content, type: edit.attributes.type })
      putInDraft(edit, content, answer.content)
    },
  })
}

/**
 * @param {Edit} edit
 * @param {Range} value
 * @param {boolean} isWritable
 */
export function askAboutSealed(edit, value, isWritable) {
  const { key, latest } = edit
  const sealed = edit.editor?.document().slice(value.from, value.to) ?? ''
  /** @type {string | undefined} */
  let opened
  /** @type {unknown} */
  let error
  const open = async () => {
    error = undefined
    /** @type {{ values: { sealed: string, text: string }[] }} */
    const { values } = await get('config/opened', { ...key, version: latest?.version })
    opened = values.find((one) => one.sealed === sealed)?.text
  }
  askForValue(edit, value, (draw) => {
    if (!mayOpen(key)) return html`<p>${t('sealed.forbidden')}</p>`
    if (!latest?.content?.includes(sealed)) return html`<p>${t('sealed.unpublished')}</p>`
    if (opened !== undefined) return command(opened, t('sealed.opened'))
    return html`<p><button type="button" @click=${() => open().catch((e) => { error = e }).then(draw)}>${t('sealed.show')}</button>
      <small>${t('sealed.show.why')}</small></p>${fault(error)}`
  }, isWritable)
}
