// Finds the secrets in the specification of an MCP server or its tools. Credentials have any name there, so their place decides.

/** @import { Range } from './secrets.js' */

// Matches a string, a number or a bracket of JSON. The second group is set for the name of a member.
const token = /"([^"\\\n]*(?:\\.[^"\\\n]*){0,100000})"?(\s*:)?|-?\d[\d.eE+-]*|[{}[\]]/g
const collection = /^(?:env|headers|environment_?variables)$/i
const valueOfInput = /^(?:value|default(?:_?value)?)$/i
const address = /^(?:exportPath|path|endpointData|url)$/

/** @param {string} dataId */
export const isSpecification = (dataId) => /-mcp-(?:server|tools)\.json$/.test(dataId)

/**
 * Yields the values of environment variables and headers, and the queries of addresses.
 * @param {string} text JSON, which may have syntax errors
 * @returns {Generator<Range>}
 */
export function* secretsOfSpecification(text) {
  // The open objects and lists. A list of inputs has objects such as {"name": "KEY", "value": "text"}.
  /** @type {{ name: string, within?: 'values' | 'inputs' | 'schema' }[]} */
  const open = [{ name: '' }]
  for (const { 0: whole, 1: string, 2: colon, index } of text.matchAll(token)) {
    const parent = open[open.length - 1]
    if (colon) {
      parent.name = string
    } else if (whole === '{' || whole === '[') {
      const begins = whole === '{' ? 'values' : 'inputs'
      const within = parent.within ?? (collection.test(parent.name) ? begins : undefined)
      open.push({ name: '', within: /^(?:in|out)putSchema$/.test(parent.name) ? 'schema' : within })
    } else if (whole === '}' || whole === ']') {
      if (open.length > 1) open.pop()
    } else {
      const value = string ?? whole
      const from = string === undefined ? index : index + 1
      const isSecret = parent.within === 'values' || parent.within === 'inputs' && (!parent.name || valueOfInput.test(parent.name))
      const query = address.test(parent.name) ? value.search(/(?<=[?#])./) : -1
      if (value && (isSecret || query >= 0)) yield { from: isSecret ? from : from + query, to: from + value.length }
    }
  }
}
