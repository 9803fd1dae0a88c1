// The dialog that takes a machine or a process out of traffic, or undoes that.

/** @import { FieldEvent } from '../types.js' */
/** @import { AddressChange } from './types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { namespace, namespaceName } from '../about.js'
import { defaultDrainLimit, drainLimitField } from '../actions.js'
import { send } from '../api.js'
import { rollcall } from '../commands.js'
import { t } from '../i18n.js'
import { aboutMark, drainedMessage, maintained } from '../instance.js'
import { lifetime } from '../lifetime.js'
import { namespaceBadge, placeOf } from '../namespace.js'
import { may } from '../rights.js'
import { ask, endpoint, fault, mark, name, place, plain, say } from '../ui.js'

const actions = ['drain', 'undrain', 'disable', 'enable']
const typingPause = 250 // ms
/** @type {Record<string, string>} */
const opposites = { drain: 'undrain', disable: 'enable' }

/**
 * Opens the dialog. Without an IP address, the user types one. home is the namespace to which the user can limit the action.
 * @param {{ ip?: string, port?: number, home?: string, action?: string, done: () => void }} request
 */
export function changeAddress({ ip = '', port, home = namespace, action = 'drain', done }) {
  const process = port ? endpoint({ ip, port }) : ''
  let address = process || ip
  /** @type {AddressChange | undefined} */
  let plan
  /** @type {Error | undefined} */
  let error
  let isConfirmed = false
  let isKept = false
  let reason = ''
  let limit = ''
  let drainLimit = defaultDrainLimit
  let isLimitedToHome = !!process
  let redraw = () => {}
  let timer = 0
  let asked = 0
  const isMaintenance = () => action === 'drain' && isKept
  const path = () => `address/${isMaintenance() ? 'maintain' : action}`
  // Only a user who may write all namespaces can mark them all.
  const mustLimit = () => isMaintenance() && !may('w', 'naming', '**', '*', '*')
  const within = () => (isLimitedToHome || mustLimit()) && home !== '*' ? home : ''
  const emptied = () => new Set(plan?.instances.filter((i) => i.last).map((i) => `${i.namespace} ${i.group} ${i.service}`)).size
  const preview = (pause = 0) => {
    const turn = ++asked
    plan = undefined
    error = undefined
    isConfirmed = false
    clearTimeout(timer)
    redraw()
    if (!address) return
    timer = window.setTimeout(async () => {
      const answer = await send('POST', path(), {}, { address, namespace: within(), dryRun: true }).catch((e) => e)
      if (turn !== asked) return
      if (answer instanceof Error) error = answer
      else plan = answer
      redraw()
    }, pause)
  }
  /** @type {(label: string, isChosen: boolean, choose: () => void) => unknown} */
  const segment = (label, isChosen, choose) => html`<button type="button" aria-pressed=${isChosen} @click=${() => { choose(); preview() }}>${label}</button>`
  /** @type {(label: string, segments: unknown) => unknown} */
  const choice = (label, segments) => html`<div class="switch">${label}<div class="segments" role="group" aria-label=${label}>${segments}</div></div>`
  const target = () => {
    if (process) {
      return choice(t('address'), html`
        ${segment(t('address.process', { address: plain(process) }), address === process, () => { address = process; isLimitedToHome = true })}
        ${segment(t('address.machine', { address: plain(ip) }), address === ip, () => { address = ip; isLimitedToHome = false })}`)
    }
    return html`<label>${t('address.field')}<input name="address" value=${ip} required autofocus autocomplete="off" spellcheck="false" placeholder="10.0.0.7"
      @input=${(/** @type {FieldEvent} */ event) => { address = event.target.value.trim(); preview(typingPause) }}></label>`
  }
  const scope = () => choice(t('namespace'), html`
      ${mustLimit() ? nothing : segment(t('namespace.all'), !within(), () => { isLimitedToHome = false })}
      ${segment(t('address.only', { namespace: namespaceName(home) }), !!within(), () => { isLimitedToHome = true })}`)
  const duration = () => html`${choice(t('address.lifetime'), html`
      ${segment(t('address.until.limit'), !isKept, () => { isKept = false })}${segment(t('address.until.ended'), isKept, () => { isKept = true })}`)}
    ${isKept ? html`<div class="fields">
      <label>${t('maintenance.reason')}<input name="reason" maxlength="500" autocomplete="off" .value=${reason} @input=${(/** @type {FieldEvent} */ event) => { reason = event.target.value }}></label>
      <label>${t('address.limit')}<input name="limit" autocomplete="off" placeholder="2h" .value=${limit} @input=${(/** @type {FieldEvent} */ event) => { limit = event.target.value }}></label></div>`
    : drainLimitField(drainLimit, (value) => { drainLimit = value })}`
  const options = () => {
    if (isMaintenance()) return { namespace: within(), reason: reason.trim(), for: limit.trim() }
    return { namespace: within(), for: action === 'drain' ? drainLimit.trim() : '' }
  }
  preview()
  ask({
    title: t('address.title'),
    get place() { return placeOf({ namespace: within() }) },
    get action() { return t(action) },
    /** @param {() => void} draw */
    body(draw) {
      redraw = draw
      return html`${target()}
        ${home === '*' ? nothing : scope()}
        ${choice(t('actions'), actions.map((a) => segment(t(a), a === action, () => { action = a })))}
        ${action === 'drain' ? duration() : nothing}
        <p class="muted">${t(isMaintenance() ? 'address.maintain' : `address.${action}`)}</p>
        ${action === 'disable' ? lifetime(true) : nothing}
        <div class="plan" aria-live="polite">${fault(error)}${plan ? planList(plan) : nothing}</div>
        ${emptied() ? html`<label class="check banner bad"><input type="checkbox" name="confirm" .checked=${isConfirmed}
          @input=${(/** @type {FieldEvent} */ event) => { isConfirmed = event.target.checked }}>${t('address.last', { n: emptied() })}</label>` : nothing}`
    },
    command: () => rollcall([action, address || 'ADDRESS'], { keep: isMaintenance(), ...options(), yes: isConfirmed }),
    ready: () => !!plan && (isMaintenance() || plan.instances.length > 0 || !!plan.ended) && (!emptied() || isConfirmed),
    closed: () => clearTimeout(timer),
    async run() {
      const wait = action === 'drain' ? 'push' : ''
      /** @type {AddressChange} */
      const changed = await send('POST', path(), {}, { address, confirm: isConfirmed, wait, ...options() }).catch((refusal) => {
        preview()
        throw refusal
      })
      // The opposite action would also undo earlier changes at the address.
      const opposite = changed.unchanged || plan?.maintenance ? '' : opposites[action]
      const undo = () => send('POST', `address/${opposite}`, {}, { address, namespace: within() }).then(done)
      const what = plain(address)
      const isStillMarked = action === 'undrain' && changed.maintenance
      const outcome = action === 'drain' ? drainedMessage(what, changed) : t(isStillMarked ? 'undrain.marked' : `${action}.done`, { what })
      say(outcome, opposite ? undo : undefined)
      done()
    },
  })
}

