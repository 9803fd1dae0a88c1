// Draws a map: one box for each application, and arrows for calls. Each box is a link.

/** @import { Update } from '../types.js' */
/** @import { App, AppMap } from './types.js' */
/** @import { Layout } from './layout.js' */
import { html, nothing, svg } from '../lit/lit-html.js'
import { namespace, namespaceName } from '../about.js'
import { number, t } from '../i18n.js'
import { link } from '../route.js'
import { fault, mark, name, place, plain } from '../ui.js'
import { idOf, stateOf } from './common.js'
import { apart, boxHeightFor, callId, lastingCalls, layOut, pathOf, tallBox } from './layout.js'

const padding = 11
const leastWidth = 136
const mostWidth = 210
const frameWidth = 90 // the padding of the page and the card
const leastScale = 0.78 // a wider map scrolls
const mostNamed = 3 // applications that are down
const nameFont = '600 13px'
const flatFont = '500 12px'
const noteFont = '400 11.5px'
const ruler = /** @type {CanvasRenderingContext2D} */ (document.createElement('canvas').getContext('2d'))

/**
 * @param {string} text
 * @param {string} font
 */
function measure(text, font) {
  ruler.font = `${font} ${getComputedStyle(document.body).fontFamily}`
  return ruler.measureText(text).width
}

/**
 * Shortens a text that is too wide. It first drops the prefix, and then cuts out the middle.
 * @param {string} text
 * @param {string} font
 * @param {number} width
 * @param {string} [prefix]
 */
function fit(text, font, width, prefix) {
  if (measure(text, font) <= width) return text
  let shown = prefix && text.startsWith(prefix) ? `…${text.slice(prefix.length)}` : text
  const letters = [...shown]
  for (let kept = Math.min(letters.length - 1, 40); kept > 1 && measure(shown, font) > width; kept--) {
    shown = `${letters.slice(0, Math.ceil(kept / 2)).join('')}…${letters.slice(-Math.floor(kept / 2)).join('')}`
  }
  return shown
}

/**
 * Returns the first words that most names share, such as the name of the company.
 * @param {string[]} names
 */
export function commonPrefix(names) {
  const sorted = names.toSorted()
  const half = Math.max(Math.floor(sorted.length / 2), 1)
  let prefix = ''
  for (const [n, last] of sorted.slice(half).entries()) {
    const words = sorted[n].match(/[^-_.:]*[-_.:]/g) ?? []
    while (!last.startsWith(words.join(''))) words.pop()
    if (words.join('').length > prefix.length) prefix = words.join('')
  }
  return prefix
}

/** Keeps the layout of a map while its applications and calls stay the same. */
export class Picture {
  /** @type {{ map: AppMap, plan: string, layout: Layout } | undefined} */
  #shown
  /** @type {AppMap | undefined} */
  #wanted
  /** @type {Error | undefined} */
  #error
  #update
  /** The ID of the failed application that the user has last pointed at. */
  #pointed = ''

  /** @param {Update} update */
  constructor(update) {
    this.#update = update
  }

  /** Whether the map is drawn as a grid, in which an outage is hard to find. */
  get isGrid() {
    return !!this.#shown && !this.#shown.layout.bends
  }

