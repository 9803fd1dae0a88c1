// Charts over time. The library uPlot is loaded with the first chart.

import { html, noChange, render } from './lit/lit-html.js'
import { directive, Directive } from './lit/directive.js'
import { periodLink } from './history/links.js'
import { language, number, short, t } from './i18n.js'

const height = 170

// plot draws a chart in its element. It draws it anew when the language or the theme changes.
const plot = directive(class extends Directive {
  update(part, [series, data, values, namespace, events]) {
    this.namespace = namespace
    this.data = data
    this.events = events
    this.values = values
    const look = `${language} ${document.documentElement.dataset.theme ?? ''} ${matchMedia('(prefers-color-scheme: dark)').matches}`
    if (look === this.look) this.chart?.setData(data)
    else {
      this.look = look
      this.#draw(part.element, series)
    }
    return noChange
  }

  render() {
    return noChange
  }

  async #draw(element, series) {
    const { default: UPlot } = await import('./uplot/uPlot.esm.js')
    if (!document.getElementById('uplot-style')) {
      const style = Object.assign(document.createElement('link'), { id: 'uplot-style', rel: 'stylesheet', href: new URL('uplot/uPlot.min.css', import.meta.url) })
      const loaded = new Promise((resolve) => { style.onload = style.onerror = resolve })
      document.head.append(style)
      await loaded
    }
    this.chart?.destroy()
    const css = getComputedStyle(element)
    const color = (name) => {
      // The canvas needs a plain colour, not light-dark().
      element.style.color = `var(--${name})`
      const value = css.color
      element.style.color = ''
      return value
    }
    const axis = { stroke: color('muted'), grid: { stroke: color('line'), width: 1 }, ticks: { show: false }, font: `11px ${css.fontFamily}` }
    const clock = (u, splits) => splits.map((s) => new Date(s * 1e3).toLocaleTimeString(language, { hour: '2-digit', minute: '2-digit' }))
    const steps = !!this.events
    const span = () => this.data[0].at(-1) - this.data[0][0]
    const times = (u, splits) => span() > 300 ? clock(u, splits) : splits.map((s) => new Date(s * 1e3).toLocaleTimeString(language))
    const nearby = (left) => this.events?.filter((e) => Math.abs(this.chart.valToPos(e.time / 1e3, 'x') - left) < 8).slice(-5) ?? []
    const tones = { c1: color('c1'), c3: color('c3') }
    const drawEvents = (u) => {
      for (const e of this.events ?? []) {
        const x = Math.round(u.valToPos(e.time / 1e3, 'x', true))
        u.ctx.fillStyle = tones[e.color]
        u.ctx.fillRect(x, u.bbox.top, devicePixelRatio, u.bbox.height)
        u.ctx.beginPath()
        u.ctx.arc(x + devicePixelRatio / 2, u.bbox.top + (e.color === 'c1' ? 9 * devicePixelRatio : 0), 3.5 * devicePixelRatio, 0, 2 * Math.PI)
        u.ctx.fill()
      }
    }
    const tip = Object.assign(document.createElement('div'), { className: 'tip', hidden: true })
    const point = ({ cursor: { idx, left }, over }) => {
      tip.hidden = idx === null || idx === undefined
      if (tip.hidden) return
      render(html`<strong>${steps ? short(this.chart.posToVal(left, 'x') * 1e3) : clock(null, [this.data[0][idx]])}</strong><ul class="legend">${series.map((s, i) => html`
        <li class=${s.color}>${s.label}<b>${this.values[i][idx] === null ? '–' : number(this.values[i][idx], 1)}</b></li>`)}
        ${nearby(left).map((e) => html`<li class="${e.color} event">${e.label}</li>`)}</ul>`, tip)
      tip.style.left = `${left > over.clientWidth / 2 ? left - tip.offsetWidth - 12 : left + 12}px`
    }
    const openHistory = ({ select }) => {
      if (!select.width) return
      const [since, until] = [select.left, select.left + select.width].map((x) => this.chart.posToVal(x, 'x') * 1e3)
      // A bar is centred on the beginning of its minute, and counts the whole minute.
      const minuteOf = (ms) => Math.round(ms / 60e3) * 60e3
      location.hash = steps ? periodLink(this.namespace, since, until) : periodLink(this.namespace, minuteOf(since), minuteOf(until) + 60e3)
    }
    const whole = [1, 10, 100, 1e3, 1e4, 1e5, 1e6, 1e7].flatMap((n) => [n, 2 * n, 5 * n])
    const width = () => Math.max(200, element.clientWidth)
    this.chart = new UPlot({
      width: width(), height, legend: { show: false }, cursor: { y: false, points: { show: false }, drag: { x: true, y: false, setScale: false, dist: 4 }, ...steps && { dataIdx: (u, s, i, x) => u.data[0][i] > x ? Math.max(i - 1, 0) : i } },
      hooks: { setCursor: [point], setSelect: [openHistory], draw: [drawEvents] },
      scales: { x: { range: (u, min, max) => steps ? [Math.min(min, max - 10), max] : [Math.min(min, max - 900) - 30, max + 30] }, y: { range: (u, min, max) => [0, Math.max(max * 1.1, 4)] } },
      axes: [{ ...axis, grid: { show: false }, values: steps ? times : clock, incrs: [...steps ? [5, 10, 30] : [], 60, 120, 300, 600, 900, 1800, 3600, 7200, 14400, 21600, 43200], space: steps ? 100 : 70, size: 28 }, { ...axis, size: 46, incrs: whole, values: (u, splits) => splits.map((v) => number(v, 1)) }],
      series: [{}, ...series.toReversed().map((s, i) => ({
        label: s.label, points: { show: false },
        ...steps ? { stroke: color(s.color), width: i ? 2 : 0, fill: color(s.color).replace(')', i ? ', 0.16)' : ', 0.55)'), paths: UPlot.paths.stepped({ align: 1 }) }
          : { fill: color(s.color), width: 0, paths: UPlot.paths.bars({ size: [0.7, 28] }) },
      }))],
      bands: steps ? [{ series: [1, 2] }] : [],
    }, this.data, element)
    this.chart.over.append(tip)
    this.observer ??= new ResizeObserver(() => this.chart.setSize({ width: width(), height }))
    this.observer.observe(element)
  }
})

