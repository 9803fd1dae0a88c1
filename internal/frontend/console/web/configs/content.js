// The tab of a configuration with the editor.

/** @import { ConfigKey, FieldEvent, Update } from '../types.js' */
/** @import { Shown, Tab } from './page.js' */
import { html, nothing } from '../lit/lit-html.js'
import { serverText } from '../errors.js'
import { t } from '../i18n.js'
import { icon } from '../icons.js'
import { placeOf } from '../namespace.js'
import { link } from '../route.js'
import { ask, fault, mark, plain, say } from '../ui.js'
import { bytes, namespaceOptions } from '../widgets.js'
import { may, writableConfigs } from '../rights.js'
import { authorOf, configLink, idOf, ruleText, sourceNotice, types, versionLabel } from './common.js'
import { deliverySummary } from './delivery.js'
import { askAboutDifference } from './difference.js'
import { keepDraft } from './drafts.js'
import { Edit } from './edit.js'
import { noteOf } from './notes.js'
import { publish } from './publish.js'
import { isRevealed, revealButton } from './reveal.js'
import { sealSelection } from './seal.js'
import { askAboutSealed } from './sealedvalue.js'

/**
 * @param {Shown} shown
 * @param {URLSearchParams} query has gray for a gray release, and the line to show
 * @param {Update} update
 * @returns {Tab}
 */
export default function content(shown, query, update) {
  const edit = new Edit(shown.key, shown.gray, shown.version, update)
  /** @type {unknown} */
  let error
  const ready = () => (edit.dirty || !!edit.latest?.gray) && !!edit.key.dataId && (!shown.isNew || mayCreate(edit.key))
  const save = () => {
    if (!shown.writable || !ready() || document.querySelector('dialog')) return
    if (edit.text) publish(edit, shown)
    else say(t('edit.empty'))
  }
  /** @param {KeyboardEvent} event The editor handles the shortcut itself while it has the focus. */
  const saveShortcut = (event) => {
    if (event.defaultPrevented || !(event.ctrlKey || event.metaKey) || event.key !== 's') return
    event.preventDefault()
    save()
  }
  addEventListener('keydown', saveShortcut)
  edit.open(!shown.writable, save, (value) => askAboutSealed(edit, value, shown.writable)).catch((e) => { error = e }).then(() => update(() => {
    if (Number(query.get('line'))) edit.editor?.goTo(Number(query.get('line')))
  }))
  /** @param {FieldEvent} event */
  const set = (event) => edit.set(event.target.name, event.target.value)
  const discard = () => ask({ title: t('edit.discard.title'), place: html`${plain(edit.key.dataId)} · ${placeOf(edit.key)}`, action: t('edit.discard'), danger: true, run: () => edit.reset() })
  shown.putInEditor = (step, base) => {
    if (!edit.dirty) edit.resume(step, base)
    else if (step.content !== edit.text) say(t('steps.edit.busy'))
  }
  const editor = () => {
    edit.editor?.setRevealed(isRevealed)
    return edit.host
  }
  return {
    changed: () => edit.follow(shown.version),
    stop() {
      removeEventListener('keydown', saveShortcut)
      shown.putInEditor = undefined
      edit.stop()
    },
    render: () => html`
      ${shown.isNew ? keyFields(edit, set) : nothing}
      ${shown.isNew && !mayCreate(edit.key) ? forbiddenKey(edit.key) : nothing}
      ${edit.outdated && edit.dirty ? conflict(edit) : nothing}
      ${shown.writable ? sourceNotice(shown) : nothing}
      ${edit.latest?.dataKey ? html`<p class="banner warn">${t('config.encrypted')}</p>`
        : edit.key.dataId.startsWith('cipher-') ? html`<p class="banner warn">${t('config.unencrypted')}</p>` : nothing}
      ${edit.latest?.warning && !edit.dirty ? html`<p class="banner warn">${t('config.invalid')} ${serverText(edit.latest.warning, edit.latest.warningCode)}</p>` : nothing}
      ${fault(error)}
      <div class="workbench">
        <section class="editor">
          <div class="bar">
            ${versionChoice(shown)}
            ${edit.dirty ? mark('warn', t('edit.dirty')) : html`<small>${edit.latest ? versionLabel(edit.latest) : nothing}</small>`}
            <span class="push"></span>
            ${revealButton()}
            ${shown.writable ? html`<button ?disabled=${!edit.key.dataId} title=${t('seal.hint')} @click=${() => sealSelection(edit, shown).catch((e) => say(e.message))}>${t('seal.open')}</button>` : nothing}
            <button class="quiet" title=${t('editor.Find')} aria-label=${t('editor.Find')} @click=${() => edit.editor?.search()}>${icon('search')}</button>
            ${edit.dirty ? html`<button @click=${discard}>${t('edit.discard')}</button>` : nothing}
            ${shown.writable ? html`<button class="primary" ?disabled=${!ready()} @click=${save}>${t('publish.review')}</button>` : html`<span class="badge">${t('edit.readonly')}</span>`}
          </div>
          ${editor()}
          <p class="status" role="status">${edit.problem
            ? html`<button class="link fault" @click=${() => edit.editor?.goTo(edit.problem?.line ?? 1)}>${edit.problem.message}</button>`
            : edit.latest ? html`${bytes(edit.latest.size)} · MD5 ${edit.latest.md5}` : nothing}
            ${shown.writable ? html`<span class="leave">${t('edit.leave')}</span>` : nothing}</p>
        </section>
        <div class="aside">${shown.isNew ? nothing : deliverySummary(shown)}${attributeFields(edit, shown.writable, set)}</div>
      </div>`,
  }
}