/**
 * Draws the applications that an action changes, each with its ports. Their services unfold.
 * @param {AddressChange} plan
 */
function planList(plan) {
  const sorted = plan.instances.toSorted((a, b) => a.application.localeCompare(b.application) || a.port - b.port)
  const processes = [...Map.groupBy(sorted, (i) => JSON.stringify([i.namespace, i.application])).values()]
  /** @type {(list: AddressChange['instances']) => string} */
  const addresses = (list) => [endpoint(list[0]), ...[...new Set(list.map((i) => i.port))].slice(1)].join(', ')
  return html`${processes.length ? html`<div class="preview"><ul>${processes.map((list) => html`<li><details>
      <summary><strong>${name(list[0].application)}</strong> <span class="address">${plain(addresses(list))}</span> ${namespaceBadge(list[0].namespace)}
        <span class="badge">${t('services.count', { n: list.length })}</span> ${list.some((i) => i.last) ? mark('bad', t('address.last.one')) : nothing}</summary>
      ${list.map((i) => html`<p class="data">${name(i.service)} ${place({ group: i.group })}</p>`)}</details></li>`)}</ul></div>` : html`<p>${t('address.nothing')}</p>`}
    ${plan.ended?.map((m) => html`<p>${t('address.mark.ends', { address: plain(maintained(m)) })} <small>${aboutMark(m)}</small></p>`)}
    ${plan.maintenance?.map((m) => html`<p class="banner warn">${t('address.mark.stays', { address: plain(maintained(m)) })} ${aboutMark(m)}</p>`)}
    ${plan.elsewhere ? html`<p class="banner warn">${t('address.elsewhere', { n: plan.elsewhere })}</p>` : nothing}
    ${plan.instances.some((i) => i.lastOf) ? html`<p class="banner warn">${t('address.last.subset')}</p>` : nothing}
    ${plan.awaited ? html`<p class="banner warn">${t('awaited.others')}</p>` : nothing}
    ${plan.otherPorts ? html`<p class="banner warn">${t('address.other.ports', { ports: plan.otherPorts.join(', ') })}</p>` : nothing}
    ${plan.instances.some((i) => i.mirroredFrom) ? html`<p class="banner warn">${t('address.mirrored')}</p>` : nothing}
    ${plan.forbidden ? html`<p class="banner warn">${t('address.forbidden', { n: plan.forbidden })}</p>` : nothing}`
}
