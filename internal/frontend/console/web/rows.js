// Long tables, of which only the visible rows are loaded and drawn.

import { html, noChange } from './lit/lit-html.js'
import { directive, Directive } from './lit/directive.js'
import { repeat } from './lit/directives/repeat.js'
import { Refresher } from './live.js'

const page = 100 // rows
const spare = 12 // rows drawn above and below the visible ones

// height sets the height of an element. The Content-Security-Policy forbids style attributes.
const height = directive(class extends Directive {
  update(part, [pixels]) {
    part.element.style.height = `${pixels}px`
    return noChange
  }

  render() {
    return noChange
  }
})

// Rows loads and draws the rows of one table.
export class Rows {
  total
  error
  answer
  #items = new Map() // the loaded rows by their index
  #refresher = new Refresher(() => this.#read())
  #generation = 0
  #first = 0
  #last = 0

  // load(offset, limit) returns { items, total }, and may return more for the page, which is in
  // answer then. key(item) returns a unique key. changed(then) draws the page and calls then.
  constructor(id, load, key, changed) {
    Object.assign(this, { id, load, key, changed })
    this.onScroll = () => this.#scrolled()
    addEventListener('scroll', this.onScroll, { passive: true })
    addEventListener('resize', this.onScroll, { passive: true })
  }

  stop() {
    removeEventListener('scroll', this.onScroll)
    removeEventListener('resize', this.onScroll)
    this.#refresher.stop()
  }

  // refresh reads the visible rows again.
  refresh() {
    this.#refresher.request()
  }

  // restart reads the rows after a change of the search or the order. The old rows stay until the
  // new ones have arrived.
  restart() {
    this.#generation++
    this.refresh()
  }

  get items() {
    return [...this.#items.values()]
  }

  async #read() {
    const generation = this.#generation
    this.#measure()
    const from = Math.floor(Math.max(0, this.#first) / page) * page
    const limit = Math.ceil((this.#last + 1 - from) / page) * page
    try {
      const answer = await this.load(from, limit)
      if (generation !== this.#generation) {
        this.refresh()
        return
      }
      this.error = undefined
      this.answer = answer
      const moved = this.#replace(answer, from)
      this.changed(() => {
        if (moved) scrollBy({ top: moved * this.#rowHeight(), behavior: 'instant' })
        this.#scrolled()
      })
    } catch (error) {
      this.error = error
      this.changed()
    }
  }

  // replace stores the rows of an answer. It returns by how many rows the topmost visible row has
  // moved, so that the page can be scrolled by as much.
  #replace({ items, total }, from) {
    const top = this.#topRow()
    const anchor = top > 0 ? this.#items.get(top) : undefined
    this.#items = new Map(items.map((item, i) => [from + i, item]))
    this.total = total
    if (!anchor) return 0
    const at = items.findIndex((item) => this.key(item) === this.key(anchor))
    return at < 0 ? 0 : from + at - top
  }

  get #table() {
    return document.getElementById(this.id)
  }

  #rowHeight() {
    return this.#table ? parseFloat(getComputedStyle(this.#table).getPropertyValue('--row')) : 40
  }

  // topRow returns the row at the top of the window, 0 if the beginning is visible.
  #topRow() {
    const body = this.#table?.tBodies[0]
    return body ? Math.max(0, Math.floor(-body.getBoundingClientRect().top / this.#rowHeight())) : 0
  }

  #measure() {
    this.#first = this.#topRow() - spare
    this.#last = this.#topRow() + Math.ceil(innerHeight / this.#rowHeight()) + spare
  }

  #scrolled() {
    const before = this.#first
    this.#measure()
    if (this.total === undefined) return
    if (before !== this.#first) this.changed()
    for (let i = Math.max(0, this.#first); i <= Math.min(this.#last, this.total - 1); i++) {
      if (!this.#items.has(i)) {
        this.refresh()
        return
      }
    }
  }

  // body draws the visible rows; row(item, index) draws one. Rows that are not loaded yet are
  // empty. The empty rows have no colspan: narrow windows hide columns, and a colspan that counts
  // the hidden columns would make the others narrower.
  body(row) {
    const total = this.total ?? 0
    const first = Math.min(Math.max(0, this.#first), Math.max(0, total - 1))
    const last = Math.min(total, this.#last + 1)
    const shown = []
    for (let i = first; i < last; i++) shown.push({ i, item: this.#items.get(i) })
    const gap = (count) => html`<tr class="gap" aria-hidden="true"><td ${height(count * this.#rowHeight())}></td></tr>`
    return html`<tbody>
      ${first > 0 ? gap(first) : ''}
      ${repeat(shown, ({ i, item }) => item ? this.key(item) : i, ({ i, item }) => item
        ? row(item, i)
        : html`<tr class="loading" aria-hidden="true"><td></td><td></td></tr>`)}
      ${last < total ? gap(total - last) : ''}
    </tbody>`
  }
}
