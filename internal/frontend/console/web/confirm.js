// The dialog that shows what a change would do, and makes the change only while that holds.

import { html } from './lit/lit-html.js'
import { Refusal } from './api.js'
import { t } from './i18n.js'
import { ask, fault } from './ui.js'

/**
 * Reads a preview, and sends its plan with the confirmation. If the server finds that plan outdated, the dialog stays open,
 * and shows a new preview.
 * @template {{ plan?: string, objections?: import('./objections.js').Objection[] }} T
 * @param {object} spec is like that of ask, apart from the last three fields
 * @param {string} spec.title
 * @param {unknown} [spec.place]
 * @param {string} spec.action
 * @param {boolean} [spec.danger]
 * @param {boolean} [spec.wide]
 * @param {(form: FormData, accept: string[]) => string} [spec.command]
 * @param {() => void} [spec.closed]
 * @param {(previewed: T) => boolean} [spec.ready]
 * @param {() => Promise<T>} spec.preview
 * @param {(previewed: T, draw: () => void, review: () => void) => unknown} spec.body calls review if a field changes what is previewed
 * @param {(form: FormData, ifPlan: string | undefined, previewed: T, accept: string[]) => unknown} spec.run
 */
export function askToConfirm({ preview, body, run, ready, ...spec }) {
  /** @type {T | undefined} */
  let previewed
  /** @type {unknown} */
  let error
  let redraw = () => {}
  const review = async () => {
    try {
      previewed = await preview()
    } catch (e) {
      previewed = undefined
      error = e
    }
    redraw()
  }
  ask({
    ...spec, review,
    objections: () => previewed?.objections ?? [],
    ready: () => !!previewed && ready?.(previewed) !== false,
    /** @param {() => void} draw */
    body(draw) {
      redraw = draw
      return previewed ? body(previewed, draw, review) : error ? fault(error) : html`<p class="muted">${t('preview')}…</p>`
    },
    run: (/** @type {FormData} */ form, /** @type {string[]} */ accept) => previewed && run(form, previewed.plan, previewed, accept),
  })
  review()
}

/**
 * Makes a change at once, and opens a dialog only if the server objects.
 * @param {object} spec is like that of ask
 * @param {string} spec.title
 * @param {unknown} [spec.place]
 * @param {string} spec.action
 * @param {(accept: string[]) => string} [spec.command]
 * @param {(accept: string[]) => unknown} spec.run
 */
export async function askIfObjected({ command, run, ...spec }) {
  try {
    await run([])
  } catch (e) {
    if (!(e instanceof Refusal) || !e.objections.length) throw e
    ask({
      ...spec,
      danger: true,
      objections: () => e.objections,
      command: (/** @type {FormData} */ _, /** @type {string[]} */ accept) => command?.(accept),
      run: (/** @type {FormData} */ _, /** @type {string[]} */ accept) => run(accept),
    })
  }
}
