// Reads the problems of the period that the history shows.

/** @import { Incident, ProblemConfig, Query, Update } from '../types.js' */
/** @import { ProblemHistory, ProblemRow } from './types.js' */
import { get } from '../api.js'
import { Poller } from '../poller.js'

const limit = 200
const pause = 4e3 // ms between two reads, because no event announces a problem

export class ProblemFeed {
  /** @type {Query | undefined} */
  #params
  /** @type {Poller<{ params?: Query, time: number, open: Incident[], recorded?: ProblemHistory }>} */
  #poller

  /**
   * @param {Query} where the namespace or the service of the page
   * @param {Update} update
   */
  constructor(where, update) {
    this.#poller = new Poller(async () => {
      const params = this.#params
      const [present, recorded] = await Promise.all([get('problems', { ...where, limit }), params && get('history/problems', { ...params, limit })])
      return { params, time: present.time, open: present.incidents ?? [], recorded }
    }, update, pause)
  }

  /** @param {Query} [params] those of the history; none if they cannot select problems */
  select(params) {
    this.#params = params && Object.fromEntries(['namespace', 'group', 'service', 'dataId', 'ip', 'since', 'until'].map((name) => [name, params[name]]))
    this.#poller.now()
  }

  stop() {
    this.#poller.stop()
  }

  /** It is undefined until the server has answered the present query. */
  get answer() {
    const { answer } = this.#poller
    return answer?.params === this.#params ? answer?.recorded : undefined
  }

  get error() {
    return this.#poller.error
  }

  /** The time of the server, or 0. */
  get time() {
    return this.#poller.answer?.time ?? 0
  }

  /**
   * Returns a row for the beginning of each problem.
   * @param {number} edge the time back to which the other rows were read
   * @returns {ProblemRow[]}
   */
  rows(edge) {
    const recovering = new Set(this.#poller.answer?.open.filter((p) => p.recovering).map((p) => p.incident))
    return (this.answer?.problems ?? []).filter((p) => p.since >= edge).map((p) => (
      { id: `${p.incident ?? p.id} ${p.since}`, time: p.since, problem: p, isRecovering: p.state === 'open' && recovering.has(p.incident) }))
  }

  /**
   * Returns the versions that are or were suspected. Those that can still be taken back come first.
   * @returns {ProblemConfig[]}
   */
  suspects() {
    const present = (this.#poller.answer?.open ?? []).flatMap((p) => p.config && !p.recovering ? [p.config] : [])
    const past = (this.answer?.problems ?? []).flatMap((p) => p.suspects ?? [])
    return [...present, ...past.map(({ namespace, group, dataId, version }) => ({ namespace, group, dataId, version }))]
  }
}
