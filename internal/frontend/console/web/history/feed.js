// Reads the entries of the history that one query selects, page by page.

/** @import { Query, Update } from '../types.js' */
/** @import { Notice } from '../notices.js' */
/** @import { Entry, Group } from './types.js' */
import { get } from '../api.js'
import { Refresher } from '../live.js'
import { groupEntries } from './groups.js'

const page = 2000 // entries, which is about 100 processes of Dubbo
const preview = 300 // entries that are shown first, because merging a whole page of all members takes longer
const mostRequests = 10 // for one page. The server's answer is short if few of the entries that it has read match.
const kindsOfServers = 'history started,history stopped,history lost'

export class Feed {
  /** @type {Group[] | undefined} It is undefined until the server has answered. */
  groups
  /** @type {{ begins?: number, inapplicable?: string[], notices?: Notice[] }} What the first answer says about its limits. */
  limits = {}
  isDamaged = false
  /** Whether older pages were read. A live update would drop them, so it waits for the user. */
  isPaused = false
  /** @type {unknown} */
  error
  /** @type {string | undefined} The cursor of the older entries, if there are any. */
  next
  /** @type {Entry[]} */
  #entries = []
  /** @type {Entry[]} */
  #ofServers = []
  /** @type {Query} */
  #params = {}
  #withServers = false
  #wantsOlder = false
  #refresher

  /** @param {Update} update */
  constructor(update) {
    this.#refresher = new Refresher(async () => {
      try {
        if (!this.isPaused || this.#wantsOlder) await this.#read()
        this.error = undefined
      } catch (error) {
        this.error = error
      }
      update()
    })
  }

  /**
   * Begins anew with another query.
   * @param {Query} params
   * @param {boolean} withServers adds the starts and stops of servers, which belong to no namespace
   */
  select(params, withServers) {
    this.#params = params
    this.#withServers = withServers
    this.groups = this.next = undefined
    this.limits = {}
    this.isPaused = this.isDamaged = this.#wantsOlder = false
    this.refresh()
  }

  refresh() {
    this.#refresher.request()
  }

  older() {
    this.isPaused = this.#wantsOlder = true
    this.refresh()
  }

  stop() {
    this.#refresher.stop()
  }

  /** The time back to which all entries were read. */
  get edge() {
    return this.next ? this.#entries.at(-1)?.time ?? Infinity : -Infinity
  }

  async #read() {
    const params = this.#params
    const cursor = this.#wantsOlder ? this.next : undefined
    const size = this.groups ? page : preview
    const [found, ofServers] = await Promise.all([
      readPage({ ...params, applications: 'true' }, size, cursor),
      this.#withServers && !cursor ? readPage({ since: params.since, until: params.until, kind: kindsOfServers }, page) : undefined,
    ])
    if (params !== this.#params) return // select has asked for another read
    if (cursor) {
      this.#wantsOlder = false
      this.#entries.push(...found.entries)
    } else {
      this.#entries = found.entries
      this.#ofServers = ofServers?.entries ?? []
      this.limits = found.answers[0]
    }
    this.next = found.next
    this.isDamaged ||= found.answers.some((answer) => answer.damaged)
    this.groups = [...groupEntries(this.#entries, !!this.next), ...groupEntries(this.#ofServers.filter((e) => e.time >= this.edge), false)]
    if (size === preview && this.next) this.refresh()
  }
}

/**
 * @param {Query} params
 * @param {number} size
 * @param {string} [next] where to begin
 */
async function readPage(params, size, next) {
  /** @type {Entry[]} */
  const entries = []
  const answers = []
  do {
    const answer = await get('history', { ...params, cursor: next, limit: size - entries.length })
    answers.push(answer)
    entries.push(...answer.events)
    next = answer.next && String(answer.position ?? answer.next) // in a cluster, position covers all members
  } while (next && entries.length < size / 10 && answers.length < mostRequests)
  return { entries, answers, next }
}
