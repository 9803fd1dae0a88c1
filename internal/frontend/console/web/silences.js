// Silencing and resolving problems, and the list of silences. The server checks the rights.

/** @import { Failure, Incident, Silence } from './types.js' */
import { html, nothing } from './lit/lit-html.js'
import { get, send } from './api.js'
import { rollcall } from './commands.js'
import { lasting, t, when } from './i18n.js'
import { namespaceBadge, placeOf } from './namespace.js'
import { may, mayChange } from './rights.js'
import { self } from './session.js'
import { ask, name, plain, say } from './ui.js'
import { namespaceOptions, textOf } from './widgets.js'

const hours = [1, 2, 8, 24, 168] // the durations that are offered
const pause = 10e3 // ms between two readings of the list
const changed = new EventTarget() // tells the list of this page's own changes

/** @param {Incident} p */
function mayDecide(p) {
  if (p.service) return mayChange(p.service)
  return p.config ? may('w', 'config', p.config.namespace, p.config.group, p.config.dataId) : self.admin
}

/**
 * Draws the buttons that silence and resolve a problem, if the user may.
 * @param {Incident} p
 * @param {string} summary
 */
export function decisions(p, summary) {
  if (!mayDecide(p)) return nothing
  const isResolvable = (p.incident || p.resolvable) && (p.service || p.config)
  return html`${p.silence || p.severity === 'note' ? nothing : html`<button @click=${() => askToSilence(p, summary)}>${t('silence')}</button>`}
    ${isResolvable ? html`<button @click=${() => askToResolve(p, summary)}>${t('resolve')}</button>` : nothing}`
}

/**
 * Returns the scope that is offered for a silence of more than one problem.
 * @param {Incident} [p]
 * @returns {Partial<Silence>}
 */
function scopeOf(p) {
  const owner = p?.service ?? p?.config
  if (!p || !owner) return { kind: p?.kind, host: p?.hosts?.[0] }
  if (p.kind === 'update-refused') return { namespace: owner.namespace, kind: p.kind, host: p.hosts?.[0] }
  return { namespace: owner.namespace, group: owner.group, application: p.application, kind: p.application ? '' : p.kind }
}

/**
 * Returns the parameters of a new silence.
 * @param {FormData} form
 */
function silenceOf(form) {
  const [namespace, group, application, host, kind, problem, reason] = ['namespace', 'group', 'application', 'host', 'kind', 'problem', 'reason']
    .map((field) => textOf(form, field))
  const isDaily = form.get('time') === 'daily'
  return {
    namespace, group, application, host, kind, problem, reason,
    for: isDaily ? '' : textOf(form, 'time'),
    daily: isDaily ? `${textOf(form, 'from')}-${textOf(form, 'to')}` : '',
    zone: isDaily ? new Intl.DateTimeFormat().resolvedOptions().timeZone : '',
  }
}

/** @param {FormData} form */
function silenceCommand(form) {
  const { application, namespace, reason, ...flags } = silenceOf(form)
  const words = application ? [application] : []
  return rollcall(['problems', 'silence', ...words], { namespace: namespace || (application ? '*' : ''), ...flags, message: reason })
}

/**
 * @param {Incident} [p]
 * @param {string} [summary]
 */
function askToSilence(p, summary) {
  const scope = scopeOf(p)
  let isDaily = false
  let isOnly = Boolean(p)
  /** @type {(field: 'group' | 'application' | 'host' | 'kind') => unknown} */
  const input = (field) => html`<label>${t(`silence.${field}`)}<input name=${field} maxlength="512" autocomplete="off" value=${scope[field] ?? ''} placeholder=${t('silence.any')}></label>`
  ask({
    title: t('silence.title'), place: summary && plain(summary), action: t('silence'), command: silenceCommand,
    body: (/** @type {() => void} */ draw) => html`<p class="muted">${t(isOnly ? 'silence.why.only' : 'silence.why')}</p>
      <label>${t('silence.reason')}<input name="reason" required maxlength="170" autocomplete="off"></label>
      <label>${t('silence.time')}<select name="time" @input=${(/** @type {Event} */ e) => { isDaily = /** @type {HTMLSelectElement} */ (e.target).value === 'daily' }} @change=${draw}>
        ${hours.map((n) => html`<option value="${n}h" ?selected=${n === hours[0]}>${t('silence.hours', { n })}</option>`)}<option value="daily">${t('silence.daily')}</option></select></label>
      ${isDaily ? html`<div class="pair"><label>${t('silence.from')}<input type="time" name="from" value="22:00" required></label>
        <label>${t('silence.to')}<input type="time" name="to" value="06:00" required></label></div>` : nothing}
      ${p ? html`<label class="check"><input type="checkbox" name="problem" value=${p.id} checked
        @input=${(/** @type {Event} */ e) => { isOnly = /** @type {HTMLInputElement} */ (e.target).checked }} @change=${draw}> ${t('silence.only')}</label>` : nothing}
      ${isOnly ? nothing : html`<label>${t('namespace')}<select name="namespace">${self.admin ? html`<option value="">${t('silence.everywhere')}</option>` : nothing}
        ${namespaceOptions(scope.namespace ?? '')}</select></label>
      <div class="pair">${input('application')}${input('group')}${input('host')}${input('kind')}</div>`}`,
    async run(/** @type {FormData} */ form) {
      const silence = await send('POST', 'silences', {}, silenceOf(form))
      say(t(silence.active ? 'silence.done' : 'silence.later', { n: silence.covers }))
      changed.dispatchEvent(new Event('change'))
    },
  })
}

