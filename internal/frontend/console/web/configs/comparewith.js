// The dialog that compares a configuration with any other.

/** @import { Config, FieldEvent } from '../types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { namespaceName } from '../about.js'
import { get } from '../api.js'
import { t } from '../i18n.js'
import { placeOf } from '../namespace.js'
import { may } from '../rights.js'
import { link } from '../route.js'
import { ask, fault, plain, search } from '../ui.js'
import { namespaceOptions } from '../widgets.js'
import { idOf, ofConfig } from './common.js'
import { Difference } from './difference.js'
import { compareKeys } from './onlykeys.js'

const mostOffered = 1000 // configurations

/** @param {Config} c */
const fullName = (c) => `${plain(c.dataId)} · ${namespaceName(c.namespace)} / ${plain(c.group)}`

/** @param {Config} c */
const sideOf = (c) => ({ label: `${fullName(c)} · v${c.version}`, content: c.content, attributes: { type: c.type } })

/**
 * Returns the length of the common beginning of two data IDs. It ranks orders-prod.yaml high for orders-dev.yaml.
 * @param {Config} a
 * @param {Config} b
 */
function likeness(a, b) {
  let n = 0
  while (n < a.dataId.length && a.dataId[n] === b.dataId[n]) n++
  return n
}

/** @param {Config} own with its content */
export function compareWith(own) {
  let filter = { namespace: '*', search: '' }
  /** @type {Config[] | undefined} */
  let offered
  let unlisted = 0
  let chosen = ''
  /** @type {{ other: Config, keys: () => unknown, difference: Difference } | undefined} */
  let compared
  /** @type {unknown} */
  let error
  let draw = () => {}
  /** @param {unknown} e */
  const fail = (e) => {
    error = e
    draw()
  }
  /** @param {string} id of an offered configuration, or empty */
  const choose = async (id) => {
    chosen = id
    compared?.difference.stop()
    compared = undefined
    error = undefined
    draw()
    const key = offered?.find((c) => idOf(c) === id)
    if (!key) return
    const other = await get('config', ofConfig(key))
    const keys = await compareKeys([own, other], fullName, [own, other])
    if (id === chosen) compared ??= { other, keys, difference: new Difference(own.dataId, other.dataId) }
    draw()
  }
  /** @param {Partial<typeof filter>} changes */
  const offer = async (changes) => {
    filter = { ...filter, ...changes }
    const asked = filter
    /** @type {{ configs: Config[], total: number }} */
    const { configs, total } = await get('configs', { ...asked, limit: mostOffered })
    if (asked !== filter) return
    offered = configs.filter((c) => idOf(c) !== idOf(own)).sort((a, b) => likeness(own, b) - likeness(own, a))
    unlisted = total - configs.length
    if (offered.some((c) => idOf(c) === chosen)) draw()
    else await choose('')
  }
  const fields = () => html`<div class="fields">
    <label>${t('namespace')}<select name="namespace" @change=${(/** @type {FieldEvent} */ event) => offer({ namespace: event.target.value }).catch(fail)}>
      <option value="*">${namespaceName('*')}</option>${namespaceOptions('*', (id) => may('r', 'config', id))}</select></label>
    <label>${t('editor.Find')}${search(filter.search, t('configs.search'), (/** @type {string} */ text) => offer({ search: text }).catch(fail))}</label>
    <label class="double">${t('compare.with')}<select name="other" @change=${(/** @type {FieldEvent} */ event) => choose(event.target.value).catch(fail)}>
      <option value="" .selected=${!chosen}>${t(offered?.length === 0 ? 'configs.none' : 'compare.choose')}</option>
      ${offered?.map((c) => html`<option value=${idOf(c)} .selected=${idOf(c) === chosen}>${fullName(c)}</option>`)}
      ${unlisted ? html`<option disabled>${t('and.more.search', { n: unlisted })}</option>` : nothing}</select></label></div>`
  ask({
    title: t('compare.one', { name: plain(own.dataId) }), place: placeOf(own), wide: true,
    closed: () => choose(''),
    /** Enter in the search field chooses the first result. */
    async run() {
      if (offered?.length) await choose(idOf(offered[0]))
      return false
    },
    /** @param {() => void} drawDialog */
    body(drawDialog) {
      draw = drawDialog
      return html`${fields()}${fault(error)}${compared?.keys() ?? nothing}${compared?.difference.render(sideOf(own), sideOf(compared.other), own.type, draw) ?? nothing}
        <p><a href=${link('compare', [], { from: own.namespace })}>${t('compare.title')}</a></p>`
    },
  })
  offer({}).catch(fail)
}
