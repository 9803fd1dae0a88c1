// The processes of a namespace or an application over time, with marks for publishes and problems.

/** @import { Query, Update } from '../types.js' */
/** @import { Mark, Timeline } from './types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { get } from '../api.js'
import { stepChart } from '../chart.js'
import { configLink } from '../configs/common.js'
import { short, t } from '../i18n.js'
import { Poller } from '../poller.js'
import { link } from '../route.js'
import { damageNote, fault, mark, name, place, plain } from '../ui.js'

const periods = ['1h', '24h']
const pause = 15e3 // ms
const patience = 4 // a chart may be older than the rest of its page
let period = periods[0] // the choice holds for all pages

/** Reads and draws one chart. */
export class TimelineCard {
  #reader
  #namespace
  #isStarted = false

  /**
   * @param {Query} query names a namespace or an application
   * @param {Update} update
   */
  constructor(query, update) {
    this.#namespace = query.namespace ?? '*'
    /** @type {Poller<Timeline>} */
    this.#reader = new Poller(() => get('applications/timeline', { ...query, since: period }), update, pause, patience)
  }

  now() {
    this.#reader.now()
  }

  soon() {
    this.#reader.soon()
  }

  stop() {
    this.#reader.stop()
  }

  /** Draws the chart. Its first call starts the reading, so that the rest of the page comes first. */
  render() {
    if (!this.#isStarted) this.#reader.request()
    this.#isStarted = true
    const { answer, error } = this.#reader
    /** @param {string} next */
    const choose = (next) => {
      period = next
      this.now()
    }
    return html`<figure class="chart over-time">
      <figcaption><h2>${t('timeline')}</h2>
        <ul class="legend"><li class="c0">${t('healthy')}</li><li class="c2">${t('app.state.unhealthy')}</li><li class="c3 event">${t('timeline.publish')}</li><li class="c1 event">${t('timeline.problem')}</li></ul>
        <div class="segments" role="group" aria-label=${t('history.since')}>${periods.map((p) => html`
          <button aria-pressed=${p === period} @click=${() => choose(p)}>${t(`timeline.${p}`)}</button>`)}</div></figcaption>
      ${fault(error)}${damageNote(answer?.damaged)}${answer ? chart(answer, this.#namespace) : html`<div class="plot"></div>`}</figure>`
  }
}

/**
 * @param {Timeline} timeline
 * @param {string} namespace
 */
function chart({ from, to, points, marks, marksTruncated }, namespace) {
  const last = points[points.length - 1]
  const all = [...points, { ...last, time: to }]
  const healthy = all.map((p) => p.healthy)
  const summary = t('timeline.summary', { time: short(from), least: Math.min(...healthy), most: Math.max(...healthy), n: last.healthy })
  const series = [{ label: t('healthy'), color: 'c0', values: healthy }, { label: t('app.state.unhealthy'), color: 'c2', values: all.map((p) => p.unhealthy) }]
  const events = marks.map((m) => ({ time: m.time, color: m.config ? 'c3' : 'c1', label: m.config ? `${plain(m.config.dataId)} v${m.config.version}` : plain(m.application ?? '') }))
  return html`${stepChart(summary, all.map((p) => p.time), series, events, namespace)}
    ${marks.length ? html`<details class="notes"><summary>${summary} · ${t(marksTruncated ? 'timeline.marks.latest' : 'timeline.marks', { n: marks.length })}</summary>
      <ul class="lines">${marks.toReversed().map(markLine)}
        ${marksTruncated ? html`<li><a href=${link('history')}>${t('why.all')}</a></li>` : nothing}</ul></details>` : html`<p class="muted">${summary}</p>`}`
}

/** @param {Mark} m */
function markLine({ time, config, application, severity }) {
  return html`<li><span>${config ? html`${mark('info', t('timeline.publish'))}<a href=${configLink(config, { tab: 'versions' })}>${name(config.dataId)}</a> <small>v${config.version}</small> ${place(config)}` : nothing}
    ${application ? html`${mark(severity === 'critical' ? 'bad' : 'warn', t('timeline.problem'))}${name(application)}` : nothing}</span><time>${short(time)}</time></li>`
}
