// Elements that several pages use: names, states, dialogs and messages.

import { html, render, nothing } from './lit/lit-html.js'
import { t, number } from './i18n.js'
import { namespaceBadge, needsBadge } from './namespace.js'
import { Consent } from './objections.js'
import { plain } from './plain.js'

export { plain }

// name shows a text from a client. Right-to-left text in it does not change the order of the text
// around it.
export function name(text) {
  // A long name, such as that of a Dubbo interface, may wrap after its dots and colons, and between the words of a class name.
  const shown = plain(text)
  return html`<bdi>${shown.length > 40 && shown.length < 400 ? shown.split(/(?<=[.:])|(?<=[a-z])(?=[A-Z])/).map((part) => html`${part}<wbr>`) : shown}</bdi>`
}

/**
 * Shows the namespace of an entry in a list that needs it, and the group unless it is DEFAULT_GROUP.
 * @param {{ namespace?: string, group?: string }} s
 * @param {string} [listed] the namespace of the list, or *; by default, that of the page
 */
export function place(s, listed) {
  const group = s.group && s.group !== 'DEFAULT_GROUP'
  const namespace = s.namespace && needsBadge(s.namespace, listed)
  return group || namespace ? html`<small>${namespace ? namespaceBadge(s.namespace) : nothing}${group && namespace ? ' / ' : nothing}${group ? name(s.group) : nothing}</small>` : nothing
}

export function endpoint({ ip, port }) {
  return ip.includes(':') && !ip.startsWith('[') ? `[${ip}]:${port}` : `${ip}:${port}`
}

// mark shows a state with a symbol before it. kind is ok, warn, bad or off.
export function mark(kind, text) {
  return html`<span class="mark ${kind}">${text}</span>`
}

// health says in few words why instances of a service get no traffic. The bar beside it says how many do.
export function health(s) {
  if (s.instances === 0 && s.openProblem) return mark('bad', t('health.down'))
  if (s.instances === 0) return s.missing ? mark('bad', t('health.missing', { n: s.missing })) : mark('off', t('health.empty'))
  return html`${failures(s)}
    ${s.disabled ? mark('off', t('health.disabled', { n: s.disabled })) : nothing}
    ${s.drained ? mark('off', t('health.drained', { n: s.drained })) : nothing}
    ${s.expiryHeld ? mark('warn', t('health.held')) : nothing}`
}

/**
 * Reports whether a problem gives up its colour and its rollback. A crash loop does not, although it recovers after each crash.
 * @param {{ recovering?: boolean, relapsed?: boolean }} p
 */
export const isCalm = (p) => !!p.recovering && !p.relapsed

/**
 * Returns the word for a problem that is recovering.
 * @param {{ recovering?: boolean, relapsed?: boolean }} p
 */
export const recoveryOf = (p) => t(isCalm(p) ? 'problems.recovering' : 'problems.unstable')

/**
 * Shows what has failed in a service that has instances.
 * @param {{ instances: number, healthy: number, problems: number, missing?: number, openProblem?: string, recovering?: boolean, relapsed?: boolean }} s
 */
function failures(s) {
  if (s.problems === s.instances) return mark('bad', t('health.down'))
  if (s.recovering && !isCalm(s)) return mark(s.openProblem === 'service-down' ? 'bad' : 'warn', recoveryOf(s))
  const unhealthy = s.instances - s.healthy
  if (unhealthy || s.missing) {
    return html`${unhealthy ? mark('warn', t('health.unhealthy', { n: unhealthy })) : nothing}
      ${s.missing ? mark('warn', t('health.missing', { n: s.missing })) : nothing}`
  }
  if (s.recovering) return mark('warn', recoveryOf(s))
  if (s.openProblem === 'service-degraded') return mark('warn', t('health.degraded'))
  return s.problems || s.openProblem ? nothing : mark('ok', t('health.all'))
}

