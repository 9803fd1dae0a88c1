// The dialog that publishes an edit, for all clients at once, in steps, or as a gray release.

/** @import { Failure, FieldEvent, GrayRule, Outcome, Rollout, Version } from '../types.js' */
/** @import { Edit } from './edit.js' */
/** @import { Shown } from './page.js' */
import { html, nothing } from '../lit/lit-html.js'
import { namespaceName } from '../about.js'
import { upload } from '../api.js'
import { t } from '../i18n.js'
import { placeOf } from '../namespace.js'
import { ask, plain, say } from '../ui.js'
import { textOf } from '../widgets.js'
import { isInDoubt, resultOf } from './arrival.js'
import { AddressChooser, splitAddresses } from './audience.js'
import { authorOf, configLink, messageField, ruleKinds, sourceNotice, versionLabel } from './common.js'
import { Difference } from './difference.js'
import { mask } from './secrets.js'
import { StepPlan } from './stepplan.js'
import { Watch } from './watch.js'

const examples = { addresses: '10.0.0.7, 10.0.0.8', percent: '10', label: 'zone=hangzhou-a', tag: 'canary' }

/**
 * Returns the name that the server gives to the gray release with a rule.
 * @param {GrayRule} rule
 */
function releaseName(rule) {
  if (rule.addresses) return 'beta'
  return rule.percent ? 'percent' : rule.tag ? `tag_${rule.tag}` : `label_${rule.label}`
}

/**
 * Draws a warning that must be confirmed if an edit adds a mask as text, for example one copied from a search result.
 * @param {string} before
 * @param {string} after
 */
function pastedMask(before, after) {
  if (after.split(mask).length <= before.split(mask).length) return nothing
  return html`<p class="banner bad">${t('secrets.pasted', { mask })}</p><label class="check"><input type="checkbox" required>${t('secrets.pasted.force')}</label>`
}

/**
 * @param {Edit} edit
 * @param {Shown} shown
 */
