// The keys that only one of two YAML or properties configurations has, with check boxes to copy them to the other.

/** @import { Config } from '../types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { get } from '../api.js'
import { t } from '../i18n.js'
import { plain } from '../ui.js'
import { ofConfig } from './common.js'
import { copyKeys } from './copykeys.js'

const mostShown = 200 // keys of one list; also the most that one request can copy

/** @typedef {{ name: string, id: string, strictId?: string }} Key */
/** @typedef {{ config: Config, label: string, keys: Key[], otherFormat?: boolean, unreadable?: string }} Keys */

/**
 * Reads the keys of the version that is shown. It does not fail, because the texts can be compared without them.
 * @param {Config} config
 * @param {string} label
 * @returns {Promise<Keys>}
 */
async function readKeys(config, label) {
  const answer = await get('config/keys', { ...ofConfig(config), version: config.version }).catch((/** @type {Error} */ e) => ({ keys: [], unreadable: e.message }))
  return { ...answer, config, label }
}

/**
 * Gives each key at most one partner, and prefers the closest spelling, as `rollcall config diff --keys` does.
 * @param {Key[]} left
 * @param {Key[]} right
 * @returns {{ paired: Set<Key>, otherParent: Key[][], otherSpelling: Key[][] }}
 */
function pairKeys(left, right) {
  /** @type {Set<Key>} */
  const paired = new Set()
  /** @param {(key: Key) => string} form */
  const pairBy = (form) => {
    const free = new Map(left.filter((key) => !paired.has(key)).reverse().map((key) => [form(key), key]))
    return right.flatMap((key) => {
      const partner = free.get(form(key))
      if (!partner || paired.has(key) || paired.has(partner)) return []
      paired.add(key).add(partner)
      return [[partner, key]]
    })
  }
  pairBy((key) => key.name.replaceAll('.[', '['))
  return { paired, otherParent: pairBy((key) => key.strictId ?? key.name), otherSpelling: pairBy((key) => key.id) }
}

/**
 * Draws a list with a title.
 * @template T
 * @param {{ title: string, items: T[], item: (item: T) => unknown, tone?: string, below?: unknown }} spec
 */
function titledList({ title, items, item, tone = '', below = nothing }) {
  if (!items.length) return nothing
  return html`<div class="banner ${tone}"><strong>${title}</strong>
    <ul tabindex="0" aria-label=${title}>${items.slice(0, mostShown).map((one) => html`<li>${item(one)}</li>`)}
      ${items.length > mostShown ? html`<li>${t('and.more', { n: items.length - mostShown })}</li>` : nothing}</ul>${below}</div>`
}

/** @param {Key} key */
const code = (key) => html`<code>${plain(key.name)}</code>`

/**
 * Returns a function that draws the keys that the target lacks. There is no "select all", because that would carry the
 * addresses and passwords of one environment into another.
 * @param {Keys} source
 * @param {Keys} target
 * @param {Key[]} items
 * @param {boolean} mayCopy
 */
function missingKeys(source, target, items, mayCopy) {
  const title = t('compare.keys.only', { side: source.label, n: items.length })
  if (!mayCopy) return () => titledList({ title, items, item: code })
  /** @type {Set<Key>} */
  const picked = new Set()
  /** @param {Key} key */
  const item = (key) => html`<label class="check"><input type="checkbox" .checked=${picked.has(key)} @input=${() => picked.delete(key) || picked.add(key)}>${code(key)}</label>`
  const copyPicked = () => copyKeys(source.config, target.config, items.filter((key) => picked.has(key)).map((key) => key.name))
  return () => titledList({
    title, items, item,
    below: html`<p class="copy-keys"><button type="button" ?disabled=${!picked.size} @click=${copyPicked}>${t('compare.keys.copy')}</button>
      <small>${t('compare.keys.copy.to', { side: target.label })}</small></p>`,
  })
}

/**
 * Compares the keys of two configurations, and returns a function that draws the result above their difference.
 * @param {Config[]} configs the left and the right side
 * @param {(c: Config) => string} labelOf
 * @param {Config[]} targets the sides to which keys can be copied, if the user may write them
 * @returns {Promise<() => unknown>}
 */
export async function compareKeys(configs, labelOf, targets) {
  const [left, right] = await Promise.all(configs.map((c) => readKeys(c, labelOf(c))))
  if (left.otherFormat || right.otherFormat) return () => nothing
  const failed = [left, right].find((side) => side.unreadable)
  if (failed) return () => html`<p class="only-keys muted" title=${failed.unreadable}>${t('compare.keys.unknown', { side: failed.label })}</p>`
  const { paired, otherParent, otherSpelling } = pairKeys(left.keys, right.keys)
  const missing = [[left, right], [right, left]].map(([source, target]) => {
    const mayCopy = targets.includes(target.config) && !!target.config.writable && !target.config.gray
    return missingKeys(source, target, source.keys.filter((key) => !paired.has(key)), mayCopy)
  })
  /** @param {Key[]} pair */
  const item = ([a, b]) => html`${code(a)} ↔ ${code(b)}`
  return () => {
    const lists = [
      ...missing.map((draw) => draw()),
      titledList({ title: t('compare.keys.spelling', { n: otherSpelling.length }), items: otherSpelling, item, tone: 'warn' }),
      titledList({ title: t('compare.keys.parent', { n: otherParent.length }), items: otherParent, item }),
    ]
    return lists.every((list) => list === nothing) ? html`<p class="only-keys muted">${t('compare.keys.same')}</p>` : html`<div class="only-keys">${lists}</div>`
  }
}
