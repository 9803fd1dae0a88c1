// Groups the entries of the history into rows. A Dubbo process that stops has an entry for each interface, and gets one row.
// The page groups them and not the server, so that a row grows when the next page of entries is read.

/** @import { Entry, Group, Subject } from './types.js' */

/** The longest pause between two entries of a row, in ms. Dubbo needs seconds to register its interfaces. */
const longestPause = 30e3
const kindsOfServices = ['service created', 'service removed', 'subscribed', 'unsubscribed', 'expiry held', 'expiry released']

/**
 * @param {Entry} e
 * @returns {Subject}
 */
function subjectOf({ kind, cause, instance, config }) {
  if (instance) return cause.op?.endsWith(' address') ? 'machine' : 'process'
  if (cause.api === 'operator' || cause.api === 'rollout') return 'single' // what a person has done is never hidden in a count
  if (config?.framework && kind === 'config changed') return 'framework'
  return kindsOfServices.includes(kind) ? 'services' : 'single'
}

/**
 * Returns what is equal in entries with one cause. A process may use several calls to register, so the call counts
 * only for operators, and for causes that are no requests.
 * @param {Entry} e
 */
function causeKey({ kind, namespace, config, cause }) {
  const op = cause.kind === 'request' && cause.api !== 'operator' ? '' : cause.op
  return [kind, config?.namespace ?? namespace, cause.kind, cause.actor, op, cause.detailCode?.code]
}

/** @param {Entry} e */
function rowKey(e) {
  const { instance: i, cause } = e
  switch (subjectOf(e)) {
    case 'process':
      return [...causeKey(e), i?.ip, i?.port || i?.application] // Dubbo's consumers have no port
    case 'machine':
      return [e.namespace, cause.text, i?.ip]
    case 'single':
      return [e.kind, e.members?.[0], e.seq]
    default:
      return [...causeKey(e), cause.from]
  }
}

/**
 * Returns the rows for entries, which have the newest first.
 * @param {Entry[]} entries
 * @param {boolean} hasOlder whether the history has further entries
 * @returns {Group[]}
 */
export function groupEntries(entries, hasOlder) {
  /** @type {Group[]} */
  const groups = []
  /** @type {Map<string, { group: Group, changed: Set<string> }>} */
  const open = new Map()
  const edge = hasOlder ? entries[entries.length - 1]?.time : -Infinity
  for (const e of entries) {
    const key = JSON.stringify(rowKey(e))
    const registration = JSON.stringify([e.group, e.service, e.instance?.port, e.instance?.cluster])
    let row = open.get(key)
    // A second entry for the same registration is another event, such as the next round of a crash loop.
    if (!row || row.group.time - e.time > longestPause || e.instance && row.changed.has(registration)) {
      row = { group: { id: '', subject: subjectOf(e), entries: [], time: e.time, latest: e.time, isCut: false }, changed: new Set() }
      open.set(key, row)
      groups.push(row.group)
    }
    row.changed.add(registration)
    row.group.entries.push(e)
    row.group.time = e.time
    row.group.id = `${key} ${e.seq}` // of the oldest entry, so that it stays when new ones arrive
    row.group.isCut = e.time - edge <= longestPause
  }
  return joinPorts(groups)
}

/**
 * Returns the application of a row, or undefined if its entries name none or several.
 * @param {Group} group
 */
export function applicationOf({ entries }) {
  const names = new Set(entries.map((e) => e.instance?.application).filter(Boolean))
  return names.size === 1 ? [...names][0] : undefined
}

/** @param {Group} group */
export function hasInterfaces({ entries }) {
  return entries.some((e) => e.instance && e.instance.application !== e.service)
}

/**
 * Joins the rows of a process with several ports. As in the Go package application, a port of Spring and one of Dubbo
 * are one process if the application has exactly one of each at the address.
 * @param {Group[]} groups
 */
function joinPorts(groups) {
  const joined = new Set()
  const named = groups.filter((g) => g.subject === 'process' && applicationOf(g))
  const portOf = (/** @type {Group} */ g) => g.entries[0].instance?.port
  for (const alike of Map.groupBy(named, (g) => JSON.stringify([...causeKey(g.entries[0]), g.entries[0].instance?.ip, applicationOf(g)])).values()) {
    const providers = [...Map.groupBy(alike.filter(portOf), portOf).values()]
    if (providers.length > 2 || providers.length === 2 && providers[0].some(hasInterfaces) === providers[1].some(hasInterfaces)) continue
    let [into] = alike
    for (const g of alike.slice(1)) {
      if (into.time - g.latest > longestPause || into.entries.some((e) => e.instance?.port === portOf(g))) {
        into = g
        continue
      }
      into.entries = [...into.entries, ...g.entries].sort((a, b) => b.time - a.time)
      into.time = Math.min(into.time, g.time)
      into.isCut ||= g.isCut
      joined.add(g)
    }
  }
  return groups.filter((g) => !joined.has(g))
}
