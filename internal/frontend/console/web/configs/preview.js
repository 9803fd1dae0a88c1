// The preview of a copy, an import or an undo: what would happen to each configuration, with its difference.

/** @import { Config, Outcome, Outcomes } from '../types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { namespaceName } from '../about.js'
import { get } from '../api.js'
import { serverText } from '../errors.js'
import { has, t } from '../i18n.js'
import { fault, name, plain } from '../ui.js'
import { idOf, ofConfig, typeByEnding, versionLabel } from './common.js'
import { Difference } from './difference.js'
import { noteOf } from './notes.js'

const page = 200 // outcomes
const mostUnfolded = 3 // overwrites whose differences are open at first
/** @type {Record<string, string>} */
const tones = { deleted: 'bad', ended: 'warn', updated: 'warn', created: 'ok', returned: 'ok', skipped: '', unchanged: '' }

/** @typedef {{ difference: Difference, before?: string, after?: string, error?: unknown }} Unfolded */

export class Preview {
  /** @type {Map<Outcome, Unfolded>} */
  #unfolded = new Map()
  #limit = page
  #answer
  #draw
  /** @type {Map<Outcome, Config | undefined>} */
  #sources
  #isUndo
  /** @type {Set<Outcome>} */
  #fresh
  #choice

  /**
   * @param {Outcomes} answer of a dry run with differences
   * @param {() => void} draw
   * @param {object} [options]
   * @param {Config[]} [options.sources] the version from which each outcome is copied
   * @param {Outcomes} [options.outdated] an earlier preview. Outcomes that differ from it are marked, and come first.
   * @param {boolean} [options.isUndo]
   * @param {{ isLeftOut: (o: Outcome) => boolean, toggle: (o: Outcome) => void }} [options.choice] gives each row a checkbox
   */
  constructor(answer, draw, { sources = [], outdated, isUndo = false, choice } = {}) {
    const seen = new Set(outdated?.outcomes.map(signature))
    this.#fresh = new Set(outdated ? answer.outcomes.filter((o) => !seen.has(signature(o))) : [])
    this.#isUndo = isUndo
    this.#choice = choice
    this.#sources = new Map(answer.outcomes.map((o, n) => [o, sources[n]]))
    this.#answer = answer
    this.#draw = draw
    for (const outcome of this.#sorted().filter((o) => o.change === 'updated' && o.diff).slice(0, mostUnfolded)) this.#unfold(outcome)
  }

  /**
   * Returns the key of the texts and the tone of an outcome.
   * @param {Outcome} o
   */
  #kindOf(o) {
    if (o.gray && o.change === 'deleted') return 'ended'
    return this.#isUndo && o.change === 'created' ? 'returned' : o.change
  }

  #sorted() {
    const order = Object.keys(tones)
    /** @param {Outcome} o */
    const rank = (o) => order.indexOf(this.#kindOf(o)) - (this.#fresh.has(o) ? order.length : 0)
    return this.#answer.outcomes.toSorted((a, b) => rank(a) - rank(b))
  }

  render() {
    const { leftOut } = this.#answer
    const list = this.#sorted()
    const summary = [...Map.groupBy(list, (o) => this.#choice?.isLeftOut(o) ? 'spared' : this.#kindOf(o))].map(([kind, { length }]) => t(`preview.${kind}`, { n: length })).join(' · ')
    return html`<section class="preview"><p><strong>${t('preview')}</strong> <span class="muted">${summary || t('import.nothing')}</span></p>
      <ul>${list.slice(0, this.#limit).map((o) => this.#row(o))}${this.#more(list.length)}
        ${leftOut?.slice(0, this.#limit).map((entry) => html`<li><span class="badge bad">${t('import.left')}</span> ${name(entry.name)} <small>${plain(serverText(entry.reason, entry.reasonCode))}</small></li>`)}
      ${this.#more(leftOut?.length ?? 0)}</ul></section>`
  }

  /**
   * Reports whether the rows that are not left out are exactly those of another dry run.
   * @param {Outcomes} answer
   */
  shows(answer) {
    return this.#answer.outcomes.filter((o) => !this.#choice?.isLeftOut(o)).map(signature).sort().join() === answer.outcomes.map(signature).sort().join()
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
  #row(o) {
    const choice = this.#choice
    if (!choice) return html`<li>${this.#entry(o)}</li>`
    return html`<li class="choice"><input type="checkbox" aria-label=${t('pick', { what: plain(`${o.dataId} ${o.group}`) })} .checked=${!choice.isLeftOut(o)}
      @input=${() => choice.toggle(o)}><div>${this.#entry(o)}</div></li>`
  }

  /** @param {Outcome} o */
  #entry(o) {
    const kind = this.#kindOf(o)
    const title = html`<span class="badge ${tones[kind]}">${t(`change.${kind}`)}</span> ${name(o.dataId)} <small>${name(o.group)}</small>
      ${o.gray ? html`<span class="badge warn">${t('gray')}</span>` : nothing} ${this.#fresh.has(o) ? html`<span class="badge accent fresh">${t('preview.fresh')}</span>` : nothing}
      ${this.#origin(o)} ${details(o)} ${o.notices?.map((n) => html`<small class="fault">${serverText(n.text, n.textCode)}</small>`)}`
    if (!o.diff || kind === 'ended') return title
    const { difference, before, after, error } = this.#unfolded.get(o) ?? {}
    const current = { label: o.change === 'created' ? t(o.gray ? 'gray.normal' : 'none') : `${namespaceName(o.namespace)} · v${o.before}`, content: before }
    const planned = { label: t('preview.after'), content: after }
    return html`<details ?open=${!!difference} @toggle=${() => this.#unfold(o)}><summary>${title}</summary>
      ${after === undefined ? fault(error) : difference?.render(current, planned, typeByEnding(o.dataId), this.#draw)}</details>`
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
 * Identifies what an outcome does. A new version also gets another number if a gray release has changed.
 * @param {Outcome} o
 */
const signature = (o) => JSON.stringify([idOf(o), o.gray, o.change, o.before, o.version])

/**
 * Draws what the difference of an outcome does not show: the attributes that change, and whose versions it undoes.
 * @param {Outcome} o
 */
function details({ change, gray, attributes = [], attributesBefore: before, attributesAfter: after, undoes = [] }) {
  /** @param {string} field */
  const attribute = (field) => {
    const label = has(field) ? t(field) : field
    return before?.[field] || after?.[field] ? `${label}: ${plain(before?.[field] || t('none'))} → ${plain(after?.[field] || t('none'))}` : label
  }
  return [
    ...gray === 'percent' && change === 'deleted' ? [t('preview.stops')] : [],
    ...attributes.map(attribute),
    ...undoes.map((v) => [t('preview.undoes', { version: versionLabel(v) }), plain(noteOf(v.message ?? '', v.messageCode))].filter(Boolean).join(' · ')),
  ].map((text) => html`<small class="origin">${name(text)}</small>`)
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
