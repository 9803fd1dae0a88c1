// Seals the selection of the editor: a published text in all its versions, and a new one in the draft.

/** @import { ConfigKey, Phrase, Version } from '../types.js' */
/** @import { Edit } from './edit.js' */
/** @import { Shown } from './page.js' */
/** @import { Range } from './secrets.js' */
import { html, nothing } from '../lit/lit-html.js'
import { upload } from '../api.js'
import { askToConfirm } from '../confirm.js'
import { serverCause } from '../errors.js'
import { t } from '../i18n.js'
import { placeOf } from '../namespace.js'
import { notices } from '../notices.js'
import { mayOpen } from '../rights.js'
import { plain, say, show } from '../ui.js'
import { textOf } from '../widgets.js'
import { messageField } from './common.js'
import { duplicateList } from './erase.js'
import { askForValue, putInDraft, sealValue, utf8Length } from './sealedvalue.js'
import { findSealed, findSecrets } from './secrets.js'

/**
 * @typedef {import('./erase.js').Erasure & {
 *   configs: { names?: string[], versions?: number[], unreadable?: number[] }[],
 *   remains?: { server?: string, unpurged?: string, unpurgedCode?: Phrase, copies?: string[] }[],
 *   objections?: import('../objections.js').Objection[],
 *   notices?: import('../notices.js').Notice[],
 * }} Sealing
 */

/**
 * Seals the selection, or the masked value at the cursor. Without either, it seals all masked values of a published text,
 * and asks for a new value in a draft.
 * @param {Edit} edit
 * @param {Shown} shown
 */
export async function sealSelection(edit, shown) {
  const { editor, key, latest } = edit
  if (!editor) return
  const content = editor.document()
  const secrets = findSecrets(content, [key.dataId])
  const selected = editor.selection()
  const part = selected.from < selected.to ? selected : secrets.find((s) => s.from <= selected.from && selected.to <= s.to) ?? selected
  const text = content.slice(part.from, part.to)
  if (findSealed(content).some((value) => value.from < part.to && part.from < value.to)) return say(t('seal.already'))
  if (latest && edit.text === latest.content) {
    const parts = text ? [part] : secrets
    if (mayOpen(key) && parts.length) return askToSeal(key, latest, parts, shown.reload)
    if (!text) return say(t('seal.hint'))
  }
  if (!text) return askForValue(edit, part, () => nothing)
  if (!latest?.content?.replace(/\r\n?/g, '\n').includes(text)) {
    const sealed = await sealValue(edit, { value: text })
    return putInDraft(edit, content, content.slice(0, part.from) + sealed.text + content.slice(part.to))
  }
  // Sealing a published text only in the draft would leave it readable in the old versions.
  if (mayOpen(key)) say(t('seal.dirty'))
  else askForValue(edit, part, () => html`<p class="banner warn">${t('seal.forbidden')}</p>`)
}

/**
 * Converts parts of the editor's text to the bytes of a version, which may have a BOM and other line ends.
 * @param {Version} v
 * @param {Range[]} parts in their order
 */
function byteRanges({ version, md5, content = '' }, parts) {
  let position = content.startsWith('\ufeff') ? -1 : 0 // in the editor
  let at = 0 // the same place in the content
  let bytes = 0
  /** @param {number} to */
  const advance = (to) => {
    const start = at
    for (; position < to; position++) at += content.startsWith('\r\n', at) ? 2 : 1
    return bytes += utf8Length(content.slice(start, at))
  }
  return parts.map(({ from, to }) => ({ version, md5, start: advance(from), end: advance(to) }))
}

/** @param {string} name a key, or a text such as "line 3" */
const nameOf = (name) => plain(name.replace(/^line (\d+)$/, (_, line) => t('seal.line', { line })))

/**
 * @param {ConfigKey} key
 * @param {Version} version
 * @param {Range[]} parts
 * @param {() => void} done
 */
function askToSeal(key, version, parts, done) {
  const body = JSON.stringify({ configs: [{ ...key, ranges: byteRanges(version, parts) }] })
  /** @type {(params: object) => Promise<Sealing>} */
  const seal = (params) => upload('POST', 'configs/seal', { namespace: key.namespace, ...params }, body)
  askToConfirm({
    title: t('seal.title', { name: plain(key.dataId) }), place: placeOf(key), action: t('seal'),
    preview: () => seal({ dryRun: true }),
    ready: ({ configs: [{ versions }] }) => !!versions,
    body(preview) {
      const [{ names = [], versions, unreadable }] = preview.configs
      if (!versions) return html`<p>${t('seal.already')}</p>`
      return html`<p><strong>${t('seal.what', { names: names.map(nameOf).join(', '), n: versions.length })}</strong></p>
        <p>${t('seal.why', { permission: plain(`${key.namespace}:${key.group}:secret/${key.dataId}`) })}</p>
        <p class="banner warn">${t('seal.copies')}</p>${notices(preview.notices)}
        ${unreadable ? html`<p class="banner warn">${t('seal.unreadable', { versions: unreadable.map((n) => `v${n}`).join(', ') })}</p>` : nothing}
        ${duplicateList(preview, t('seal.duplicates'), (n) => t('and.more', { n }))}${messageField()}`
    },
    async run(form, _plan, _preview, accept) {
      report(await seal({ message: textOf(form, 'message'), accept }))
      done()
    },
  })
}

/**
 * Says that a sealing is done, and which servers still have the clear text in their files.
 * @param {Sealing} sealing
 */
function report({ remains = [] }) {
  const places = remains.flatMap(({ server = location.host, unpurged, unpurgedCode, copies = [] }) => [
    ...copies.map((path) => t('seal.remains.copy', { server, path })),
    ...unpurged ? [t('seal.remains.files', { server, reason: serverCause(unpurged, unpurgedCode) })] : [],
  ])
  if (places.length) show(t('seal.remains'), html`<p>${t('seal.done')}</p>${places.map((place) => html`<p class="banner warn">${plain(place)}</p>`)}`)
  else say(t('seal.done'))
}
