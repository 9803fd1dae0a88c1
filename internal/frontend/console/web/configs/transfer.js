// Changes of many configurations at once: copy, import and delete.

/** @import { Config, ConfigKey, Failure, FieldEvent, Outcomes } from '../types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { namespace as chosen } from '../about.js'
import { get, upload } from '../api.js'
import { t } from '../i18n.js'
import { namespaceBadge } from '../namespace.js'
import { may } from '../rights.js'
import { ask, fault, plain, say } from '../ui.js'
import { namespaceOptions, textOf } from '../widgets.js'
import { idOf, keyList, messageField, ofConfig } from './common.js'
import { Preview } from './preview.js'

const mostRenamed = 10 // copies that have a field for their data ID
const mostOrigins = 5 // namespaces that the message of a copy names
const typingPause = 250 // ms after the last key until the preview is made
const parallel = 4 // requests for contents

/** @param {string} id */
const writable = (id) => may('w', 'config', id)

/** @type {(body: object) => Promise<Outcomes>} */
const apply = (body) => upload('POST', 'configs/apply', {}, JSON.stringify(body))

/** @param {Outcomes} answer */
const report = (answer) => Object.entries(answer.counts).map(([change, n]) => t(`done.${change}`, { n })).join(' ')

/**
 * Shows a dialog that previews a change whenever its fields change.
 * @param {object} spec
 * @param {string} spec.title
 * @param {unknown} [spec.place]
 * @param {string} spec.action
 * @param {string} [spec.hint] is shown while change has nothing to do
 * @param {string} [spec.target] the namespace that is chosen at first; without it, the dialog asks for neither a namespace nor a policy
 * @param {string} [spec.policy]
 * @param {Config[]} [spec.sources] the version from which each outcome comes, once change has returned
 * @param {unknown} spec.fields
 * @param {(form: FormData, previewed?: Outcomes) => Promise<Outcomes | undefined>} spec.change is a dry run without previewed
 * @param {(answer: Outcomes) => void} [spec.done]
 * @param {(previewed: Outcomes, draw: () => void) => unknown} [spec.below] draws fields that do not change the preview
 * @param {() => void} [spec.closed]
 */
export function askWithPreview({ title, place, action, hint, target, policy, sources, fields, change, done, below, closed }) {
  /** @type {Outcomes | undefined} */
  let previewed
  /** @type {Preview | undefined} */
  let preview
  /** @type {Failure | undefined} */
  let error
  let invalid = false // whether a content has had a syntax error
  let busy = false
  let asked = 0
  let redraw = () => {}
  let timer = 0
  const tryOut = async () => {
    const mine = ++asked
    const form = document.querySelector('dialog.ask[open] form') // a closed dialog stays for a moment
    if (!(form instanceof HTMLFormElement)) return
    previewed = error = undefined
    busy = true
    redraw()
    const [result] = await Promise.allSettled([change(new FormData(form))])
    if (mine !== asked) return
    if (result.status === 'fulfilled') previewed = result.value
    else error = result.reason
    preview?.stop()
    preview = previewed && new Preview(previewed, redraw, sources)
    invalid ||= !!error?.config?.syntax
    busy = false
    redraw()
  }
  /** @param {FieldEvent} event */
  const onType = ({ target: field }) => {
    if (field.type !== 'text' || field.name === 'message') return
    asked++
    previewed = undefined
    busy = true
    clearTimeout(timer)
    timer = window.setTimeout(tryOut, typingPause)
  }
  /** @param {FieldEvent} event */
  const onChoose = (event) => {
    if (event.target.type !== 'text') tryOut()
  }
  const previewOrReason = () => {
    if (busy) return html`<p class="muted">${t('preview')}…</p>`
    if (preview) return preview.render()
    return error || !hint ? fault(error) : html`<p class="muted">${hint}</p>`
  }
  ask({
    title, place, action,
    namespaceLabel: t('copy.target'),
    wide: true,
    closed() {
      asked++
      clearTimeout(timer)
      preview?.stop()
      closed?.()
    },
    ready: () => !!previewed?.outcomes.length,
    /** @param {() => void} draw */
    body(draw) {
      redraw = draw
      return html`<fieldset @input=${onType} @change=${onChoose}>${fields}
        ${target === undefined ? nothing : html`<div class="fields"><label>${t('copy.target')}<select name="namespace" required>${namespaceOptions(target, writable)}</select></label>
          <label>${t('policy')}<select name="policy">${['skip', 'overwrite'].map((p) => html`<option value=${p} ?selected=${p === policy}>${t(`policy.${p}`)}</option>`)}</select></label></div>`}
        ${invalid ? html`<label class="check"><input type="checkbox" name="force">${t('publish.force')}</label>` : nothing}
        ${previewOrReason()}${messageField()}</fieldset>
        ${previewed && below ? below(previewed, draw) : nothing}`
    },
    /** @param {FormData} form */
    async run(form) {
      const answer = await change(form, previewed).catch((/** @type {Failure} */ e) => {
        if (e.status === 409) tryOut()
        throw e
      })
      if (!answer) return
      say(report(answer))
      done?.(answer)
    },
  })
  tryOut()
}

/** @type {(form: FormData, previewed?: Outcomes) => { namespace: string, message: string, force: boolean, dryRun: boolean, diff: boolean }} */
const optionsOf = (form, previewed) => ({ namespace: textOf(form, 'namespace'), message: textOf(form, 'message'), force: form.has('force'), dryRun: !previewed, diff: !previewed })

/**
 * Draws the fields for the group and the data IDs of copies.
 * @param {ConfigKey[]} keys
 */
