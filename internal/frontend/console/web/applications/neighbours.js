// Draws one application with its callers on the left and its callees on the right.

/** @import { App, AppMap } from './types.js' */
import { html, nothing, svg } from '../lit/lit-html.js'
import { t } from '../i18n.js'
import { name, place } from '../ui.js'
import { calleeNote, calleeTitle, callerNote, stateOf } from './common.js'
import { rounded } from './layout.js'
import { arrowheads, describe, failed, noteOf } from './picture.js'

// These sizes are those of .neighbours in console.css.
const gap = 72 // between two columns
const tallRow = 62
const flatRow = 36
const mostTall = 10 // rows
const lowestCentre = 190 // so that the application is on the first screen

/**
 * @param {AppMap} m
 * @param {App} chosen
 * @param {(a: App) => string} linkOf
 */
export function neighbours(m, chosen, linkOf) {
  const index = m.applications.indexOf(chosen)
  const callers = m.calls.filter((call) => call.to === index).map((call) => m.applications[call.from])
  const callees = m.calls.filter((call) => call.from === index).map((call) => m.applications[call.to])
  const rows = Math.max(callers.length, callees.length, 1)
  const row = rows > mostTall ? flatRow : tallRow
  const centre = Math.min(rows * row / 2, lowestCentre)
  /** @param {App[]} list */
  const topOf = (list) => Math.max(centre - Math.max(list.length, 1) * row / 2, 0)

  /** @param {App} a */
  const isElsewhere = (a) => a === chosen || a.namespace !== chosen.namespace || a.group !== chosen.group
  /** @type {(a: App, isAffected?: boolean) => unknown} */
  const box = (a, isAffected) => html`<a class="box ${stateOf(a).tone} ${isAffected ? 'affected' : ''}" href=${linkOf(a)} title=${describe(a)}
    aria-current=${a === chosen ? 'true' : nothing}><strong>${name(a.application)} ${isElsewhere(a) ? place(a) : nothing}</strong><span>${noteOf(a, isAffected && (row === tallRow || a === chosen))}</span></a>`

  /** @type {(list: App[], isOutward: boolean) => unknown} */
  const lines = (list, isOutward) => {
    const paths = list.map((a, i) => {
      const y = topOf(list) + (i + 0.5) * row
      const [from, to] = isOutward ? [centre, y] : [y, centre]
      const d = rounded([{ x: 0, y: from }, { x: gap / 2, y: from }, { x: gap / 2, y: to }, { x: gap - 1, y: to }], 12)
      return { d, kind: (isOutward ? a : chosen).down ? 'harm' : 'plain' }
    })
    return html`<svg width=${gap} height=${rows * row} aria-hidden="true">${isOutward ? nothing : arrowheads()}${['plain', 'harm'].map((kind) => svg`
      <g class="lines-${kind}" marker-end="url(#arrow-${kind})">${paths.filter((p) => p.kind === kind).map((p) => svg`<path d=${p.d}></path>`)}</g>`)}</svg>`
  }

  /** @type {(list: App[], note: string, areAffected?: boolean) => unknown} */
  const side = (list, note, areAffected) => html`<ul .style=${`--above: ${topOf(list)}px`}>${list.map((a) => html`<li>${box(a, areAffected)}</li>`)}
    ${note ? html`<li class="note">${note}</li>` : nothing}</ul>`

  return html`<div class="map neighbours ${row === flatRow ? 'flat' : ''}">
    <div id="callers"><h2>${t('calls.callers', { n: chosen.callers + (chosen.hiddenCallers ?? 0) })}</h2>
      ${side(callers, callerNote(chosen, m.affected, chosen.hiddenCallers), chosen.down)}</div>
    ${lines(callers, false)}
    <div class="chosen" .style=${`--above: ${centre}px`}>${box(chosen, callees.some((a) => a.down))}</div>
    ${lines(callees, true)}
    <div id="callees"><h2>${calleeTitle(chosen, chosen.hiddenCallees)}</h2>
      ${side(callees, calleeNote(chosen, chosen.hiddenCallees))}</div></div>`
}

/**
 * Draws the failed application with the most callers, if there is one.
 * @param {AppMap} m
 * @param {(a: App) => string} linkOf
 */
export function worstOutage(m, linkOf) {
  const [worst, ...others] = failed(m.applications)
  // The indirect callers are counted for all failed applications together.
  return worst ? neighbours({ ...m, affected: others.length ? 0 : m.affected }, worst, linkOf) : nothing
}
