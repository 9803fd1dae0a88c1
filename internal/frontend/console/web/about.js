// What the frame knows about the server, and the namespace that the user has chosen.

/** @import { About } from './types.js' */
import { get } from './api.js'
import { keep, t } from './i18n.js'
import { plain } from './plain.js'

const pause = 5e3 // ms between updates
const stored = 'rollcall-namespace'

/** @type {About} */
export let about = { server: '', members: 1, namespaces: [] }

/** Whether the last request for about has failed. */
export let unreachable = false

/** The ID of the chosen namespace, or * for all. */
export let namespace = '*'

/** @type {Map<string, string>} */
let names = new Map()
/** @type {(isDeleted: boolean) => void} */
let changed = () => {}

/** Reads about again. */
export async function readAbout() {
  let isDeleted = false
  try {
    const before = about
    about = await get('about')
    // A namespace that is not listed exists only through its instances, and stays chosen while they are gone.
    isDeleted = before.namespaces.some((n) => n.id === namespace && n.listed) && !about.namespaces.some((n) => n.id === namespace)
    const isShared = (/** @type {string} */ text) => about.namespaces.filter((n) => n.name === text).length > 1
    names = new Map(about.namespaces.map((n) => [n.id, isShared(n.name) ? `${n.name} (ID ${n.id})` : n.name]))
    unreachable = false
  } catch {
    unreachable = true
  }
  changed(isDeleted)
}

/**
 * Reads about now, and regularly while the page is visible.
 * @param {(isDeleted: boolean) => void} onChange is told whether the chosen namespace has just been deleted
 */
export async function watchAbout(onChange) {
  await readAbout()
  const last = keep(stored)
  if (names.has(last)) namespace = last
  changed = onChange
  const again = async () => {
    if (!document.hidden) await readAbout()
    setTimeout(again, unreachable ? 1e3 : pause)
  }
  setTimeout(again, pause)
}

/** @param {string} id */
export function chooseNamespace(id) {
  namespace = id
  keep(stored, id)
}

/**
 * Returns the name of a namespace, or its ID if it has none. Equal names get their IDs added.
 * @param {string} id
 * @returns {string}
 */
export function namespaceName(id) {
  return id === '*' ? t('namespace.all') : plain(names.get(id) ?? id)
}

/** Reports whether the chosen namespace has MCP servers that the user may list. */
export function hasMCPServers() {
  return Object.keys(about.mcpServers ?? {}).some((id) => namespace === '*' || id === namespace)
}

/** Counts the open problems of the chosen namespace and of the servers. elsewhere counts the others. */
export function problemCounts() {
  const counts = { problems: about.problems ?? 0, critical: about.critical ?? 0, silenced: about.silenced ?? 0, elsewhere: 0 }
  for (const other of about.problemsByNamespace ?? []) {
    if (namespace === '*' || other.namespace === '' || other.namespace === namespace) continue
    counts.problems -= other.problems
    counts.critical -= other.critical
    counts.silenced -= other.silenced
    counts.elsewhere += other.problems
  }
  return counts
}
