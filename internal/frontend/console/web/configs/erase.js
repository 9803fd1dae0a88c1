// The dialog that erases the content of an old version.

/** @import { ConfigKey, Version } from '../types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { send } from '../api.js'
import { rollcall } from '../commands.js'
import { t } from '../i18n.js'
import { placeOf } from '../namespace.js'
import { ask, name, plain, say } from '../ui.js'
import { textOf } from '../widgets.js'
import { configLink, messageField, versionLabel } from './common.js'

/** @typedef {{ duplicates?: (ConfigKey & { version: number, live?: boolean })[], totalDuplicates?: number, sites?: string[] }} Erasure */

/**
 * Draws the versions that keep what an erasure or a sealing hides.
 * @param {Erasure} preview
 * @param {string} title
 * @param {(n: number) => string} more counts those that the server has not listed
 */
export function duplicateList({ duplicates, totalDuplicates = 0 }, title, more) {
  if (!duplicates) return nothing
  const unlisted = totalDuplicates - duplicates.length
  return html`<section class="preview"><p>${title}</p><ul>${duplicates.map((d) => html`
    <li><a href=${configLink(d, { tab: 'versions', version: String(d.version) })} target="_blank">${name(d.dataId)} v${d.version}</a>
      <small>${placeOf(d)}</small> ${d.live ? html`<span class="badge warn">${t('versions.live')}</span>` : nothing}</li>`)}
    ${unlisted ? html`<li>${more(unlisted)}</li>` : nothing}</ul></section>`
}

/**
 * @param {ConfigKey} key
 * @param {Version} v
 * @param {() => void} done
 */
export async function erase(key, v, done) {
  const request = { ...key, versions: v.version }
  /** @type {Erasure} */
  const preview = await send('POST', 'config/erase', { ...request, dryRun: true })
  ask({
    title: t('erase.title', { name: plain(key.dataId), version: v.version }), place: placeOf(key), action: t('erase'), danger: true,
    body: () => html`<p><strong>${versionLabel(v)}</strong><br>${t('erase.why')}</p>
      <p class="banner warn">${t('erase.copies')}</p>
      ${preview.sites ? html`<p class="banner warn">${t('erase.sites', { sites: plain(preview.sites.join(', ')) })}</p>` : nothing}
      ${duplicateList(preview, t('erase.duplicates'), (n) => t('and.more.erase', { n }))}
      ${messageField()}
      <label class="check"><input type="checkbox" required>${t('erase.confirm')}</label>`,
    command: () => rollcall(['config', 'erase', `${key.group}/${key.dataId}`, String(v.version)], { namespace: key.namespace }),
    /** @param {FormData} form */
    async run(form) {
      await send('POST', 'config/erase', { ...request, message: textOf(form, 'message') })
      say(t('erase.done', { version: v.version }))
      done()
    },
  })
}