export function fault(error) {
  return error ? html`<p class="fault" role="alert">${error.message}</p>` : nothing
}

/**
 * Says that the server has skipped damaged entries of its history, if it has.
 * @param {number | boolean | undefined} damaged
 */
export function damageNote(damaged) {
  return damaged ? html`<p class="fault" role="status">${t('history.damaged')}</p>` : nothing
}

/**
 * Says how many entries a list leaves out, and which command lists them.
 * @param {number} n
 * @param {string} line
 */
export function restByCommand(n, line) {
  return html`${t('and.more', { n })} · <code>${plain(line)}</code>`
}

/**
 * Draws the first items of a list, and the others behind a count that unfolds them.
 * @param {unknown[]} items li elements
 * @param {number} few
 * @param {string} [className] of the list
 */
export function foldedList(items, few, className = '') {
  return html`<ul class=${className}>${items.slice(0, few)}</ul>${foldedRest(items.slice(few), className)}`
}

/**
 * Draws a count of further items, which unfolds them.
 * @param {unknown[]} rest li elements
 * @param {string} [className] of the list
 */
export function foldedRest(rest, className = '') {
  return rest.length ? html`<details class="folded"><summary>${t('and.more', { n: rest.length })}</summary><ul class=${className}>${rest}</ul></details>` : nothing
}

export function tile(label, value, note = nothing, href, sign = '') {
  const body = html`<span class="label">${label}</span><strong>${typeof value === 'number' ? number(value) : value}</strong><span class="note">${note}</span>`
  return href ? html`<a class="tile ${sign}" href=${href}>${body}</a>` : html`<div class="tile">${body}</div>`
}

// command shows a command line with a button that copies it.
export function command(text, label = t('command')) {
  if (!text) return nothing
  const copy = async (event) => {
    const button = event.currentTarget
    try {
      await navigator.clipboard.writeText(text)
    } catch {
      // The clipboard is only there over https. If the older way fails too, the user can copy the selection.
      getSelection().selectAllChildren(button.previousElementSibling)
      if (!document.execCommand('copy')) return
    }
    button.dataset.done = t('copied')
    setTimeout(() => delete button.dataset.done, 2000)
  }
  return html`<div class="command"><span class="label">${label}</span><pre tabindex="0">${text}</pre><button type="button" @click=${copy}>${t('copy')}</button></div>`
}

