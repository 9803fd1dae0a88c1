// What the server says about the limits of an answer or of a change.

import { html } from './lit/lit-html.js'
import { serverText } from './errors.js'
import { t, when } from './i18n.js'
import { plain, say, show } from './ui.js'

/** @typedef {{ text: string, textCode?: import('./types.js').Phrase, warning?: boolean }} Notice */

/**
 * Draws notices, with times in the reader's zone and commands as code.
 * @param {Notice[]} [list]
 */
export function notices(list = []) {
  return list.map(({ text, textCode, warning }) => {
    const moment = textCode?.values?.moment
    const translated = serverText(text, textCode)
    const beginsWithName = Object.values(textCode?.values ?? {}).some((value) => text.startsWith(`${value} `)) // case tells names apart
    const sentence = translated === text ? `${beginsWithName ? text[0] : text[0].toUpperCase()}${text.slice(1)}${/[.。]$/.test(text) ? '' : '.'}` : translated
    const local = moment ? sentence.replace(moment, when(Date.parse(moment))) : sentence
    const parts = local.split('`').map((part, i) => i % 2 ? html`<code>${plain(part)}</code>` : plain(part))
    return html`<p class=${warning ? 'banner warn' : 'muted'} role="status">${parts}</p>`
  })
}

/** @typedef {{ notices: Notice[], objections?: import('./objections.js').Objection[], blocked?: boolean, plan: string }} Consequences */

/**
 * Draws who would gain or lose access by a change. It leaves out the objections, which have their boxes.
 * @param {Consequences} preview
 */
export function consequences({ notices: list, objections = [] }) {
  const objected = new Set(objections.map((o) => o.text))
  return notices(list.filter((n) => !objected.has(n.text)))
}

/**
 * Confirms a change of accounts. If ways in remain, a dialog names them.
 * @param {{ warning?: string, notices?: Notice[] }} [answer]
 */
export function confirmChange(answer) {
  say(t(answer?.warning ? 'password.weak' : 'saved'))
  if (answer?.notices?.some((n) => n.textCode?.code !== 'nothing-remains')) show(t('access.remaining'), notices(answer.notices))
}