/** @param {ConfigKey} key Its data ID may still be empty. */
function mayCreate({ namespace, group, dataId }) {
  return may('w', 'config', namespace, group, dataId || undefined)
}

/**
 * Draws the notice that the user may not create a configuration, with the names that are allowed.
 * @param {ConfigKey} key
 */
function forbiddenKey({ namespace }) {
  const allowed = writableConfigs(namespace).map((p) => `${p.group}/${p.name}`)
  return html`<p class="banner warn" role="status">${t('config.forbidden', { names: plain(allowed.join(', ')) || t('none') })}</p>`
}

/**
 * Draws links to the normal version and the gray releases, if there are any.
 * @param {Shown} shown
 */
function versionChoice({ key, config, gray }) {
  if (!config?.releases) return nothing
  return html`<nav class="segments" aria-label=${t('gray')}><a href=${configLink(key)} aria-current=${gray ? nothing : 'true'}>${t('gray.normal')}</a>
    ${config.releases.map((r) => html`<a href=${configLink(key, { gray: r.gray?.name })} title=${ruleText(r.gray ?? {})} aria-current=${r.gray?.name === gray ? 'true' : nothing}>${t('gray.short')} v${r.version}</a>`)}</nav>`
}

/**
 * @param {Edit} edit
 * @param {(event: FieldEvent) => void} set
 */
function keyFields(edit, set) {
  const { namespace, group, dataId } = edit.key
  /** @param {FieldEvent} event */
  const move = (event) => {
    keepDraft(idOf({ namespace: event.target.value, group, dataId }), { ...edit.draft, text: edit.text })
    edit.reset()
    location.hash = link('config', [], { namespace: event.target.value, group, dataId })
  }
  return html`<div class="card fields">
    <label>Data ID<input name="dataId" .defaultValue=${dataId} spellcheck="false" autocomplete="off" placeholder=${t('example', { text: 'orders.yaml' })} @input=${set}></label>
    <label>${t('group')}<input name="group" .defaultValue=${group} spellcheck="false" autocomplete="off" @input=${set}></label>
    <label>${t('namespace')}<select @change=${move}>${namespaceOptions(namespace, (id) => may('w', 'config', id))}</select></label></div>`
}

/**
 * @param {Edit} edit
 * @param {boolean} writable
 * @param {(event: FieldEvent) => void} set
 */
function attributeFields({ attributes }, writable, set) {
  return html`<fieldset class="card" ?disabled=${!writable} @input=${set}><h2>${t('config.details')}</h2>
    <label>${t('type')}<select name="type">${[...new Set([...types, attributes.type])].map((type) => html`<option value=${type} .selected=${type === attributes.type}>${type || '–'}</option>`)}</select></label>
    <label>${t('app')}<input name="app" .value=${attributes.app} spellcheck="false" autocomplete="off"></label>
    <label>${t('description')}<input name="description" .value=${attributes.description} autocomplete="off"></label>
    <label>${t('tags')}<input name="tags" .value=${attributes.tags} spellcheck="false" autocomplete="off"></label></fieldset>`
}

/**
 * Draws the notice that somebody else has changed the configuration during the edit.
 * @param {Edit} edit
 */
function conflict(edit) {
  const { latest, draft: { base } } = edit
  if (!latest) return html`<p class="banner warn" role="alert">${t('conflict.deleted')}</p>`
  const look = () => askAboutDifference({
    title: t('conflict.look'), dataId: edit.key.dataId, type: latest.type,
    before: { label: base.version ? `v${base.version}` : t('none'), content: base.content }, after: { label: versionLabel(latest), content: latest.content },
  })
  const combine = async () => {
    const { merge } = await import('./editor.js')
    const merged = merge(base.content, edit.text, edit.latest?.content ?? '')
    if (merged !== undefined) edit.rebase(merged)
    say(t(merged === undefined ? 'conflict.overlap' : 'conflict.merged'))
  }
  return html`<div class="banner warn actions" role="alert"><span>${t('conflict', { user: authorOf(latest), version: latest.version })} ${latest.message ? html`<q>${plain(noteOf(latest.message, latest.messageCode))}</q>` : nothing}</span>
    <button @click=${look}>${t('conflict.look')}</button><button @click=${combine}>${t('conflict.merge')}</button></div>`
}
