// What remains of a service after an action that takes instances out of it.

/** @import { Instance, Service, ServiceSummary } from './types.js' */
import { html } from './lit/lit-html.js'
import { get, ofService } from './api.js'
import { t } from './i18n.js'

/**
 * Returns a part of a dialog, which reads the service when it is first drawn.
 * @param {Service} s
 * @param {Instance[]} instances those that the action takes out
 */
export function remaining(s, instances) {
  const lost = instances.filter((i) => i.healthy && i.enabled && i.weight > 0 && !i.awaited).length
  /** @type {ServiceSummary | undefined} */
  let summary
  let awaited = 0
  let asked = false
  /** @param {() => void} draw */
  return (draw) => {
    if (!asked) {
      asked = true
      // If this fails, so will the action, which shows the error.
      get('instances', { ...ofService(s), limit: 1 }).then((answer) => {
        summary = answer.summary
        awaited = answer.awaited ?? 0
        draw()
      }, () => {})
    }
    if (!summary) return html`<p class="banner">…</p>`
    const n = Math.max(0, summary.instances - summary.problems - awaited - lost)
    return html`<p class="banner ${n ? '' : 'bad'}" role="status">${n ? t('remaining', { n, all: summary.instances }) : t('remaining.none')}</p>`
  }
}
