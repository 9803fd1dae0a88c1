// Links to the manual, in the language of the reader if the page is translated.

import { html } from './lit/lit-html.js'
import { language, t } from './i18n.js'
import { icon } from './icons.js'

const base = 'https://github.com/rollcall-registry/rollcall/blob/main/docs/'

/** The pages that docs/zh-CN has. */
const translated = ['install', 'getting-started', 'nacos-users', 'changing-configurations', 'troubleshooting', 'cluster', 'moving', 'backups']

/** @type {Record<string, string>} The page of the manual for entries of the menu. */
const topics = { configs: 'changing-configurations', members: 'cluster', access: 'security' }

/** @param {string} page the name of a file in docs, without its ending */
function address(page) {
  const folder = language === 'zh' && translated.includes(page) ? 'zh-CN/' : ''
  return `${base}${folder}${page}.md`
}

/**
 * Draws a link that opens a page of the manual in a new tab.
 * @param {string} page
 * @param {unknown} [label]
 */
export function manualLink(page, label = t(`manual.${page}`)) {
  return html`<a href=${address(page)} target="_blank" rel="noreferrer">${label}</a>`
}

/**
 * Draws the part of the menu that leads to the manual.
 * @param {string} section the current entry of the menu
 */
export function manualMenu(section) {
  const entries = [[topics[section] ?? 'getting-started', 'manual'], ['nacos-users', 'manual.nacos-users'], ['troubleshooting', 'manual.troubleshooting']]
  return html`<p>${t('menu.help')}</p><ul class="manual">${entries.map(([page, label]) => html`<li>${manualLink(page, html`${icon('external')}${t(label)}`)}</li>`)}</ul>`
}
