// Names from clients as text that cannot be mistaken for another name.

// Invisible characters and those that change the direction of text. With them, a name could look
// like another one.
// eslint-disable-next-line no-control-regex
const unseen = /[\u0000-\u001f\u007f-\u009f\u00ad\u200b-\u200f\u2028-\u202f\u2060-\u206f\ufeff]/g

/**
 * Replaces invisible characters by their code point, such as ‹200b›.
 * @param {unknown} text
 */
export function plain(text) {
  return String(text).replace(unseen, (c) => `‹${c.charCodeAt(0).toString(16).padStart(4, '0')}›`)
}
