// Loads the editor's script, which is large and arrives late on a slow link.

import { t } from '../i18n.js'

/**
 * Returns the module of the editor. Until then, host says that it is loading, because an empty box looks like a lost content.
 * @param {HTMLElement} host the element that will show the editor or a difference
 */
export function loadEditor(host) {
  const note = Object.assign(document.createElement('p'), { className: 'muted', role: 'status', textContent: t('editor.loading') })
  host.replaceChildren(note)
  return import('./editor.js').finally(() => note.remove())
}
