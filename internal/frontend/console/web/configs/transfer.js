// Changes of many configurations at once: copy, import and delete.

/** @import { Config, ConfigKey, Failure, FieldEvent, Outcomes, Status } from '../types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { about, namespace as chosen } from '../about.js'
import { get, upload } from '../api.js'
import { askToConfirm } from '../confirm.js'
import { t } from '../i18n.js'
import { namespaceBadge } from '../namespace.js'
import { may } from '../rights.js'
import { ask, fault, name, plain, say } from '../ui.js'
import { namespaceOptions, textOf } from '../widgets.js'
import { idOf, keyList, messageField, normalOf, ofConfig } from './common.js'
import { Preview } from './preview.js'
import { Watch } from './watch.js'

const mostRenamed = 10 // copies that have a field for their data ID
const mostOrigins = 5 // namespaces that the message of a copy names
const mostWatched = 5 // changed configurations whose clients a preview counts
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
 * @param {string} [spec.target] the namespace that is chosen at first, or * for none; without it, the dialog asks for neither a namespace nor a policy
 * @param {string} [spec.policy]
 * @param {Config[]} [spec.sources] the version from which each outcome comes, once change has returned
 * @param {unknown} spec.fields
 * @param {(form: FormData, previewed?: Outcomes, accept?: string[]) => Promise<Outcomes | undefined>} spec.change is a dry run without previewed, and
 * otherwise sends its plan
 * @param {(answer: Outcomes) => void} [spec.done]
 * @param {(previewed: Outcomes, reach: unknown, status: Status | undefined, draw: () => void) => unknown} [spec.below] draws the reach, with
 * fields that do not change the preview
 * @param {() => void} [spec.closed]
 */
export function askWithPreview({ title, place, action, hint, target, policy, sources, fields, change, done, below, closed }) {
  /** @type {Outcomes | undefined} */
  let previewed
  /** @type {Preview | undefined} */
  let preview
  /** @type {Failure | undefined} */
  let error
  let busy = false
  let asked = 0
  let redraw = () => {}
  let timer = 0
  /** @type {[ConfigKey, Watch][]} */
  let watches = []
  /** @param {Outcomes} [answer] */
  const watchChanged = (answer) => {
    for (const [, watch] of watches) watch.stop()
    const changed = answer?.outcomes.filter((o) => (o.change === 'updated' || o.change === 'created') && may('r', 'config', o.namespace, o.group, o.dataId)) ?? []
    watches = changed.toSorted((a, b) => Number(!!b.warning) - Number(!!a.warning)).slice(0, mostWatched).map((o) => [o, new Watch(ofConfig(o))])
    for (const [, watch] of watches) watch.follow(() => redraw())
  }
  const reach = () => watches.map(([key, watch]) => {
    const isAlone = previewed?.outcomes.length === 1
    return isAlone || watch.status?.total ? html`${watch.reach('', isAlone ? nothing : name(key.dataId))}${watch.disturbance()}` : nothing
  })
  /** @param {Outcomes} [outdated] the preview that a confirmation has failed on */
  const tryOut = async (outdated) => {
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
    preview = previewed && new Preview(previewed, redraw, { sources, outdated })
    watchChanged(previewed)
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
    timer = window.setTimeout(() => tryOut(), typingPause)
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
      watchChanged()
      closed?.()
    },
    review: () => tryOut(previewed),
    ready: () => !!previewed?.outcomes.length,
    objections: () => previewed?.objections ?? [],
    /** @param {() => void} draw */
    body(draw) {
      redraw = draw
      return html`<fieldset @input=${onType} @change=${onChoose}>${fields}
        ${target === undefined ? nothing : html`<div class="fields"><label>${t('copy.target')}<select name="namespace" required>
            ${target === '*' ? html`<option value="" selected disabled>${t('namespace.choose')}</option>` : nothing}${namespaceOptions(target, writable)}</select></label>
          <label>${t('policy')}<select name="policy">${['skip', 'overwrite'].map((p) => html`<option value=${p} ?selected=${p === policy}>${t(`policy.${p}`)}</option>`)}</select></label></div>`}
        ${previewOrReason()}${messageField()}</fieldset>
        ${!previewed ? nothing : below ? below(previewed, reach(), watches[0]?.[1].status, draw) : reach()}`
    },
    /**
     * @param {FormData} form
     * @param {string[]} accept
     */
    async run(form, accept) {
      const answer = await change(form, previewed, accept)
      if (!answer) return
      say(report(answer))
      done?.(answer)
    },
  })
  tryOut()
}

