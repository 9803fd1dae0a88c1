// Repeats requests that cost the server more with a larger registry.

import { Figures } from './age.js'

// After a job, the poller rests for a multiple of the job's duration, to spare a server with a large registry.
const usualRest = 20
// This limit is well below the age at which age.js warns, so that a rest never causes the warning.
const longestRest = 8e3 // ms
const urgentRest = 8
const errorRest = 1e3 // ms

/**
 * Runs a job regularly while the page is visible, and keeps its result.
 * @template T
 */
export class Poller {
  /** @type {T | undefined} */
  answer
  /** @type {import('./types.js').Failure | undefined} */
  error
  #figures = new Figures(true)
  #job
  #onAnswer
  #pause
  #patience
  #timer = 0
  #ended = 0
  #took = 0
  /** @type {number | undefined} The shortest rest that was asked for since the last run began. */
  #wanted
  #isRunning = false
  #isStopped = false

  /**
   * @param {() => Promise<T>} job
   * @param {() => void} onAnswer is also called after an error
   * @param {number} [pause] the shortest time between two runs that nobody has asked for, in ms
   * @param {number} [patience] multiplies all rests. Above 1, the answer does not count for the age of the page.
   */
  constructor(job, onAnswer, pause = 2e3, patience = 1) {
    this.#job = job
    this.#onAnswer = onAnswer
    this.#pause = pause
    this.#patience = patience
    if (patience > 1) this.#figures.drop()
  }

  /** Runs the job after the usual rest. */
  request() {
    this.#want(usualRest)
  }

  /** Runs the job after a short rest. */
  soon() {
    this.#want(urgentRest)
  }

  /** Runs the job at once, because a problem has opened or ended, or the user has done something. */
  now() {
    this.#want(0)
  }

  stop() {
    this.#isStopped = true
    this.#figures.drop()
    clearTimeout(this.#timer)
  }

  /** @param {number} factor */
  #want(factor) {
    this.#wanted = Math.min(this.#wanted ?? factor, factor)
    if (!this.#isRunning) this.#schedule()
  }

  #schedule() {
    clearTimeout(this.#timer)
    if (this.#isStopped) return
    const rest = this.#patience * Math.min((this.#wanted ?? usualRest) * this.#took, this.error ? errorRest : longestRest)
    const wait = this.#wanted === undefined ? Math.max(rest, this.#pause) : rest
    this.#timer = window.setTimeout(() => this.#run(), this.#ended + wait - performance.now())
  }

  async #run() {
    if (document.hidden && this.answer && this.#wanted !== 0) {
      this.#timer = window.setTimeout(() => this.#run(), 1e3)
      return
    }
    const began = performance.now()
    this.#isRunning = true
    this.#wanted = undefined
    await this.#figures.renew(() => this.#read())
    this.#isRunning = false
    this.#ended = performance.now()
    this.#took = this.#ended - began
    this.#schedule()
    if (!this.#isStopped) this.#onAnswer()
  }

  async #read() {
    try {
      this.answer = await this.#job()
      this.error = undefined
    } catch (error) {
      this.error = /** @type {Error} */ (error)
    }
    return !this.error
  }
}