function nameFields(keys) {
  const sharedGroup = keys.every((key) => key.group === keys[0].group) ? keys[0].group : ''
  const groupField = html`<label>${t('copy.group')}<input name="group" value=${sharedGroup} placeholder=${t('copy.keep')} spellcheck="false" autocomplete="off"></label>`
  /** @type {(key: ConfigKey, n: number) => unknown} */
  const dataIdField = (key, n) => html`<label>${keys.length === 1 ? t('copy.dataId') : t('copy.dataId.of', { name: plain(key.dataId) })}
    <input name="dataId${n}" value=${key.dataId} required spellcheck="false" autocomplete="off"></label>`
  return html`<div class="fields">${keys.length <= mostRenamed ? keys.map(dataIdField) : nothing}${groupField}</div>`
}

/**
 * Returns the key that a form gives to the copy of the nth configuration.
 * @param {FormData} form
 * @param {ConfigKey} key
 * @param {number} n
 * @returns {ConfigKey}
 */
function keyOfCopy(form, key, n) {
  return { namespace: textOf(form, 'namespace'), group: textOf(form, 'group') || key.group, dataId: textOf(form, `dataId${n}`) || key.dataId }
}

/**
 * Returns the default message of a copy. It is stored, so it has the words of `rollcall config copy` in every language.
 * @param {Config[]} sources
 */
function originOf(sources) {
  if (sources.length > 1) {
    const namespaces = [...new Set(sources.map((c) => c.namespace))]
    return `copied from ${namespaces.length > mostOrigins ? `${namespaces.length} namespaces` : namespaces.join(', ')}`
  }
  const [{ namespace, group, dataId, version, author }] = sources
  const stated = author.stated && author.stated !== author.user ? ` as ${author.stated}` : ''
  return `copied from ${namespace}/${group}/${dataId}, version ${version} by ${author.user || author.from || '-'}${stated}`
}

/**
 * Copies configurations to another namespace, group or data ID.
 * @param {ConfigKey[]} keys
 * @param {string} [target] if it is set, the names stay, and existing configurations are overwritten by default
 * @param {(answer: Outcomes) => void} [done]
 */
export function copy(keys, target, done) {
  /** @type {Config[]} */
  const sources = []
  const read = async () => {
    while (sources.length < keys.length) sources.push(...await Promise.all(keys.slice(sources.length, sources.length + parallel).map((key) => get('config', ofConfig(key)))))
  }
  let reading = Promise.resolve()
  const [first] = keys
  askWithPreview({
    title: keys.length === 1 ? t('copy.title.one', { name: plain(first.dataId) }) : t('copy.title', { n: keys.length }),
    place: html`${t('compare.from')} ${[...new Set(keys.map((key) => key.namespace))].map((id) => namespaceBadge(id))} ${keys.length === 1 ? plain(first.group) : nothing}`,
    action: t('copy.action'), done, hint: t('copy.same'), sources,
    fields: target ? nothing : nameFields(keys),
    policy: target ? 'overwrite' : 'skip',
    target: target ?? first.namespace,
    async change(form, previewed) {
      const copies = keys.map((key, n) => keyOfCopy(form, key, n))
      if (copies.every((key, n) => idOf(key) === idOf(keys[n]))) return undefined
      await (reading = reading.then(read, read))
      const undecryptable = sources.find((source, n) => source.dataKey && !copies[n].dataId.startsWith('cipher-'))
      if (undecryptable) throw new Error(t('copy.encrypted', { name: plain(undecryptable.dataId) }))
      const changes = sources.map(({ content, dataKey, type, app = '', description = '', tags = '', use = '', effect = '', schema = '' }, n) => {
        // Replace only the versions that the preview has shown.
        const seen = previewed?.outcomes[n]
        const ifVersion = seen && { created: 0, updated: seen.before, unchanged: seen.version }[seen.change]
        return { ...copies[n], content, dataKey, type, app, description, tags, use, effect, schema, ifVersion, keepExisting: form.get('policy') === 'skip' }
      })
      return apply({ ...optionsOf(form, previewed), message: textOf(form, 'message') || originOf(sources), changes })
    },
  })
}

/** Imports a ZIP archive in the format of Nacos. */
export function importArchive() {
  askWithPreview({
    title: t('import.title'), action: t('import'), target: chosen, policy: 'skip',
    fields: html`<label>${t('import.file')}<input type="file" name="archive" accept=".zip,application/zip" required></label>`,
    async change(form, previewed) {
      const file = form.get('archive')
      return file instanceof File && file.name ? upload('POST', 'configs/import', { ...optionsOf(form, previewed), policy: form.get('policy') }, file) : undefined
    },
  })
}

/**
 * Deletes configurations, unless they have changed since they were read.
 * @param {Config[]} configs
 * @param {() => void} done
 * @param {number} [listeners]
 */
export function remove(configs, done, listeners) {
  ask({
    title: configs.length === 1 ? t('service.delete.title', { service: plain(configs[0].dataId) }) : t('config.delete.title', { n: configs.length }),
    action: t('delete'), danger: true,
    body: () => html`${keyList(configs)}
      ${listeners ? html`<p class="banner bad">${t('config.delete.used', { n: listeners })}</p>` : nothing}<p>${t('config.delete.why')}</p>${messageField()}`,
    /** @param {FormData} form */
    async run(form) {
      const changes = configs.map((c) => ({ ...ofConfig(c), delete: true, ifVersion: c.gray || c.change === 'deleted' ? undefined : c.version }))
      say(report(await apply({ changes, message: textOf(form, 'message') })))
      done()
    },
  })
}
