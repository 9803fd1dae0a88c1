// The control that chooses a period: a quick range, or two times in the reader's time zone. The URL has times as
// milliseconds since 1970, so a link means the same period in every zone.

/** @import { Period } from './types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { language, t } from '../i18n.js'
import { icon } from '../icons.js'
import { plain } from '../ui.js'

const quickRanges = ['5m', '15m', '1h', '6h', '24h', '168h', '']
/** @type {Record<string, number>} */
const units = { ms: 1, s: 1e3, m: 60e3, h: 3600e3, d: 86400e3 }

/**
 * Returns the time that an end of a period stands for, as the server reads it. It is NaN for an open or invalid end.
 * @param {string | undefined} text
 * @param {number} now
 */
export function timeOf(text = '', now) {
  if (/^\d+$/.test(text)) return new Date(Number(text)).getTime()
  if (/^\d{4}-/.test(text)) return Date.parse(/[T ][\d:]+$/.test(text) ? `${text}Z` : text)
  const parts = [...text.matchAll(/([\d.]+)(ms|[smhd])/g)]
  return parts.length ? new Date(parts.reduce((time, [, n, unit]) => time - Number(n) * units[unit], now)).getTime() : NaN
}

/**
 * Formats a time for an input of the type datetime-local. It returns "" if ms is not a valid time.
 * @param {number | string | undefined} ms
 */
export function localTime(ms) {
  const at = new Date(Number(ms))
  if (!ms || !(at.getFullYear() >= 1970 && at.getFullYear() < 10000)) return ''
  return new Date(at.getTime() - at.getTimezoneOffset() * units.m).toISOString().slice(0, 19)
}

/**
 * Returns the reader's offset at a time, such as UTC+8.
 * @param {number} time
 */
function offsetAt(time) {
  const parts = new Intl.DateTimeFormat('en', { timeZoneName: 'shortOffset' }).formatToParts(time)
  return parts.find((part) => part.type === 'timeZoneName')?.value.replace(/GMT(\+0$)?/, 'UTC')
}

/** @param {Period} period */
function describe({ since = '', until = '' }) {
  if (!until && quickRanges.includes(since)) return t(`period.${since || 'all'}`)
  const [from, to] = [since, until].map((text) => timeOf(text, Date.now()))
  const format = new Intl.DateTimeFormat(language, { month: 'short', day: 'numeric', hour: 'numeric', minute: '2-digit', second: '2-digit' })
  if (from <= to) return format.formatRange(from, to)
  return `${from ? format.format(from) : plain(since) || t('history.always')} – ${to ? format.format(to) : plain(until) || t('past.now')}`
}

/**
 * Returns a period moved by half its length, so that what was at its edge stays in view. A period that reaches the present ends "now".
 * @param {Period} period
 * @param {number} direction -1 or 1
 * @returns {Period | undefined} undefined if it cannot move there
 */
function moved({ since, until }, direction) {
  const now = Date.now()
  const from = timeOf(since, now)
  const to = timeOf(until, now) || now
  const step = direction * Math.max((to - from) / 2, units.s)
  if (!(from <= to && from + step > 0) || direction > 0 && !until) return undefined
  const text = (/** @type {number} */ time) => String(Math.round(time / units.s) * units.s)
  return direction > 0 && to + step >= now ? { since: text(now - (to - from)), until: '' } : { since: text(from + step), until: text(to + step) }
}

/** @param {string} name */
const field = (name) => /** @type {HTMLInputElement} */ (document.querySelector(`#period [name=${name}]`))

/**
 * @param {Period} period
 * @param {(next: Period) => void} choose
 */
export function periodControl(period, choose) {
  const offset = offsetAt(timeOf(period.since, Date.now()) || Date.now())
  /** @param {Period} next */
  const pick = (next) => {
    document.getElementById('period')?.hidePopover()
    choose(next)
  }
  const check = () => field('until').setCustomValidity(new Date(field('since').value) > new Date(field('until').value) ? t('period.reversed') : '')
  // The fields are filled only when the panel opens, so that a live update does not overwrite what the user types.
  /** @param {ToggleEvent & { target: HTMLElement }} event */
  const prepare = ({ newState, target: panel }) => {
    if (newState !== 'open') return
    const button = /** @type {Element} */ (panel.previousElementSibling).getBoundingClientRect()
    panel.style.top = `${button.bottom + scrollY + 6}px`
    panel.style.setProperty('--left', `${button.left}px`)
    field('since').value = localTime(timeOf(period.since || (period.until ? '' : '1h'), Date.now()))
    field('until').value = localTime(timeOf(period.until, Date.now()) || Date.now() + 1e3)
    check()
  }
  /** @param {Event} event */
  const apply = (event) => {
    event.preventDefault()
    const [since, until] = [field('since'), field('until')].map(({ value }) => value && String(new Date(value).getTime()))
    pick({ since, until })
  }
  const untilNow = () => pick({ since: field('since').value && String(new Date(field('since').value).getTime()), until: '' })
  /** @type {(direction: number, label: string) => unknown} */
  const stepButton = (direction, label) => html`<button class="step-period" title=${label} aria-label=${label} ?disabled=${!moved(period, direction)}
    @click=${() => choose(moved(period, direction) ?? period)}>${icon(direction < 0 ? 'left' : 'right')}</button>`
  return html`<div class="period-steps">${stepButton(-1, t('period.earlier'))}
      <button class="period" popovertarget="period" title=${t('period')}>${icon('clock')}<span>${describe(period)}</span><small>${offset}</small>${icon('down')}</button>
      ${stepButton(1, t('period.later'))}</div>
    <div id="period" class="popup" popover role="group" aria-label=${t('period')} @beforetoggle=${prepare}>
      <div class="ranges">${quickRanges.map((since) => html`<button aria-current=${since === (period.since ?? '') && !period.until ? 'true' : nothing}
        @click=${() => pick({ since, until: '' })}>${t(`period.${since || 'all'}`)}</button>`)}</div>
      <form @submit=${apply} @input=${check}>
        ${['since', 'until'].map((name) => html`<label>${t(`period.${name}`)}<input name=${name} type="datetime-local" step="1" min="1970-01-02T00:00" max="9999-01-01T00:00"></label>`)}
        <button class="primary">${t('period.apply')}</button>
        <button type="button" @click=${untilNow}>${t('period.now')}</button>
        <p class="muted">${t('period.zone', { zone: new Intl.DateTimeFormat().resolvedOptions().timeZone, offset })}</p>
      </form>
    </div>`
}