/**
 * Returns the options of a dry run, or of the confirmation of one. A dry run accepts everything, so that it lists the
 * objections beside the outcomes.
 * @param {FormData} form
 * @param {Outcomes} [previewed]
 * @param {string[]} [accept]
 */
export function optionsOf(form, previewed, accept) {
  return { message: textOf(form, 'message'), accept: previewed ? accept : ['*'], dryRun: !previewed, diff: !previewed, ifPlan: previewed?.plan }
}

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
    async change(form, previewed, accept) {
      const copies = keys.map((key, n) => keyOfCopy(form, key, n))
      if (copies.every((key, n) => idOf(key) === idOf(keys[n]))) return undefined
      await (reading = reading.then(read, read))
      const undecryptable = sources.find((source, n) => source.dataKey && !copies[n].dataId.startsWith('cipher-'))
      if (undecryptable) throw new Error(t('copy.encrypted', { name: plain(undecryptable.dataId) }))
      const changes = sources.map(({ content, dataKey, type, app = '', description = '', tags = '', use = '', effect = '', schema = '' }, n) => {
        const policy = { keepExisting: form.get('policy') === 'skip', from: ofConfig(keys[n]) }
        return { ...copies[n], content, dataKey, type, app, description, tags, use, effect, schema, ...policy }
      })
      const message = textOf(form, 'message') || originOf(sources)
      return apply({ ...optionsOf(form, previewed, accept), namespace: textOf(form, 'namespace'), message, changes })
    },
  })
}

/** Imports a ZIP archive in the format of Nacos. */
export function importArchive() {
  const targets = about.namespaces.map((n) => n.id).filter(writable)
  askWithPreview({
    title: t('import.title'), action: t('import'), target: chosen === '*' && targets.length === 1 ? targets[0] : chosen, policy: 'skip',
    fields: html`<label>${t('import.file')}<input type="file" name="archive" accept=".zip,application/zip" required></label>`,
    async change(form, previewed, accept) {
      const file = form.get('archive')
      const params = { ...optionsOf(form, previewed, accept), namespace: textOf(form, 'namespace'), policy: form.get('policy') }
      return file instanceof File && file.name && params.namespace ? upload('POST', 'configs/import', params, file) : undefined
    },
  })
}

/**
 * Deletes configurations. The dialog names those that have changed since they were read.
 * @param {Config[]} configs
 * @param {() => void} done
 */
export function remove(configs, done) {
  const changes = configs.map((c) => ({ ...ofConfig(c), delete: true }))
  const watch = configs.length === 1 ? new Watch(ofConfig(configs[0]), configs[0].newest) : undefined
  /** @type {(c: Config) => number} The deletion gets the number after the ends of the gray releases. */
  const expectedVersion = (c) => (c.newest ?? 0) + (c.releases?.length ?? 0) + (normalOf(c) ? 1 : 0)
  askToConfirm({
    title: configs.length === 1 ? t('service.delete.title', { service: plain(configs[0].dataId) }) : t('config.delete.title', { n: configs.length }),
    action: t('delete'), danger: true,
    closed: () => watch?.stop(),
    async preview() {
      const answer = await apply({ changes, dryRun: true })
      await watch?.read().catch(() => {}) // the deletion works without the numbers
      return answer
    },
    body({ outcomes }, draw) {
      watch?.follow(draw)
      const n = watch?.status?.total
      const changed = watch ? [] : configs.filter((c, i) => outcomes[i].change === 'deleted' && outcomes[i].version !== expectedVersion(c))
      return html`${keyList(configs)}${watch?.meanwhile()}
        ${changed.length ? html`<p class="banner warn">${t('config.delete.changed', { n: changed.length, names: plain(changed.map((c) => c.dataId).join(', ')) })}</p>` : nothing}
        ${n ? html`<p class="banner bad">${t('config.delete.used', { n })}</p>` : nothing}<p>${t('config.delete.why')}</p>${messageField()}`
    },
    async run(form, ifPlan) {
      say(report(await apply({ changes, ifPlan, message: textOf(form, 'message') })))
      done()
    },
  })
}
