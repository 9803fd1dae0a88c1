// Live updates: one stream of server-sent events for the page that is shown.

import { Figures } from './age.js'
import { address } from './api.js'
import { login, readSelf } from './session.js'

// state is live, lost (the server does not answer), polling (the user has no permission for the
// stream) or idle (the page has no live updates, or the stream has not begun).
export let state = 'idle'

const events = ['change', 'missed', 'ready']
const poll = 5000 // ms between updates without a stream
const longestWait = 5000 // ms between attempts to connect

let source
let timer
let filter
let changed = () => {}
let noticed = () => {}
let last = 0
let wait = 0

// follow opens the stream of the changes that params select, instead of the previous stream. It
// calls onChange after each change, and onState when state has changed. Without params it only
// closes the previous stream. params.path names another stream than that of the registry.
export function follow(params, onChange, onState) {
  filter = params
  changed = onChange
  noticed = onState
  last = 0
  if (!params) state = 'idle'
  open()
}

function set(next) {
  if (state === next) return
  state = next
  noticed()
}

function close() {
  source?.close()
  source = undefined
  clearTimeout(timer)
}

function open() {
  close()
  // Browsers allow six connections to a server, for all tabs. A hidden page needs none.
  if (!filter || document.hidden) return
  const { path = 'events', ...params } = filter
  const stream = source = new EventSource(address(path, { ...params, after: last }))
  for (const name of events) {
    stream.addEventListener(name, (event) => {
      last = event.lastEventId
      wait = 0
      set('live')
      changed(name === 'change' ? event : undefined)
    })
  }
  stream.onerror = () => {
    if (stream === source) retry()
  }
}

// retry opens the stream again after an error. The wait doubles with each attempt.
async function retry() {
  close()
  const followed = filter
  const answers = await readSelf().catch(() => undefined)
  if (followed !== filter) return // another page is shown, which has its own stream
  if (answers === false) { // the session has ended
    await login()
    changed()
    open()
    return
  }
  if (answers && wait > 0) {
    // The server answers but refuses the stream, because the user has no permission for it.
    set('polling')
    changed()
    timer = setTimeout(open, poll)
    return
  }
  if (!answers) set('lost')
  wait = Math.min(longestWait, wait * 2 || 250)
  timer = setTimeout(open, wait)
}

document.addEventListener('visibilitychange', open)

// Refresher runs a job after each request. The job runs once at a time. After it, the next one
// waits three times as long as it took, at least 100 ms, so that many changes do not overload the
// server. Requests in the meantime are merged. A job whose reads have failed is repeated.
export class Refresher {
  #figures = new Figures(false)
  #job
  #retry
  #timer
  #running = false
  #again = false
  #next = 0

  constructor(job) {
    this.#job = job
  }

  request() {
    if (this.#running) {
      this.#again = true
      return
    }
    this.#timer ??= setTimeout(() => this.#run(), Math.max(0, this.#next - performance.now()))
  }

  async #run() {
    this.#timer = undefined
    this.#running = true
    const began = performance.now()
    clearTimeout(this.#retry)
    const hasSucceeded = await this.#figures.renew(async () => { await this.#job() })
    if (!hasSucceeded) this.#retry = setTimeout(() => this.request(), longestWait)
    const now = performance.now()
    this.#next = now + Math.max(100, 3 * (now - began))
    this.#running = false
    if (this.#again) {
      this.#again = false
      this.request()
    }
  }

  stop() {
    clearTimeout(this.#timer)
    clearTimeout(this.#retry)
    this.#figures.drop()
    this.#job = async () => {}
  }
}
