// Finds out whether the server has stored a publish, although no answer has said so.

/** @import { Attributes, Config, ConfigKey, Failure, GrayRule } from '../types.js' */
import { get } from '../api.js'
import { splitAddresses } from './audience.js'
import { normalOf } from './common.js'

/**
 * Reports whether a change may have been made in spite of its error. It may conflict with itself, because
 * browsers repeat a request whose connection has broken.
 * @param {Failure} error
 */
export const isInDoubt = ({ status }) => !status || status === 409 || status >= 500

/**
 * Returns the live version that a publish has made, or undefined if there is none.
 * @param {ConfigKey} key
 * @param {Config | undefined} config the present state, without contents
 * @param {{ after: number, content: string, attributes: Partial<Attributes>, gray?: string, rule?: GrayRule }} sent after is the version that it replaces
 */
export async function resultOf(key, config, { after, content, attributes, gray, rule = {} }) {
  const live = gray ? config?.releases?.find((r) => r.gray?.name === gray) : normalOf(config)
  if (!live || live.version <= after) return undefined
  /** @type {Config} */
  const stored = await get('config', { ...key, version: live.version })
  const inOrder = (/** @type {unknown} */ value) => [...new Set(splitAddresses(String(value)))].sort().join()
  const isSame = stored.content === content &&
    Object.entries(attributes).every(([field, value]) => value === undefined || value === (stored[/** @type {keyof Attributes} */ (field)] ?? '')) &&
    Object.entries(rule).every(([kind, value]) => inOrder(value) === inOrder(live.gray?.[/** @type {keyof GrayRule} */ (kind)]))
  return isSame ? { version: live.version, gray } : undefined
}
