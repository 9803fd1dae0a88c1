// The dialog that publishes an earlier version again.

/** @import { Config, ConfigKey } from '../types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { get, send } from '../api.js'
import { askToConfirm } from '../confirm.js'
import { serverText } from '../errors.js'
import { t } from '../i18n.js'
import { placeOf } from '../namespace.js'
import { plain, say } from '../ui.js'
import { textOf } from '../widgets.js'
import { messageField, normalOf, versionLabel } from './common.js'
import { Difference } from './difference.js'
import { Watch } from './watch.js'

/**
 * Draws the attributes that differ from those of the earlier version. A rollback restores only the content and its format.
 * @param {Config} normal
 * @param {Config} earlier
 */
function keptAttributes(normal, earlier) {
  const fields = /** @type {const} */ (['app', 'description', 'tags'])
  return fields.filter((field) => (normal[field] ?? '') !== (earlier[field] ?? '')).map((field) => {
    const [now, then] = [normal, earlier].map((v) => plain(v[field] ?? ''))
    return html`<p class="muted kept">${t('rollback.keeps', { field: t(field), now, then, version: String(earlier.version) })}</p>`
  })
}

/**
 * @param {ConfigKey} key
 * @param {number} version the version that comes back
 * @param {number | undefined} known the newest version that the user has seen
 * @param {() => void} [done]
 */
export function askToRollBack(key, version, known, done) {
  const difference = new Difference(key.dataId)
  const watch = new Watch(key, known)
  askToConfirm({
    title: t('rollback.title', { name: plain(key.dataId), version }), place: placeOf(key), action: t('rollback'), wide: true,
    closed() {
      difference.stop()
      watch.stop()
    },
    async preview() {
      const { config } = await watch.read()
      const current = normalOf(config)
      /** @type {[Config | undefined, Config]} */
      const [normal, earlier] = await Promise.all([current && get('config', { ...key, version: current.version }), get('config', { ...key, version })])
      return { plan: config?.plan, normal, earlier }
    },
    body({ normal, earlier }, draw) {
      watch.follow(draw)
      const before = { label: normal ? versionLabel(normal) : t('none'), content: normal?.content, attributes: normal }
      const after = { label: versionLabel(earlier), content: earlier.content, attributes: { ...normal ?? earlier, type: earlier.type } }
      return html`${watch.meanwhile()}${difference.render(before, after, earlier.type, draw)}
        ${earlier.warning ? html`<p class="banner bad">${t('rollback.warning', { version, warning: plain(serverText(earlier.warning, earlier.warningCode)) })}</p>` : nothing}
        <p class="muted">${t('rollback.why')}</p>${normal ? keptAttributes(normal, earlier) : nothing}${watch.reach()}${watch.disturbance()}${messageField()}`
    },
    async run(form, ifPlan, _, accept) {
      const outcome = await send('POST', 'config/rollback', { ...key, version, ifPlan, accept, message: textOf(form, 'message') })
      say(outcome.change === 'unchanged' ? t('difference.none') : t('publish.done', { version: outcome.version }))
      done?.()
    },
  })
}
