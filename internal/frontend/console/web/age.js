// Knows whether the figures on the page are old, so that the page does not call them live.

const mostAge = 15e3 // ms, of figures that are read regularly
const longestRead = 10e3 // ms after which any answer is overdue

/** @type {Set<Figures>} */
const shown = new Set()
let failures = 0

/** Counts a read that the server has not answered, or has answered with a failure of its own. */
export function noteFailure() {
  failures++
}

/** The age of what one reader has put on the page. */
export class Figures {
  /** When the last successful read began, or 0. The clock goes on while the computer sleeps. */
  read = 0
  #reading = 0
  #hasFailed = false
  #isDropped = false
  #lifetime

  /** @param {boolean} isPolled is false if events announce each change, so that the figures do not age by themselves */
  constructor(isPolled) {
    this.#lifetime = isPolled ? mostAge : Infinity
  }

  /**
   * Runs a read, and reports whether it has succeeded.
   * @param {() => Promise<boolean | void>} job returns false after an error, or handles its errors and returns nothing
   */
  async renew(job) {
    if (!this.#isDropped) shown.add(this)
    const began = Date.now()
    const before = failures
    this.#reading = began
    this.#hasFailed = !(await job() ?? failures === before)
    this.#reading = 0
    if (this.#hasFailed) return false
    this.read = began
    return true
  }

  drop() {
    this.#isDropped = true
    shown.delete(this)
  }

  /** Whether the figures are probably wrong. */
  get isOutdated() {
    const isOverdue = this.#reading > 0 && Date.now() - this.#reading > longestRead
    return this.#hasFailed || isOverdue
  }

  get isOld() {
    return this.read > 0 && (this.isOutdated || Date.now() - this.read > this.#lifetime)
  }
}

/** Returns the age of the oldest figures on the page in ms, or undefined if all are current. */
export function oldFigures() {
  const old = [...shown].filter((figures) => figures.isOld)
  if (!old.length) return undefined
  return { age: Date.now() - Math.min(...old.map((figures) => figures.read)), isOutdated: old.some((figures) => figures.isOutdated) }
}

/** Forgets the figures of a page that the user has left. */
export function forgetFigures() {
  for (const figures of shown) figures.drop()
}
