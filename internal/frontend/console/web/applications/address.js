// The dialog that takes a network, a machine or a process out of traffic, or undoes that.

/** @import { FieldEvent } from '../types.js' */
/** @import { AddressChange, AppDetails, Process } from './types.js' */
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
import { namespaceOptions } from '../widgets.js'

const actions = ['drain', 'undrain', 'disable', 'enable']
const networkActions = ['drain', 'undrain']
const typingPause = 250 // ms
/** @type {Record<string, string>} */
const opposites = { drain: 'undrain', disable: 'enable' }

/**
 * Opens the dialog. Without an IP address, the user types one. home is the namespace to which the user can limit the action.
 * app is the application whose row the user has clicked. That click has chosen the action, so the dialog does not offer others.
 * @param {{ ip?: string, port?: number, home?: string, action?: string, app?: AppDetails, done: () => void }} request
 */
export function changeAddress({ ip = '', port, home = namespace, action = 'drain', app, done }) {
  const process = port ? endpoint({ ip, port }) : ''
  let address = process || ip
  /** @type {AddressChange | undefined} */
  let plan
  /** @type {Error | undefined} */
  let error
  let isKept = false
  let reason = ''
  let limit = ''
  let drainLimit = defaultDrainLimit
  let isLimitedToHome = !!process
  let chosenHome = '' // replaces home if that is all namespaces
  let redraw = () => {}
  let timer = 0
  let asked = 0
  // A network of one address counts as that address.
  const isNetwork = () => address.includes('/') && !/^[\d.]+\/32\b|\/128\b/.test(address)
  const isMaintenance = () => action === 'drain' && (isKept || isNetwork())
  const path = () => `address/${isMaintenance() ? 'maintain' : action}`
  // Only a user who may write all namespaces can mark them all.
  const mustLimit = () => isMaintenance() && !may('w', 'naming', '**', '*', '*')
  const within = () => home === '*' ? mustLimit() ? chosenHome : '' : isLimitedToHome || mustLimit() ? home : ''
  const preview = (pause = 0) => {
    const turn = ++asked
    plan = undefined
    error = undefined
    clearTimeout(timer)
    redraw()
    if (!address || mustLimit() && !within()) return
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
  /** @param {string} text */
  const type = (text) => {
    address = text
    if (isNetwork() && !networkActions.includes(action)) action = 'drain'
    preview(typingPause)
  }
  const target = () => {
    if (process) {
      return choice(t('address'), html`
        ${segment(t('address.process', { address: plain(process) }), address === process, () => { address = process; isLimitedToHome = true })}
        ${segment(t('address.machine', { address: plain(ip) }), address === ip, () => { address = ip; isLimitedToHome = false })}`)
    }
    return html`<label>${t('address.field')}<input name="address" value=${ip} required autofocus autocomplete="off" spellcheck="false" placeholder="10.0.0.7"
      @input=${(/** @type {FieldEvent} */ event) => { type(event.target.value.trim()) }}></label>`
  }
  const scope = () => choice(t('namespace'), html`
      ${mustLimit() ? nothing : segment(t('namespace.all'), !within(), () => { isLimitedToHome = false })}
      ${segment(t('address.only', { namespace: namespaceName(home) }), !!within(), () => { isLimitedToHome = true })}`)
  const homeField = () => html`<label>${t('namespace')}<select name="namespace" required
    @change=${(/** @type {FieldEvent} */ event) => { chosenHome = event.target.value; preview() }}><option value=""></option>
    ${namespaceOptions(chosenHome, (id) => may('w', 'naming', id, '*', '*'))}</select></label>`
  const duration = () => html`${isNetwork() ? nothing : choice(t('address.lifetime'), html`
      ${segment(t('address.until.limit'), !isKept, () => { isKept = false })}${segment(t('address.until.ended'), isKept, () => { isKept = true })}`)}
    ${isMaintenance() ? html`<div class="fields">
      <label>${t('maintenance.reason')}<input name="reason" maxlength="500" autocomplete="off" .value=${reason} @input=${(/** @type {FieldEvent} */ event) => { reason = event.target.value }}></label>
      <label>${t('address.limit')}<input name="limit" autocomplete="off" placeholder="2h" .value=${limit} @input=${(/** @type {FieldEvent} */ event) => { limit = event.target.value }}></label></div>`
    : drainLimitField(drainLimit, (value) => { drainLimit = value })}`
  const explanation = () => {
    if (isNetwork()) return action === 'undrain' ? 'address.network.undrain' : 'address.network.maintain'
    return isMaintenance() ? 'address.maintain' : `address.${action}`
  }
  const options = () => {
    if (isMaintenance()) return { namespace: within(), reason: reason.trim(), for: limit.trim() }
    return { namespace: within(), for: action === 'drain' ? drainLimit.trim() : '' }
  }
  preview()
  ask({
    get title() { return app ? t(`${action}.title`, { what: plain(address) }) : t('address.title') },
    get place() { return placeOf({ namespace: within() }) },
    get action() { return t(action) },
    /** @param {() => void} draw */
    body(draw) {
      redraw = draw
      return html`${target()}
        ${home !== '*' ? scope() : mustLimit() ? homeField() : nothing}
        ${app ? nothing : choice(t('actions'), (isNetwork() ? networkActions : actions).map((a) => segment(t(a), a === action, () => { action = a })))}
        ${action === 'drain' ? duration() : nothing}
        <p class="muted">${t(explanation())}</p>
        ${action === 'disable' ? lifetime(t('address.repair')) : nothing}
        <div class="plan" aria-live="polite">${fault(error)}${plan ? html`${isNetwork() ? impactList(plan) : processList(plan)}${app && action in opposites ? remainingProcesses(app, plan) : nothing}${planNotes(plan, action)}` : nothing}</div>`
    },
    objections: () => plan?.objections ?? [],
    /** @type {(form: FormData, accept: string[]) => string} */
    command: (_, accept) => rollcall([action, address || 'ADDRESS'], { keep: isMaintenance(), ...options(), accept }),
    ready: () => !!plan && (isMaintenance() || plan.instances.length > 0 || !!plan.ended || !!plan.objections),
    closed: () => clearTimeout(timer),
    /** @type {(form: FormData, accept: string[]) => Promise<void>} */
    async run(_, accept) {
      const wait = action === 'drain' ? 'push' : ''
      /** @type {AddressChange} */
      const changed = await send('POST', path(), {}, { address, ifPlan: plan?.plan ?? '', accept, wait, ...options() }).catch((refusal) => {
        preview()
        throw refusal
      })
      // The opposite action would also undo earlier changes at the address.
      const opposite = changed.unchanged || plan?.maintenance ? '' : opposites[action]
      const undo = () => send('POST', `address/${opposite}`, {}, { address, namespace: within() }).then(done)
      const what = plain(address)
      const isStillMarked = action === 'undrain' && changed.maintenance
      const outcome = action === 'drain' ? drainedMessage(what, changed) : t(isStillMarked ? 'undrain.marked' : `${action}.done`, { what })
      say(await withOtherObstacle(outcome, action, changed, { address, namespace: within() }), opposite ? undo : undefined)
      done()
    },
  })
}

/**
 * Adds to a message that undrained instances are still disabled, or enabled ones still drained. A preview of the other action finds them.
 * @param {string} done
 * @param {string} action
 * @param {AddressChange} changed
 * @param {{ address: string, namespace: string }} where
 */
async function withOtherObstacle(done, action, changed, where) {
  if (action in opposites || where.address.includes('/')) return done // a network cannot be enabled
  const [other, obstacle] = action === 'undrain' ? ['enable', 'disabled'] : ['undrain', 'drained']
  /** @type {AddressChange | undefined} */
  const plan = await send('POST', `address/${other}`, {}, { ...where, dryRun: true }).catch(() => undefined) // done claims no traffic
  /** @type {(i: AddressChange['instances'][number]) => string} */
  const keyOf = (i) => JSON.stringify([i.namespace, i.group, i.service, i.ip, i.port])
  const keys = new Set(changed.instances.map(keyOf))
  const n = plan?.instances.filter((i) => keys.has(keyOf(i))).length
  return n ? `${done} ${t('traffic.still', { n, why: t(obstacle) })}` : done
}

/**
 * Draws the applications that an action changes, each with its ports. Their services unfold.
 * @param {AddressChange} plan
 */
function processList(plan) {
  const sorted = plan.instances.toSorted((a, b) => a.application.localeCompare(b.application) || a.port - b.port)
  const processes = [...Map.groupBy(sorted, (i) => JSON.stringify([i.namespace, i.application])).values()]
  /** @type {(list: AddressChange['instances']) => string} */
  const addresses = (list) => [endpoint(list[0]), ...[...new Set(list.map((i) => i.port))].slice(1)].join(', ')
  return processes.length ? html`<div class="preview"><ul>${processes.map((list) => html`<li><details>
      <summary><strong>${name(list[0].application)}</strong> <span class="address">${plain(addresses(list))}</span> ${namespaceBadge(list[0].namespace)}
        <span class="badge">${t('services.count', { n: list.length })}</span> ${list.some((i) => i.last) ? mark('bad', t('address.last.one')) : nothing}</summary>
      ${list.map((i) => html`<p class="data">${name(i.service)} ${place({ group: i.group })}</p>`)}</details></li>`)}</ul></div>` : html`<p>${t('address.nothing')}</p>`
}

/**
 * Draws how many processes of an application are available after a plan has taken its instances out of traffic.
 * @param {AppDetails} app
 * @param {AddressChange} plan
 */
function remainingProcesses({ summary, processes }, plan) {
  const changed = plan.instances.filter((i) => i.namespace === summary.namespace && i.group === summary.group && i.application === summary.application)
  /** @type {(p: Process) => boolean} */
  const leaves = (p) => changed.filter((i) => i.ip === p.ip && p.ports.includes(i.port)).length >= p.available
  // An awaited process may have crashed, so it does not count as available.
  const n = summary.processes.available - processes.filter((p) => p.state === 'available' && (p.awaited || leaves(p))).length
  return html`<p class="banner ${n ? '' : 'bad'}">${t('address.remaining', { n, all: summary.processes.total, application: plain(summary.application) })}</p>`
}

/**
 * Draws how many processes of each application leave traffic with a network, and how many stay.
 * @param {AddressChange} plan
 */
function impactList({ applications, instances, ended }) {
  if (ended) return html`<p>${t('address.network.returning', { n: instances.length })}</p>`
  if (!applications) return html`<p>${t('address.network.empty')}</p>`
  /** @type {(a: { namespace: string, group: string, application: string }) => string} */
  const keyOf = (a) => JSON.stringify([a.namespace, a.group, a.application])
  const emptied = new Set(instances.filter((i) => i.last).map(keyOf))
  return html`<div class="preview" tabindex="0"><ul>${applications.map((a) => html`<li><strong>${name(a.application)}</strong> ${place({ group: a.group })}
    ${namespaceBadge(a.namespace)} ${t('address.network.impact', { n: a.leaving, staying: a.staying })}
    ${emptied.has(keyOf(a)) ? mark('bad', t('address.last.one')) : nothing}</li>`)}</ul></div>`
}

/**
 * Draws the marks that end or stay, and the warnings.
 * @param {AddressChange} plan
 * @param {string} action
 */
function planNotes(plan, action) {
  return html`${plan.ended?.map((m) => html`<p>${t('address.mark.ends', { address: plain(maintained(m)) })} <small>${aboutMark(m)}</small></p>`)}
    ${plan.maintenance?.map((m) => html`<p class="banner warn">${t('address.mark.stays', { address: plain(maintained(m)) })} ${aboutMark(m)}
      ${action === 'undrain' ? t('address.mark.elsewhere', { address: plain(maintained(m)) }) : nothing}</p>`)}
    ${plan.elsewhere ? html`<p class="banner warn">${t('address.elsewhere', { n: plan.elsewhere })}</p>` : nothing}
    ${plan.unwatched?.map((f) => html`<p class="banner warn">${t('address.unwatched', { file: plain(f.file), address: plain(f.address) })}</p>`)}
    ${plan.instances.some((i) => i.lastOf) ? html`<p class="banner warn">${t('address.last.subset')}</p>` : nothing}
    ${plan.awaited ? html`<p class="banner warn">${t('awaited.others')}</p>` : nothing}
    ${plan.otherPorts ? html`<p class="banner warn">${t('address.other.ports', { ports: plan.otherPorts.join(', ') })}</p>` : nothing}
    ${plan.instances.some((i) => i.mirroredFrom) ? html`<p class="banner warn">${t('address.mirrored')}</p>` : nothing}
    ${plan.forbidden ? html`<p class="banner warn">${t('address.forbidden', { n: plan.forbidden })}</p>` : nothing}`
}