// ask shows a dialog with a form. spec has title; place, a line below it that says where the change
// is made (a form with the field namespace gets such a line by itself, which begins with namespaceLabel); body(draw), which returns the fields;
// command(form), which returns the equivalent command line; action, the label of the button; danger,
// if it destroys something; and run(form), which makes the change. If run fails, the dialog stays
// open and shows the error. If it returns false, the dialog stays open for a further step. A dialog
// that is wide has room for differences, ready() enables the button, and closed() is called at the end.
// A dialog that states an outcome sends its plan as ifPlan. If the server finds that outdated, review() reads the new state.
// The dialog has a box for each of objections(), and for each objection of a refusal. run and command get the
// acceptances of the ticked boxes as their second argument.
export function ask(spec) {
  const dialog = document.createElement('dialog')
  const consent = new Consent(() => spec.objections?.() ?? [])
  let error
  let busy = false
  const form = () => dialog.querySelector('form')
  const values = () => form() ? new FormData(form()) : new FormData()
  const close = () => {
    dialog.close()
    dialog.remove()
  }
  const review = async () => {
    for (const box of dialog.querySelectorAll('[type=checkbox][required]')) box.checked = false // it was ticked for the former state
    consent.forget()
    try {
      await spec.review?.()
    } catch (e) {
      error = e
    }
  }
  // The second half of a double click, or a key that is held, must not confirm a new preview.
  const onlyOnce = (event) => {
    if (event.detail > 1 || event.repeat && event.key === 'Enter' && event.target.type !== 'textarea') event.preventDefault()
  }
  const submit = async (event) => {
    event.preventDefault()
    busy = true
    error = undefined
    draw()
    try {
      if (await spec.run(values(), consent.accepted(values())) !== false) return close()
      busy = false
      draw()
    } catch (e) {
      if (!consent.add(e)) error = e
      if (e.code === 'plan-changed') await review()
      busy = false
      draw()
    }
  }
  // A refusal was about the former values of the fields.
  const edited = (event) => {
    if (event.target.name !== 'accept') {
      error = undefined
      consent.forget()
    }
    draw()
  }
  const draw = () => render(html`
    <form @submit=${submit} @input=${edited} @keydown=${onlyOnce}>
      <hgroup><h2 id="dialog-title">${spec.title}</h2>${spec.place ? html`<p class="muted">${spec.place}</p>` : nothing}
        ${values().has('namespace') && spec.action ? html`<p class="muted">${spec.namespaceLabel ?? t('namespace')} ${namespaceBadge(values().get('namespace') || '*')}</p>` : nothing}</hgroup>
      ${spec.body?.(draw) ?? nothing}
      ${consent.render()}
      ${command(spec.command?.(values(), consent.accepted(values())))}
      ${fault(error)}
      <footer>
        <button type="button" @click=${close}>${t(spec.action ? 'cancel' : 'close')}</button>
        ${spec.action ? html`<button class=${spec.danger ? 'danger' : 'primary'} ?disabled=${busy || spec.ready?.() === false} @click=${onlyOnce}>${spec.action}</button>` : nothing}
      </footer>
    </form>`, dialog)
  dialog.setAttribute('aria-labelledby', 'dialog-title')
  dialog.classList.add('ask')
  dialog.classList.toggle('large', !!spec.wide)
  dialog.addEventListener('close', () => { dialog.remove(); spec.closed?.() })
  document.body.append(dialog)
  draw()
  draw() // again, because the command line depends on the fields, which exist only now
  dialog.showModal()
}

// cancelDialogs closes the dialogs of ask. They belong to the page that opened them.
export function cancelDialogs() {
  for (const dialog of document.querySelectorAll('dialog.ask')) dialog.close()
}

// show shows a dialog with a text that the user must read, such as a new secret.
export function show(title, body) {
  const dialog = document.createElement('dialog')
  dialog.setAttribute('aria-labelledby', 'dialog-title')
  dialog.addEventListener('close', () => dialog.remove())
  document.body.append(dialog)
  render(html`<form method="dialog" @submit=${(event) => { event.preventDefault(); dialog.close() }}>
    <h2 id="dialog-title">${title}</h2>${body}<footer><button class="primary">${t('close')}</button></footer></form>`, dialog)
  dialog.showModal()
}

const longestMessage = 10e3 // ms

// say shows a message for some seconds. With undo, it has a button that calls it.
export function say(text, undo) {
  let region = document.getElementById('messages')
  if (!region) {
    region = document.createElement('div')
    region.id = 'messages'
    region.setAttribute('role', 'status')
    document.body.append(region)
  }
  const message = document.createElement('p')
  const end = () => message.remove()
  const back = async () => {
    end()
    try {
      await undo()
    } catch (error) {
      say(error.message)
    }
  }
  render(html`<span>${text}</span>${undo ? html`<button @click=${back}>${t('undo')}</button>` : nothing}
    <button class="quiet" aria-label=${t('close')} @click=${end}>×</button>`, message)
  region.append(message)
  setTimeout(end, longestMessage)
}

// search shows a search field, which calls onInput with each change.
export function search(value, label, onInput) {
  return html`<input type="search" name="search" .value=${value} placeholder=${label} aria-label=${label} autocomplete="off" spellcheck="false"
    @input=${(event) => onInput(event.target.value)}>`
}

// more shows a button that loads the next page of a list, if there is one.
export function more(next, onClick) {
  return next ? html`<p class="more"><button @click=${onClick}>${t('more')}</button></p>` : nothing
}
