// Changes of many configurations at once: copy, import, export and delete.

/** @import { Config, ConfigKey, Failure, FieldEvent, Outcome, Outcomes, Query } from '../types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { about, namespace as chosen, namespaceName } from '../about.js'
import { address, get, request, upload } from '../api.js'
import { serverText } from '../errors.js'
import { t } from '../i18n.js'
import { may } from '../rights.js'
import { ask, fault, name, plain, say } from '../ui.js'
import { namespaceOptions, textOf } from '../widgets.js'
import { messageField, ofConfig } from './common.js'

const mostShown = 200 // outcomes in a preview, and lines of each difference
const parallel = 4 // requests for contents
/** @type {Record<string, string>} */
const tones = { updated: 'warn', created: 'ok', skipped: '', unchanged: '' }

/** @param {string} id */
const writable = (id) => may('w', 'config', id)

/** @type {(body: object) => Promise<Outcomes>} */
const apply = (body) => upload('POST', 'configs/apply', {}, JSON.stringify(body))

/** @param {Outcomes} answer */
const counts = (answer) => Object.entries(answer.counts).map(([change, n]) => `${t(`change.${change}`)} ${n}`).join(' · ')

/** @param {Outcome} o */
function outcome(o) {
  const title = html`<span class="badge ${tones[o.change]}">${t(`change.${o.change}`)}</span> ${name(o.dataId)} <small>${name(o.group)}</small> ${o.warning ? html`<small class="fault">${serverText(o.warning)}</small>` : nothing}`
  if (!o.diff) return html`<li>${title}</li>`
  const lines = o.diff.split('\n', mostShown + 3).slice(2)
  /** @type {Record<string, string>} */
  const classes = { '+': 'added', '-': 'removed' }
  return html`<li><details><summary>${title}</summary><pre class="patch">${lines.slice(0, mostShown).map((line) => html`<span class=${classes[line[0]] ?? ''}>${line.length > 500 ? `${line.slice(0, 500)}…` : line}</span>`)}${lines.length > mostShown ? '…' : ''}</pre></details></li>`
}

/** @param {Outcomes} answer */
function preview(answer) {
  const order = Object.keys(tones)
  const list = answer.outcomes.toSorted((a, b) => order.indexOf(a.change) - order.indexOf(b.change))
  return html`<section class="preview"><p><strong>${t('preview')}</strong> <span class="muted">${counts(answer) || t('import.nothing')}</span></p>
    <ul>${list.slice(0, mostShown).map(outcome)}${list.length > mostShown ? html`<li>${t('and.more', { n: list.length - mostShown })}</li>` : nothing}
      ${answer.leftOut?.slice(0, mostShown).map((entry) => html`<li><span class="badge bad">${t('import.left')}</span> ${name(entry.name)} <small>${plain(serverText(entry.reason))}</small></li>`)}</ul></section>`
}

/**
 * Shows a dialog that previews a change whenever its fields change.
 * @param {object} spec
 * @param {string} spec.title
 * @param {string} spec.action
 * @param {string} spec.target the namespace that is chosen at first
 * @param {string} spec.policy
 * @param {unknown} spec.fields
 * @param {(form: FormData, previewed?: Outcomes) => Promise<Outcomes | undefined>} spec.change is a dry run without previewed
 * @param {() => void} [spec.done]
 */
function askWithPreview({ title, action, target, policy, fields, change, done }) {
  /** @type {Outcomes | undefined} */
  let previewed
  /** @type {Failure | undefined} */
  let error
  let invalid = false // whether a content has had a syntax error
  let busy = false
  let asked = 0
  let redraw = () => {}
  const tryOut = async () => {
    const mine = ++asked
    const form = document.querySelector('dialog:not(.login) form')
    if (!(form instanceof HTMLFormElement)) return
    previewed = error = undefined
    busy = true
    redraw()
    const [result] = await Promise.allSettled([change(new FormData(form))])
    if (mine !== asked) return
    if (result.status === 'fulfilled') previewed = result.value
    else error = result.reason
    invalid ||= !!error?.config?.syntax
    busy = false
    redraw()
  }
  ask({
    title, action,
    ready: () => !!previewed?.outcomes.length,
    /** @param {() => void} draw */
    body(draw) {
      redraw = draw
      return html`<fieldset @change=${(/** @type {FieldEvent} */ event) => { if (event.target.name !== 'message') tryOut() }}>${fields}
        <div class="fields"><label>${t('copy.target')}<select name="namespace" required>${namespaceOptions(target, writable)}</select></label>
          <label>${t('policy')}<select name="policy">${['skip', 'overwrite'].map((p) => html`<option value=${p} ?selected=${p === policy}>${t(`policy.${p}`)}</option>`)}</select></label></div>
        ${invalid ? html`<label class="check"><input type="checkbox" name="force">${t('publish.force')}</label>` : nothing}
        ${busy ? html`<p class="muted">${t('preview')}…</p>` : previewed ? preview(previewed) : fault(error)}${messageField()}</fieldset>`
    },
    /** @param {FormData} form */
    async run(form) {
      const answer = await change(form, previewed).catch((/** @type {Failure} */ e) => {
        if (e.status === 409) tryOut()
        throw e
      })
      if (answer) say(counts(answer))
      done?.()
    },
  })
  tryOut()
}