// chart shows series over times, which are in milliseconds. Each series has label, color (the name
// of a CSS variable) and values. summary describes the chart for readers who cannot see it.
// The bars of later series are behind those of earlier ones; if stacked, on top of them.
export function chart(title, summary, times, series, stacked) {
  const values = series.map((s) => s.values)
  const heights = values.map((list, n) => stacked ? list.map((_, i) => values.slice(0, n + 1).reduce((sum, v) => sum + v[i], 0)) : list)
  return html`<figure class="chart">
    <figcaption><h2>${title}</h2>
      <ul class="legend">${series.map((s) => html`<li class=${s.color}>${s.label}</li>`)}</ul></figcaption>
    <div class="plot" role="img" aria-label=${summary} ${plot(series, [times.map((ms) => ms / 1e3), ...heights.toReversed()], values, '*')}></div>
    ${dragHint('*', times[0], times.at(-1) + 60e3)}
    <p class="muted">${summary}</p>
  </figure>`
}

// stepChart shows two series, the second on top of the first. Each value holds until the next time. events are
// vertical lines with time, color (c1 or c3) and label. Dragging opens the history of namespace.
export function stepChart(summary, times, series, events, namespace) {
  const [lower, upper] = series.map((s) => s.values)
  const data = [times.map((ms) => ms / 1e3), lower.map((value, i) => value + upper[i]), lower]
  return html`<div class="plot" role="img" aria-label=${summary} ${plot(series, data, [lower, upper], namespace, events)}></div>
    ${dragHint(namespace, times[0], times.at(-1))}`
}

/**
 * Says what dragging does. Its link is the way to the history for keyboards and touch screens.
 * @param {string} namespace
 * @param {number} since
 * @param {number} until
 */
function dragHint(namespace, since, until) {
  return html`<p class="muted drag"><span>${t('chart.drag')}</span><a href=${periodLink(namespace, since, until)}>${t('chart.history')}</a></p>`
}
