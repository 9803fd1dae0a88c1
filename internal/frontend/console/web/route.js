// The URL of every view: #/page/part/part?name=value.

export function route() {
  const [path, query = ''] = location.hash.replace(/^#\/?/, '').split(/\?(.*)/s)
  const parts = path.split('/').map(decode)
  return fromNacos(parts[0] || 'overview', parts.slice(1), new URLSearchParams(query))
}

function decode(text) {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

// fromNacos converts the URLs of the console of Nacos, which users may have as bookmarks.
function fromNacos(page, parts, query) {
  switch (page) {
    case 'serviceManagement':
      return { page: 'services', parts: [], query: new URLSearchParams() }
    case 'serviceDetail':
      return { page: 'service', parts: [query.get('namespace') || 'public', query.get('groupName') ?? 'DEFAULT_GROUP', query.get('name') ?? ''], query: new URLSearchParams() }
    case 'configurationManagement':
      return { page: 'configs', parts: [], query: new URLSearchParams({ namespace: query.get('namespace') || 'public' }) }
    case 'configdetail':
    case 'configeditor':
      return { page: 'config', parts: [query.get('namespace') || 'public', query.get('group') ?? 'DEFAULT_GROUP', query.get('dataId') ?? ''], query: new URLSearchParams() }
    case 'clusterManagement':
      return { page: 'members', parts, query }
    case 'namespace':
      return { page: 'namespaces', parts, query }
    default:
      return { page, parts, query }
  }
}

// link returns the URL of a view. Values that are undefined, empty or false are left out.
export function link(page, parts = [], query = {}) {
  const values = Object.entries(query).filter(([, value]) => value !== undefined && value !== '' && value !== false)
  const text = new URLSearchParams(values).toString()
  return '#/' + [page, ...parts].map(encodeURIComponent).join('/') + (text && '?' + text)
}

export function serviceLink(s, query) {
  return link('service', [s.namespace, s.group, s.service], query)
}

export function instanceLink(s, i) {
  return link('instance', [s.namespace, s.group, s.service], { ip: i.ip, port: i.port, cluster: i.cluster })
}

// rewrite changes the query of the URL without a new entry in the browser's history.
export function rewrite(changes) {
  const { page, parts, query } = route()
  history.replaceState(history.state, '', link(page, parts, { ...Object.fromEntries(query), ...changes }))
}

/**
 * Changes the query of the URL with a new entry in the browser's history, so that Back undoes it. The page is not told.
 * @param {Record<string, string | undefined>} changes
 */
export function advance(changes) {
  history.pushState(history.state, '')
  rewrite(changes)
}
