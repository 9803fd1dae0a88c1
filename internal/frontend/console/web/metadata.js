// Masks the secrets in the metadata of instances and services.

import { nothing } from './lit/lit-html.js'
import { isRevealed, revealButton } from './configs/reveal.js'
import { mask, maskedPart } from './configs/secrets.js'
import { t } from './i18n.js'

/** @typedef {Record<string, string>} Metadata */

/** @type {(key: string, value: string) => string} */
const masked = (key, value) => maskedPart(value, { from: 0, to: value.length }, [key])

/**
 * Returns a value with masks, unless the page is revealed.
 * @param {string} key
 * @param {string} value
 */
export function shownValue(key, value) {
  return isRevealed ? value : masked(key, value)
}

/**
 * Draws the button that shows or hides secrets, if any of the metadata has one.
 * @param {(Metadata | undefined)[]} list
 * @param {() => void} [drawDialog] draws the dialog that has the button
 */
export function revealMetadata(list, drawDialog) {
  const hasSecret = list.some((metadata) => Object.entries(metadata ?? {}).some(([key, value]) => masked(key, value) !== value))
  return hasSecret ? revealButton(drawDialog) : nothing
}

/**
 * Returns edited metadata with the true values in place of the masked ones. It throws if a changed value still has a mask.
 * @param {Metadata} edited
 * @param {Metadata} original
 * @returns {Metadata}
 */
export function unmasked(edited, original) {
  return Object.fromEntries(Object.entries(edited).map(([key, value]) => {
    if (!value.includes(mask[0])) return [key, value]
    const old = Object.hasOwn(original, key) ? original[key] : ''
    const shown = masked(key, old)
    if (value === old || value === shown) return [key, old]
    if (shown !== old || value.includes(mask)) throw new Error(t('metadata.masked', { key }))
    return [key, value]
  }))
}