/** @type {(form: FormData, previewed?: Outcomes) => { namespace: string, message: string, force: boolean, dryRun: boolean, diff: boolean }} */
const optionsOf = (form, previewed) => ({ namespace: textOf(form, 'namespace'), message: textOf(form, 'message'), force: form.has('force'), dryRun: !previewed, diff: !previewed })

/**
 * Copies configurations to another namespace.
 * @param {ConfigKey[]} keys
 * @param {string} [target] if it is set, existing configurations are overwritten by default
 * @param {() => void} [done]
 */
export function copy(keys, target, done) {
  /** @type {Config[]} */
  const sources = []
  const read = async () => {
    while (sources.length < keys.length) sources.push(...await Promise.all(keys.slice(sources.length, sources.length + parallel).map((key) => get('config', ofConfig(key)))))
  }
  let reading = Promise.resolve()
  askWithPreview({
    title: t('copy.title', { n: keys.length }), action: t('copy'), done, fields: nothing, policy: target ? 'overwrite' : 'skip',
    target: target ?? about.namespaces.findLast((n) => n.id !== keys[0].namespace && writable(n.id))?.id ?? '',
    async change(form, previewed) {
      await (reading = reading.then(read, read))
      const changes = sources.map(({ group, dataId, content, dataKey, type, app = '', description = '', tags = '', use = '', effect = '', schema = '' }, n) => {
        // Replace only the versions that the preview has shown.
        const seen = previewed?.outcomes[n]
        const ifVersion = seen && { created: 0, updated: seen.before, unchanged: seen.version }[seen.change]
        return { group, dataId, content, dataKey, type, app, description, tags, use, effect, schema, ifVersion, keepExisting: form.get('policy') === 'skip' }
      })
      return apply({ ...optionsOf(form, previewed), changes })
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
 * Saves the configurations of one namespace as a ZIP archive.
 * @param {Query} filter the filter of the list
 */
export function exportArchive(filter) {
  const filtered = Object.values(filter).some(Boolean)
  ask({
    title: t('export.title'), action: t('export'),
    body: () => html`<label>${t('namespace')}<select name="namespace">${namespaceOptions(chosen, (id) => may('r', 'config', id))}</select></label>
      ${filtered ? html`<label class="check"><input type="checkbox" name="filtered" checked>${t('export.filtered')}</label>` : nothing}<p class="muted">${t('export.why')}</p>`,
    /** @param {FormData} form */
    async run(form) {
      const namespace = textOf(form, 'namespace')
      const response = await request('GET', address('configs/export', { ...form.has('filtered') ? filter : {}, namespace }))
      const href = URL.createObjectURL(await response.blob())
      Object.assign(document.createElement('a'), { href, download: `configs-${namespaceName(namespace)}-${new Date().toISOString().slice(0, 10)}.zip` }).click()
      setTimeout(() => URL.revokeObjectURL(href), 60e3)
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
  const few = 8
  ask({
    title: configs.length === 1 ? t('service.delete.title', { service: plain(configs[0].dataId) }) : t('config.delete.title', { n: configs.length }),
    action: t('delete'), danger: true,
    body: () => html`<ul>${configs.slice(0, few).map((c) => html`<li>${name(c.dataId)} <small>${name(namespaceName(c.namespace))} / ${name(c.group)}</small></li>`)}
      ${configs.length > few ? html`<li>${t('and.more', { n: configs.length - few })}</li>` : nothing}</ul>
      ${listeners ? html`<p class="banner bad">${t('config.delete.used', { n: listeners })}</p>` : nothing}<p>${t('config.delete.why')}</p>${messageField()}`,
    /** @param {FormData} form */
    async run(form) {
      const changes = configs.map((c) => ({ ...ofConfig(c), delete: true, ifVersion: c.gray || c.change === 'deleted' ? undefined : c.version }))
      say(counts(await apply({ changes, message: textOf(form, 'message') })))
      done()
    },
  })
}
