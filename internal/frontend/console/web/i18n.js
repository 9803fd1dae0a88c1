// Texts, numbers and times in the language of the reader.

import enApplications from './texts/applications.en.js'
import zhApplications from './texts/applications.zh.js'
import en from './texts/en.js'
import zh from './texts/zh.js'

const catalogs = { en: { ...en, ...enApplications }, zh: { ...zh, ...zhApplications } }
const stored = 'rollcall-language'

export const languages = { en: 'English', zh: '中文' }
export let language = initial()
document.documentElement.lang = language

function initial() {
  const wanted = [keep(stored), ...navigator.languages]
  for (const tag of wanted) {
    const code = (tag ?? '').slice(0, 2).toLowerCase()
    if (catalogs[code]) return code
  }
  return 'en'
}

export function setLanguage(code) {
  language = code
  document.documentElement.lang = code
  keep(stored, code)
}

// keep reads a setting of this browser, or writes it if it has a value.
export function keep(name, value) {
  try {
    if (value !== undefined) localStorage.setItem(name, value)
    return localStorage.getItem(name)
  } catch {
    return value
  }
}

// t returns a text in the chosen language, filled with values.
export function t(key, values = {}) {
  return fill(catalogs[language][key] ?? key, values)
}

// fill replaces {name} in a text by that value, and {name:one|many} by "one" if the value is 1, else
// by "many".
export function fill(text, values) {
  return text.replace(/\{(\w+)(?::([^|}]*)\|([^}]*))?\}/g, (_, name, one, many) => {
    const value = values[name]
    if (one !== undefined) return value === 1 ? one : many
    return typeof value === 'number' ? number(value) : value ?? ''
  })
}

export function has(key) {
  return key in catalogs[language]
}

export function number(n, digits = 0) {
  return n.toLocaleString(language, { maximumFractionDigits: digits })
}

const day = 24 * 3600e3

// when formats a time, without the date if it is today.
export function when(ms) {
  const today = new Date(ms).toDateString() === new Date().toDateString()
  return new Date(ms).toLocaleString(language, today ? { timeStyle: 'medium' } : { dateStyle: 'medium', timeStyle: 'medium' })
}

// short formats a time for narrow columns: without the date if it is today, else without the year
// and the seconds.
export function short(ms) {
  const today = new Date(ms).toDateString() === new Date().toDateString()
  return new Date(ms).toLocaleString(language, today ? { timeStyle: 'medium' } : { month: 'short', day: 'numeric', hour: 'numeric', minute: '2-digit' })
}

// exact formats a time in UTC with milliseconds, as the commands do.
export function exact(ms) {
  return ms > 0 ? new Date(ms).toISOString() : ''
}

// lasting formats a duration in its largest unit.
export function lasting(ms, digits = 1) {
  if (ms >= 3600e3 && ms < 3 * 3600e3 && ms % 3600e3 >= 60e3) return `${quantity(ms / 3600e3, 'hour', 0)} ${quantity(ms % 3600e3 / 60e3, 'minute', 0)}`
  for (const [unit, length] of [['day', day], ['hour', 3600e3], ['minute', 60e3], ['second', 1e3]]) {
    if (ms >= length) return quantity(ms / length, unit, ms < 10e3 && unit === 'second' ? digits : 0)
  }
  return quantity(ms, 'millisecond', ms < 10 ? 1 : 0)
}

/**
 * Formats a duration. Below an hour, it keeps the seconds.
 * @param {number} ms
 */
export function duration(ms) {
  const rest = ms > 60e3 && ms < 3600e3 ? ms % 60e3 : 0
  return lasting(Math.max(ms, 1e3), 0) + (rest >= 1e3 ? ` ${lasting(rest, 0)}` : '')
}

// ago formats the time since something happened, in whole seconds at most.
export function ago(ms) {
  return ms < 1e3 ? t('ago.now') : t('ago', { time: lasting(ms, 0) })
}

function quantity(n, unit, digits) {
  const scale = 10 ** digits
  return (Math.floor(n * scale) / scale).toLocaleString(language, { style: 'unit', unit, unitDisplay: 'short' })
}