  /** @param {AppMap} map */
  #accept(map) {
    this.#wanted = map
    const ids = map.applications.map(idOf).join()
    const calls = lastingCalls(ids, map.applications.length, map.calls)
    const plan = [innerWidth, ids, ...calls.map(callId)].join()
    if (this.#shown?.plan === plan) {
      this.#shown.map = map
      return
    }
    const room = Math.max((document.getElementById('content')?.clientWidth ?? 0) - frameWidth, leastWidth)
    const font = boxHeightFor(map.applications.length) === tallBox ? nameFont : flatFont
    const widths = map.applications.map((a) => Math.min(Math.max(Math.ceil(measure(plain(a.application), font)) + 2 * padding + (font === flatFont ? 10 : 0), leastWidth), mostWidth))
    layOut(widths, map.applications.map((a) => a.namespace), calls, room).then((layout) => {
      if (this.#wanted === map) this.#shown = { map, plan, layout }
      this.#error = undefined
    }, (error) => { this.#error = error }).then(() => this.#update(centre))
  }

  /**
   * @param {AppMap} map
   * @param {(a: App) => string} linkOf
   */
  render(map, linkOf) {
    if (map !== this.#wanted) this.#accept(map)
    if (!this.#shown) return html`<div class="map">${fault(this.#error)}</div>`
    const { map: { applications, calls }, layout } = this.#shown
    // The lines of a grid share their lanes, so only those to one application can be followed.
    const down = failed(applications)
    const traced = layout.bends ? undefined : down.find((a) => idOf(a) === this.#pointed) ?? down[0]
    const lines = {
      plain: layout.bends ? calls.filter((call) => !applications[call.to].down) : [],
      harm: calls.filter((call) => traced ? applications[call.to] === traced : applications[call.to].down),
    }
    const isMixed = !!layout.bends && applications.some((a) => a.namespace !== applications[0].namespace)
    const prefix = commonPrefix(applications.map((a) => plain(a.application)))
    const order = [...applications.keys()]
    if (layout.bends) order.sort((a, b) => layout.centres[a].x - layout.centres[b].x || layout.centres[a].y - layout.centres[b].y)
    return html`<div class="map"><svg role="group" aria-label=${t('map')} viewBox="0 0 ${layout.width} ${layout.height}"
      .style=${`min-width: ${Math.round(leastScale * layout.width)}px; max-width: ${Math.round(layout.width)}px`}>${arrowheads()}
      ${Object.entries(lines).map(([kind, list]) => svg`<g class="lines-${kind}" marker-end="url(#arrow-${kind})">${
        list.map((call) => svg`<path d=${pathOf(layout, call)}></path>`)}</g>`)}
      ${layout.headings.map(({ heading, x, y }) => svg`<text class="heading" x=${x} y=${y}>${heading === apart ? t('map.apart') : namespaceName(heading)}</text>`)}
      ${order.map((i) => {
        const a = applications[i]
        return svg`<a class="box ${stateOf(a).tone} ${a.distance === 1 ? 'affected' : ''}" href=${linkOf(a)}
          @pointerenter=${() => this.#point(a)} @focus=${() => this.#point(a)}><title>${describe(a)}</title>${box(a, layout, i, isMixed, prefix)}</a>`
      })}</svg></div>
      ${!layout.bends && calls.length ? html`<p class="muted">${traced && down.length > 1 ? t('map.dense.one', { name: plain(traced.application) }) : t('map.dense')}</p>` : nothing}`
  }

  /** @param {App} a */
  #point(a) {
    if (!a.down) return
    this.#pointed = idOf(a)
    this.#update()
  }
}

/**
 * Returns the applications that are down, the one with the most callers first.
 * @param {App[]} applications
 */
export const failed = (applications) => applications.filter((a) => a.down).sort((a, b) => b.callers - a.callers)

/** Defines the heads of the arrows. */
export function arrowheads() {
  return svg`<defs>${['plain', 'harm'].map((kind) => svg`<marker id="arrow-${kind}" class=${kind} viewBox="0 0 8 8" refX="7.5" refY="4"
    markerWidth="8" markerHeight="8" markerUnits="userSpaceOnUse" orient="auto"><path d="M0,0.5 8,4 0,7.5z"></path></marker>`)}</defs>`
}

/** Scrolls a map that is too wide to a failed box. */
function centre() {
  const frame = document.querySelector('.map')
  const target = frame?.querySelector('.bad')
  if (!frame || !target) return
  const outer = frame.getBoundingClientRect()
  const inner = target.getBoundingClientRect()
  if (inner.left < outer.left || inner.right > outer.right) frame.scrollLeft += inner.left + inner.width / 2 - outer.left - outer.width / 2
}

/**
 * Returns the tooltip of a box.
 * @param {App} a
 */
export function describe(a) {
  return [
    `${plain(a.application)} (${namespaceName(a.namespace)})`, stateOf(a).text, a.group && t('app.available', { n: a.processes.available, all: a.processes.total }),
    t('calls.counts', { callers: a.callers + (a.hiddenCallers ?? 0), callees: a.callees + (a.hiddenCallees ?? 0) }),
  ].filter(Boolean).join(' · ')
}

/**
 * Returns the second line of a box.
 * @param {App} a
 * @param {boolean} [isAffected] whether it calls an application that is down
 * @param {string} [otherwise] is shown if all is well
 */
export function noteOf(a, isAffected, otherwise) {
  const { tone, text } = stateOf(a)
  const remark = tone !== 'ok' ? text : isAffected ? t('map.affected') : otherwise
  return [a.group && `${number(a.processes.available)}/${number(a.processes.total)}`, remark].filter(Boolean).join(' · ')
}

/**
 * @param {App} a
 * @param {Layout} layout
 * @param {number} i
 * @param {boolean} withNamespace
 * @param {string} prefix is left out of a name that is too wide
 */
function box(a, { centres, widths, boxHeight }, i, withNamespace, prefix) {
  const width = widths[i]
  const title = plain(a.application)
  const note = noteOf(a, a.distance === 1, withNamespace ? namespaceName(a.namespace) : '')
  const content = boxHeight === tallBox
    ? svg`<text class="name" x=${padding} y="19">${fit(title, nameFont, width - 2 * padding + 1, prefix)}</text>
      <circle cx=${padding + 4} cy="33" r="3.5"></circle>
      <text class="note" x=${padding + 13} y="37">${fit(note, noteFont, width - padding - 17)}</text>`
    : svg`<circle cx=${padding + 1} cy="13" r="3.5"></circle>
      <text class="name flat" x=${padding + 11} y="17">${fit(title, flatFont, width - 2 * padding - 9, prefix)}</text>`
  return svg`<g transform="translate(${centres[i].x - width / 2} ${centres[i].y - boxHeight / 2})"><rect width=${width} height=${boxHeight} rx="7"></rect>${content}</g>`
}

/**
 * Names the applications that are down, and counts their callers. It draws nothing if none is down.
 * @param {AppMap} map
 * @param {(a: App) => string} linkOf
 */
export function outages({ applications, affected }, linkOf) {
  const down = failed(applications)
  if (!down.length) return nothing
  const direct = applications.filter((a) => a.distance === 1).length
  const scope = down.slice(mostNamed).every((a) => a.namespace === namespace) ? namespace : '*'
  const names = down.slice(0, mostNamed).map((a, i) => html`${i ? ', ' : ''}<a href=${linkOf(a)}>${name(a.application)}</a>${place(a) === nothing ? nothing : html` ${place(a)}`}`)
  return html`<span class="outages">${mark('bad', html`<span>${t('map.down')} ${names}${down.length > mostNamed ? html` <a href=${link('applications', [], { namespace: scope, problems: true })}>${t('and.more', { n: down.length - mostNamed })}</a>` : nothing}</span>`)}
    ${direct ? html`<span class="impact">${t(affected > direct ? 'map.outage.both' : 'map.outage', { n: direct, indirect: affected - direct })}</span>` : nothing}</span>`
}

/** Draws what the colours and arrows mean. */
export function mapLegend() {
  return html`<ul class="map-legend"><li class="arrow">${t('map.legend.call')}</li><li class="ok">${t('health.all')}</li>
    <li class="warn">${t('map.legend.warn')}</li><li class="bad">${t('health.down')}</li><li class="affected">${t('map.legend.affected')}</li></ul>`
}