export function publish(edit, shown) {
  const { key, text } = edit
  const difference = new Difference(key.dataId)
  const firstRule = edit.latest?.gray
  let editedRule = firstRule // until its release ends
  let kind = firstRule && ruleKinds.find((k) => firstRule[k])
  let inSteps = false
  let percent = firstRule?.percent
  const plan = new StepPlan(key, text)
  let before = edit.latest // the dialog replaces only the version that it shows
  /** @type {Version | undefined} The gray release that the user has agreed to replace. */
  let replaced
  let seen = shown.config // and only beside the gray releases that the user has seen
  /** @type {number | undefined} For a new configuration, the newest version of its name before the first attempt, or 0. */
  let namesake
  const watch = new Watch(key, seen?.newest)
  /** @param {() => void} draw */
  const reach = (draw) => {
    watch.follow(draw)
    const isFixed = !kind || editedRule && (kind === 'tag' || kind === 'label' || kind === 'percent' && percent === editedRule.percent)
    return isFixed && !inSteps ? watch.reach(editedRule?.name) : nothing
  }
  const review = async () => {
    await Promise.all([shown.reload(), watch.read().catch(() => {})]) // the publish works without the numbers
    seen = shown.config
    before = edit.latest
    if (!before?.gray) editedRule = undefined
  }
  /**
   * Shows what a refusal is about, and returns the error for the dialog.
   * @param {Failure} error
   */
  const explained = async (error) => {
    if (error.config?.syntax) edit.showProblem(error)
    if (!['config-exists', 'config-gone', 'config-version-changed'].includes(error.code ?? '')) return error
    if (shown.isNew) return new Error(t('config.exists', { name: plain(key.dataId) }))
    await review()
    return error
  }
  const chooser = new AddressChooser(key, editedRule?.addresses ?? '')
  /** @param {typeof ruleKinds[number]} chosen */
  const ruleField = (chosen) => {
    const placeholder = t('example', { text: examples[chosen] })
    if (chosen === 'addresses') return chooser.field(placeholder)
    return html`<input name="rule" required spellcheck="false" autocomplete="off" value=${firstRule?.[chosen] ?? ''}
      ?readonly=${editedRule && chosen !== 'percent'} placeholder=${placeholder}
      @input=${(/** @type {FieldEvent} */ event) => { percent = Number(event.target.value) }}>`
  }
  const audience = () => html`<label>${t('audience')}<select name="audience" ?disabled=${!!editedRule}
      @input=${(/** @type {FieldEvent} */ event) => {
        kind = ruleKinds.find((k) => k === event.target.value)
        inSteps = event.target.value === 'steps'
      }}>
      <option value="">${t('audience.all')}</option><option value="steps">${t('audience.steps')}</option>
      ${ruleKinds.map((k) => html`<option value=${k} ?selected=${k === kind}>${t('gray.kind', { kind: t(`rule.${k}`) })}</option>`)}</select></label>
    ${kind ? html`<label>${t(`rule.${kind}`)}${ruleField(kind)}</label>` : nothing}`
  ask({
    title: t('publish.title', { name: plain(key.dataId), namespace: namespaceName(key.namespace) }),
    place: placeOf(key),
    action: t('publish'),
    wide: true,
    closed() {
      difference.stop()
      plan.stop()
      watch.stop()
    },
    review,
    objections: () => edit.problem?.objections ?? [],
    body: (/** @type {() => void} */ draw) => html`
      ${before && before.version > edit.draft.base.version ? html`<p class="banner warn">${t('conflict.publish', { user: authorOf(before), version: before.version })}</p>` : nothing}
      ${watch.meanwhile()}
      ${firstRule && !editedRule ? html`<p class="banner warn">${t('gray.again')}</p>` : nothing}
      ${sourceNotice(shown)}
      ${difference.render({ label: before ? versionLabel(before) : t('none'), content: before?.content }, { label: t('edit.yours'), content: text }, edit.attributes.type, draw)}
      ${Object.entries(edit.changedAttributes).map(([field, value]) => html`<p class="muted">${t(field)} → ${plain(value) || t('none')}</p>`)}
      <div class="fields"><div class="double" @input=${(/** @type {FieldEvent} */ event) => { edit.draft.message = event.target.value }}>${messageField(edit.draft.message)}</div>
        ${before ? audience() : nothing}</div>
      ${reach(draw)}
      ${kind === 'addresses' ? chooser.listeners(draw) : nothing}
      ${inSteps ? plan.render(shown.status, draw) : nothing}
      ${!inSteps && (!kind || kind === 'percent') ? watch.disturbance() : nothing}
      ${pastedMask(before?.content ?? '', text)}`,
    /**
     * @param {FormData} form
     * @param {string[]} accept
     */
    async run(form, accept) {
      const rule = kind && { [kind]: kind === 'addresses' ? splitAddresses(textOf(form, 'rule')).join() : textOf(form, 'rule') }
      const starts = rule && !editedRule
      const existing = starts ? seen?.releases?.find((r) => r.gray?.name === releaseName(rule)) : undefined
      if (existing && existing.version !== replaced?.version) {
        replaced = existing
        throw new Error(t('gray.exists', { version: versionLabel(existing) }))
      }
      const attributes = before && !starts ? edit.changedAttributes : { ...edit.attributes, type: edit.attributes.type || undefined }
      const condition = { ifPlan: seen?.plan, ifVersion: (starts ? existing : before)?.version ?? 0 }
      const params = { ...key, ...attributes, ...rule, ...condition, message: textOf(form, 'message'), accept }
      if (shown.isNew) namesake ??= (await watch.read().catch(() => undefined))?.config?.newest ?? 0
      const sent = { after: namesake ?? condition.ifVersion, content: text, attributes, rule, gray: rule && releaseName(rule) }
      const lostOutcome = async () => inSteps && await plan.running(params) || resultOf(key, (await watch.read()).config, sent)
      const request = inSteps ? plan.start(params) : upload('PUT', rule ? 'config/gray' : 'config', params, text)
      /** @type {Partial<Outcome & Rollout>} */
      const outcome = await request.catch(async (/** @type {Failure} */ error) => {
        const found = isInDoubt(error) && await lostOutcome().catch(() => undefined)
        if (!found) throw await explained(error)
        return found
      })
      edit.reset(starts || inSteps ? undefined : outcome.version)
      if ((outcome.change ?? outcome.state) === 'unchanged') say(t('difference.none'))
      else say(outcome.state ? t(plan.wasRunning ? 'steps.busy' : 'steps.started') : t('publish.done', { version: outcome.version }))
      if (shown.isNew || starts) location.hash = configLink(key, { gray: outcome.gray })
      shown.reload()
      return true
    },
  })
  document.querySelector('dialog')?.querySelector('input')?.focus({ preventScroll: true })
}
