// The dialog that copies single keys from one configuration to another.

/** @import { Config, FieldEvent, Outcome, Outcomes, Status } from '../types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { upload } from '../api.js'
import { t } from '../i18n.js'
import { placeOf } from '../namespace.js'
import { cancelDialogs, plain, say } from '../ui.js'
import { configLink, ofConfig } from './common.js'
import { contentAfter } from './preview.js'
import { StepPlan } from './stepplan.js'
import { askWithPreview, optionsOf } from './transfer.js'

const mostNamed = 5 // keys in the message of a rollout

/**
 * Closes the comparison, and previews a copy of keys. The copy uses the version of the source that was compared, and
 * replaces only the version of the target that the preview has shown. In steps, the rollout gets the content of the preview.
 * @param {Config} source
 * @param {Config} target
 * @param {string[]} names
 */
export function copyKeys(source, target, names) {
  const body = JSON.stringify({ edits: names.map((key) => ({ op: 'copy', key })), from: { ...ofConfig(source), version: source.version } })
  const key = ofConfig(target)
  let inSteps = false
  /** @type {Map<Outcome, StepPlan>} */
  const plans = new Map()
  /** @type {(previewed: Outcomes, reach: unknown, status: Status | undefined, draw: () => void) => unknown} */
  const audience = (previewed, reach, status, draw) => {
    const plan = plans.get(previewed.outcomes[0])
    if (!plan) return nothing
    return html`<div class="fields"><label>${t('audience')}<select name="audience" @input=${(/** @type {FieldEvent} */ event) => { inSteps = !!event.target.value }}>
        <option value="">${t('audience.all')}</option><option value="steps" ?selected=${inSteps}>${t('audience.steps')}</option></select></label></div>
      ${inSteps ? plan.render(status, draw) : reach}`
  }
  /** @type {(plan: StepPlan, options: { message: string, accept?: string[], ifPlan?: string }) => Promise<undefined>} */
  const rollOut = async (plan, options) => {
    const listed = names.slice(0, mostNamed).join(', ') + (names.length > mostNamed ? ', …' : '')
    await plan.start({ ...options, message: options.message || `copied ${listed} from ${source.namespace}/${source.dataId} v${source.version}` })
    say(t('steps.started'))
    location.hash = configLink(key)
  }
  cancelDialogs()
  askWithPreview({
    title: t('compare.keys.copy.title', { n: names.length, name: plain(target.dataId) }),
    place: placeOf(target),
    action: t('compare.keys.copy'),
    fields: nothing,
    sources: [source],
    below: audience,
    closed: () => plans.forEach((plan) => plan.stop()),
    async change(form, previewed, accept) {
      const seen = previewed?.outcomes[0]
      const options = optionsOf(form, previewed, accept)
      const plan = seen && plans.get(seen)
      if (plan && inSteps) return rollOut(plan, options)
      /** @type {Outcome} */
      const outcome = await upload('POST', 'config/keys', { ...key, ...options }, body)
      if (outcome.diff) plans.set(outcome, new StepPlan(key, await contentAfter(outcome)))
      return { outcomes: [outcome], counts: { [outcome.change]: 1 }, plan: outcome.plan, objections: outcome.objections }
    },
  })
}
