// The preview of a copy, an import or an undo: what would happen to each configuration, with its difference.

/** @import { Config, Outcome, Outcomes } from '../types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { namespaceName } from '../about.js'
import { get } from '../api.js'
import { serverText } from '../errors.js'
import { t } from '../i18n.js'
import { fault, name, plain } from '../ui.js'
import { ofConfig, typeByEnding, versionLabel } from './common.js'
import { Difference } from './difference.js'

const page = 200 // outcomes
const mostUnfolded = 3 // overwrites whose differences are open at first
/** @type {Record<string, string>} */
const tones = { deleted: 'bad', updated: 'warn', created: 'ok', skipped: '', unchanged: '' }

/** @typedef {{ difference: Difference, before?: string, after?: string, error?: unknown }} Unfolded */

export class Preview {
  /** @type {Map<Outcome, Unfolded>} */
  #unfolded = new Map()
  #limit = page
  #answer
  #draw
  /** @type {Map<Outcome, Config | undefined>} */
  #sources

  /**
   * @param {Outcomes} answer of a dry run with differences
   * @param {() => void} draw
   * @param {Config[]} [sources] the version from which each outcome is copied
   */
  constructor(answer, draw, sources = []) {
    this.#sources = new Map(answer.outcomes.map((o, n) => [o, sources[n]]))
    this.#answer = answer
    this.#draw = draw
    for (const outcome of answer.outcomes.filter((o) => o.change === 'updated' && o.diff).slice(0, mostUnfolded)) this.#unfold(outcome)
  }

  render() {
    const { outcomes, counts, leftOut } = this.#answer
    const order = Object.keys(tones)
    const list = outcomes.toSorted((a, b) => order.indexOf(a.change) - order.indexOf(b.change))
    const summary = Object.entries(counts).map(([change, n]) => t(`preview.${change}`, { n })).join(' · ')
    return html`<section class="preview"><p><strong>${t('preview')}</strong> <span class="muted">${summary || t('import.nothing')}</span></p>
      <ul>${list.slice(0, this.#limit).map((o) => this.#entry(o))}${this.#more(list.length)}
        ${leftOut?.slice(0, this.#limit).map((entry) => html`<li><span class="badge bad">${t('import.left')}</span> ${name(entry.name)} <small>${plain(serverText(entry.reason, entry.reasonCode))}</small></li>`)}
      ${this.#more(leftOut?.length ?? 0)}</ul></section>`
  }

  stop() {
    for (const { difference } of this.#unfolded.values()) difference.stop()
    this.#unfolded.clear()
  }

  /**
   * Draws the button for the next page of a list.
   * @param {number} total
   */
  #more(total) {
    if (total <= this.#limit) return nothing
    const showMore = () => {
      this.#limit += page
      this.#draw()
    }
    return html`<li><button type="button" @click=${showMore}>${t('and.more', { n: total - this.#limit })}</button></li>`
  }

  /**
   * Names the version and the author of a source. With masked secrets, two versions can look the same.
   * @param {Outcome} o
   */
  #origin(o) {
    const source = this.#sources.get(o)
    if (!source) return nothing
    const place = [namespaceName(source.namespace), source.group !== o.group && source.group, source.dataId !== o.dataId && source.dataId].filter(Boolean).join(' / ')
    return html`<small class="origin">${t('preview.from', { origin: `${plain(place)} · ${versionLabel(source)}` })}</small>`
  }

  /** @param {Outcome} o */
  #entry(o) {
    const title = html`<span class="badge ${tones[o.change]}">${t(`change.${o.change}`)}</span> ${name(o.dataId)} <small>${name(o.group)}</small> ${o.gray ? html`<span class="badge warn">${t('gray')}</span>` : nothing} ${this.#origin(o)} ${o.warning ? html`<small class="fault">${serverText(o.warning, o.warningCode)}</small>` : nothing}`
    if (!o.diff || o.gray && o.change === 'deleted') return html`<li>${title}</li>`
    const { difference, before, after, error } = this.#unfolded.get(o) ?? {}
    const current = { label: o.change === 'created' ? t(o.gray ? 'gray.normal' : 'none') : `${namespaceName(o.namespace)} · v${o.before}`, content: before }
    const planned = { label: t('preview.after'), content: after }
    return html`<li><details ?open=${!!difference} @toggle=${() => this.#unfold(o)}><summary>${title}</summary>
      ${after === undefined ? fault(error) : difference?.render(current, planned, typeByEnding(o.dataId), this.#draw)}</details></li>`
  }

  /**
   * Reads both contents of an outcome. The server's patch alone cannot be masked, because it may lack the key of a secret.
   * @param {Outcome} o
   */
  async #unfold(o) {
    if (this.#unfolded.has(o)) return
    /** @type {Unfolded} */
    const entry = { difference: new Difference(o.dataId) }
    this.#unfolded.set(o, entry)
    try {
      const content = await contentBefore(o)
      entry.before = content
      entry.after = patched(content, o.diff ?? '')
    } catch (error) {
      entry.error = error
    }
    if (this.#unfolded.has(o)) this.#draw()
  }
}

/**
 * Returns the text from which the server has made the difference of an outcome. For a new gray release, that is the normal version.
 * @param {Outcome} o
 * @returns {Promise<string>}
 */
async function contentBefore(o) {
  if (o.change !== 'created') return (await get('config', { ...ofConfig(o), version: o.before })).content ?? ''
  const isFromNothing = !o.gray || /^@@ -0,0 /m.test(o.diff ?? '')
  return isFromNothing ? '' : (await get('config', ofConfig(o))).content ?? ''
}

/**
 * Returns the content that an outcome with a difference would store.
 * @param {Outcome} o
 */
export async function contentAfter(o) {
  return patched(await contentBefore(o), o.diff ?? '')
}

/**
 * Applies a unified diff to the text that it was made from.
 * @param {string} text
 * @param {string} diff
 */
export function patched(text, diff) {
  const lines = text.split(/(?<=\n)/)
  const patch = diff.split(/(?<=\n)/).slice(2)
  let result = ''
  let used = 0 // lines of the text
  for (const [n, line] of patch.entries()) {
    const hunk = /^@@ -(\d+)(,0)?/.exec(line)
    if (hunk) {
      const start = Number(hunk[1]) - (hunk[2] ? 0 : 1)
      result += lines.slice(used, start).join('')
      used = start
    }
    const lacksLineEnd = patch[n + 1]?.startsWith('\\')
    if (' +'.includes(line[0])) result += line.slice(1, lacksLineEnd ? -1 : undefined)
    if (' -'.includes(line[0])) used++
  }
  return result + lines.slice(used).join('')
}
