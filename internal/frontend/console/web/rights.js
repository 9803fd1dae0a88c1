// What the user may do. The console uses it only to hide actions: the server decides.

/** @import { ConfigKey, Grant, Service } from './types.js' */
import { self } from './session.js'

/** @typedef {'naming' | 'config' | 'secret'} Kind */

/**
 * Splits the resource of a permission, by the rules of the Go package auth.
 * @param {string} resource
 * @returns {{ namespace: string, group: string, name: string, kind?: string }} kind is missing for both
 */
export function parseResource(resource) {
  const [namespace, rest = '*'] = resource.split(/:(.*)/s)
  const [, group = '*', kind, name = '*'] = /^(.+?):(naming)\/(.+)$/s.exec(rest) ?? /^(.+?):(config)\/(.+)$/s.exec(rest) ??
    /^(.+?):(secret)\/(.+)$/s.exec(rest) ?? /^(.+):\*$/s.exec(rest) ?? /^(.+?):(drain)\/(.+)$/s.exec(rest) ?? []
  return { namespace: namespace || 'public', group, name, kind }
}

/**
 * Reports whether text matches a pattern in which * stands for any characters.
 * @param {string} pattern
 * @param {string} text
 */
export function matches(pattern, text) {
  const [first, ...parts] = pattern.split('*')
  const last = parts.pop()
  if (last === undefined) return pattern === text
  if (!text.startsWith(first)) return false
  let at = first.length
  for (const part of parts) {
    at = text.indexOf(part, at)
    if (at < 0) return false
    at += part.length
  }
  return text.slice(at).endsWith(last)
}

/**
 * Reports whether the user may read or write something. A part that is missing, and the namespace *,
 * ask whether there is any such thing.
 * @param {'r' | 'w'} action
 * @param {Kind} kind
 * @param {string} [namespace]
 * @param {string} [group]
 * @param {string} [name]
 * @returns {boolean}
 */
export function may(action, kind, namespace = '*', group, name) {
  return self.admin || /** @type {Grant[]} */ (self.grants ?? []).some((grant) => {
    const p = parseResource(grant.resource)
    const hasKind = p.kind ? p.kind === kind : kind !== 'secret' // no wildcard includes secret/
    return grant.action.includes(action) && hasKind && (namespace === '*' || matches(p.namespace, namespace)) &&
      (group === undefined || matches(p.group, group)) && (name === undefined || matches(p.name, name))
  })
}

/**
 * Returns the patterns of the groups and data IDs that the user may write in a namespace.
 * @param {string} namespace
 */
export function writableConfigs(namespace) {
  return /** @type {Grant[]} */ (self.grants ?? []).filter((grant) => grant.action.includes('w'))
    .map((grant) => parseResource(grant.resource))
    .filter((p) => (p.kind ?? 'config') === 'config' && matches(p.namespace, namespace))
}

/**
 * Returns the group that is offered for a new configuration: one in which the user may write.
 * @param {string} namespace
 */
export function defaultGroup(namespace) {
  if (may('w', 'config', namespace, 'DEFAULT_GROUP')) return 'DEFAULT_GROUP'
  const groups = writableConfigs(namespace).map((p) => p.group)
  return groups.find((group) => !group.includes('*')) ?? groups[0]?.replaceAll('*', '') ?? 'DEFAULT_GROUP'
}

/**
 * Reports whether the user may open the values that were sealed for a configuration.
 * @param {ConfigKey} key
 */
export function mayOpen({ namespace, group, dataId }) {
  return may('r', 'secret', namespace, group, dataId)
}

/** @param {Service} s */
export function mayChange(s) {
  return may('w', 'naming', s.namespace, s.group, s.service)
}

/** Reports whether the user may read all services, as the list of members requires. */
export function mayReadAll() {
  return may('r', 'naming', '**', '*', '*') // only the pattern * matches these names
}
