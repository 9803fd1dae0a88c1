// Charts over time. The library uPlot is loaded with the first chart.

import { html, noChange } from './lit/lit-html.js'
import { directive, Directive } from './lit/directive.js'
import { language, number } from './i18n.js'

const height = 170

// alone returns the indexes of the values between two missing ones. They need a dot, because no
// line goes through them.
function alone(u, series) {
  const values = u.data[series]
  const missing = (i) => values[i] === null || values[i] === undefined
  return [...values.keys()].filter((i) => !missing(i) && missing(i - 1) && missing(i + 1))
}

// plot draws a chart in its element. It draws it anew when the language or the theme changes.
const plot = directive(class extends Directive {
  update(part, [series, data]) {
    this.data = data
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
    const axis = { stroke: color('muted'), grid: { stroke: color('line'), width: 1 }, ticks: { show: false }, font: '11px system-ui' }
    const clock = (u, splits) => splits.map((s) => new Date(s * 1e3).toLocaleTimeString(language, { hour: '2-digit', minute: '2-digit' }))
    const width = () => Math.max(200, element.clientWidth)
    this.chart = new UPlot({
      width: width(), height, legend: { show: false }, cursor: { drag: { x: false, y: false } },
      scales: { y: { range: (u, min, max) => [0, Math.max(max * 1.1, 1)] } },
      axes: [{ ...axis, values: clock, space: 70, size: 28 }, { ...axis, size: 46, values: (u, splits) => splits.map((v) => number(v, 1)) }],
      series: [{}, ...series.map((s) => ({ label: s.label, stroke: color(s.color), width: 2, points: { size: 4, filter: alone } }))],
    }, this.data, element)
    this.observer ??= new ResizeObserver(() => this.chart.setSize({ width: width(), height }))
    this.observer.observe(element)
  }
})

// chart shows series over times, which are in milliseconds. Each series has label, color (the name
// of a CSS variable) and values. summary describes the chart for readers who cannot see it.
export function chart(title, summary, times, series) {
  return html`<figure class="chart">
    <figcaption><h2>${title}</h2>
      <ul class="legend">${series.map((s) => html`<li class=${s.color}>${s.label}</li>`)}</ul></figcaption>
    <div class="plot" role="img" aria-label=${summary} ${plot(series, [times.map((ms) => ms / 1e3), ...series.map((s) => s.values)])}></div>
    <p class="muted">${summary}</p>
  </figure>`
}