/**
 * @param {Incident} p
 * @param {string} summary
 */
function askToResolve(p, summary) {
  ask({
    title: t('resolve.title'), place: html`${plain(summary)}<br>${placeOf(scopeOf(p))}`, action: t('resolve'),
    command: (/** @type {FormData} */ form) => rollcall(['problems', 'resolve', p.id], { message: textOf(form, 'reason') }),
    body: () => html`<p class="muted">${t(p.resolvable ? 'resolve.why.file' : 'resolve.why')}</p><label>${t('silence.reason')}<input name="reason" maxlength="170" autocomplete="off"></label>`,
    async run(/** @type {FormData} */ form) {
      await send('POST', 'problems/resolve', {}, { problem: p.id, reason: textOf(form, 'reason') })
      say(t('resolve.done'))
    },
  })
}

/**
 * Reports whether a silence can cover a problem of a namespace. Its own namespace may be a pattern.
 * @param {Silence} s
 * @param {string} namespace or *
 */
function appliesIn(s, namespace) {
  if (namespace === '*' || !s.namespace) return true
  return new RegExp(`^${s.namespace.replace(/[^\w*]/g, '\\$&').replace(/\*+/g, '.*')}$`).test(namespace)
}

/** Reads and draws the silences. */
export class SilenceList {
  /** @type {Silence[] | undefined} It is undefined until the server has answered, and after an error. */
  #silences
  #now = 0
  #timer
  #namespace
  #update

  /**
   * @param {string} namespace whose silences are listed, or *
   * @param {() => void} update
   */
  constructor(namespace, update) {
    this.#namespace = namespace
    this.#update = update
    this.#timer = window.setInterval(this.#read, pause)
    changed.addEventListener('change', this.#read)
    this.#read()
  }

  #read = async () => {
    const answer = await get('silences').catch(() => undefined)
    this.#silences = answer?.silences.filter((/** @type {Silence} */ s) => appliesIn(s, this.#namespace))
    this.#now = answer?.time
    if (this.#timer) this.#update()
  }

  stop() {
    clearInterval(this.#timer)
    this.#timer = 0
    changed.removeEventListener('change', this.#read)
  }

  render() {
    const mayAdd = may('w', 'naming') || may('w', 'config')
    if (!this.#silences || !this.#silences.length && !mayAdd) return nothing
    return html`<details class="notes" id="silences"><summary>${t('silences', { n: this.#silences.length })}</summary>
      <ul class="problems">${this.#silences.map((s) => this.#item(s))}</ul>
      ${mayAdd ? html`<button @click=${() => askToSilence()}>${t('silence.add')}</button>` : nothing}</details>`
  }

  /** @param {Silence} s */
  #item(s) {
    const scope = [
      ['silence.application', s.application], ['silence.group', s.group], ['silence.host', s.host], ['silence.kind', s.kind], ['silence.problem', s.problem],
    ].filter(([, value]) => value).map(([label, value]) => `${t(label ?? '')} ${plain(value)}`)
    const times = [
      s.daily && `${t('silence.daily')} ${s.daily} (${s.zone})`, s.until && t('silence.remaining', { time: lasting(Math.max(s.until - this.#now, 1000), 0) }),
    ].filter(Boolean)
    const end = () => send('DELETE', `silences/${s.id}`).then(() => say(t('silence.ended')), (/** @type {Failure} */ error) => say(error.message)).then(this.#read)
    return html`<li><div><p>${s.namespace ? namespaceBadge(s.namespace) : nothing} <strong>${scope.join(' · ')}</strong> <small title=${s.until ? when(s.until) : nothing}>${times.join(' · ')}</small></p>
      <p>${name(s.reason)} ${s.by ? html`<small>${name(s.by)}</small>` : nothing}</p></div>
      <div class="actions">${s.mayEnd ? html`<button @click=${end}>${t('silence.end')}</button>` : nothing}</div></li>`
  }
}
