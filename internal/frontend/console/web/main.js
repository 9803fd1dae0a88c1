// The start of the console, and the frame around its pages: the menu and the state of the
// connection.

import { html, nothing, render } from './lit/lit-html.js'
import { about, chooseNamespace, hasMCPServers, namespace, namespaceName, watchAbout } from './about.js'
import { forgetFigures, oldFigures } from './age.js'
import { onForbidden, wasUnavailable } from './api.js'
import { concealSecrets } from './configs/reveal.js'
import { finderShortcut } from './finder.js'
import { banners, problemCount, tools } from './frame.js'
import { moveToHTTPS } from './https.js'
import { lasting, t } from './i18n.js'
import * as live from './live.js'
import { watchLogout } from './logout.js'
import { manualMenu } from './manual.js'
import { setPageNamespace } from './namespace.js'
import { may, mayReadAll } from './rights.js'
import { link, rewrite, route } from './route.js'
import * as session from './session.js'
import { icon } from './icons.js'
import { cancelDialogs, fault, plain } from './ui.js'
import { forgetUnanswered } from './unanswered.js'
import applications from './applications/list.js'
import map from './applications/map.js'
import application from './applications/page.js'
import compare from './configs/compare.js'
import configs from './configs/list.js'
import config from './configs/page.js'
import history from './history/page.js'
import access from './pages/access.js'
import calls from './pages/calls.js'
import clients from './pages/clients.js'
import { mcp, mcpserver } from './pages/mcp.js'
import members from './pages/members.js'
import namespaces from './pages/namespaces.js'
import overview from './pages/overview.js'
import past from './pages/past.js'
import service from './pages/service.js'
import services from './pages/services.js'
import switches from './pages/switches.js'
import why from './pages/why.js'

const pages = { overview, applications, application, map, services, service, instance: why, why, history, past, clients, calls, configs, config, compare, mcp, mcpserver, members, namespaces, switches, access }
// The entry of the menu for each page that has none of its own.
const parents = { application: 'applications', calls: 'map', service: 'services', instance: 'services', past: 'history', config: 'configs', compare: 'configs', mcpserver: 'mcp' }
// The entries of the menu whose pages show one namespace, and what the user must be allowed to read there.
const scoped = { overview: 'naming', applications: 'naming', services: 'naming', why: 'naming', history: 'naming', clients: 'naming', map: 'naming', configs: 'config', mcp: 'config' }
const logo = new URL('icon.svg', import.meta.url)
const root = document.getElementById('app')
const placeholder = [...root.childNodes] // shown until the scripts have started

let page // the page that is shown
let shown = '' // its name and parts, as in the URL
const positions = new Map() // how far each URL was scrolled when the user left it
let returnTo = 0 // where to scroll when the page has become long enough
let menuOpen = false
let showsAge = false
let due = false
let afterwards = []

// update draws the page in the next animation frame, and then calls then.
function update(then) {
  if (then) afterwards.push(then)
  if (due) return
  due = true
  requestAnimationFrame(() => {
    due = false
    if (page) draw()
    if (returnTo && document.body.scrollHeight > returnTo) {
      scrollTo(0, returnTo)
      returnTo = 0
    }
    const list = afterwards
    afterwards = []
    for (const f of list) f()
  })
}

// allowed reports whether the user may open an entry of the menu in a namespace.
function allowed(name, id) {
  if (name === 'members') return mayReadAll()
  return scoped[name] ? may('r', scoped[name], id) : session.self.admin
}

// forbidden is shown instead of a page in which the user may read nothing.
function forbidden(to) {
  const section = parents[to.page] ?? to.page
  const title = () => t(section)
  const hint = () => scoped[section] && !allowed(section, namespace) && may('w', scoped[section], namespace) ? t('forbidden.write') : ''
  const render = () => html`<h1 tabindex="-1">${title()}</h1><p class="empty">${t('forbidden', { namespace: namespaceName(namespace) })} ${hint()}</p>`
  return { title, isForbidden: true, refresh() {}, render }
}

// followRights lets an open tab learn of new permissions.
async function followRights() {
  const rights = () => JSON.stringify([session.self.user, session.self.admin, session.self.grants])
  const before = rights()
  if (!page || !session.self.auth || !await session.readRights() || rights() === before) return
  if (page?.isForbidden) {
    shown = ''
    navigate()
  } else if (page) {
    live.follow(page.follow, () => page.refresh(), update)
  }
  page?.refresh()
  update()
}

function switchNamespace(id) {
  const section = parents[page.name] ?? page.name
  const { parts, query } = route()
  if (!scoped[section]) location.hash = link(may('r', 'naming', id) ? 'services' : 'configs', [], { namespace: id })
  else if (parts.length || page.name === 'map') location.hash = link(section, [], { namespace: id })
  else location.hash = link(page.name, [], { ...Object.fromEntries(query), namespace: id })
}

// leaveNamespace chooses all namespaces. A page that is not about the chosen one stays, because it may hold an edit.
function leaveNamespace() {
  if (page && scoped[page.name] && !route().parts.length) switchNamespace('*')
  else chooseNamespace('*')
}

function navigate(event) {
  const to = route()
  if (!Object.hasOwn(pages, to.page) || to.page === 'overview' && !allowed('overview')) to.page = allowed('overview') ? 'overview' : 'configs'
  const section = parents[to.page] ?? to.page
  const returned = window.history.state !== null
  window.history.replaceState(true, '')
  if (event) positions.set(event.oldURL, scrollY)
  if (positions.size > 100) positions.delete(positions.keys().next().value)
  // The namespace is in the URL, so that a link shows others the same.
  if (to.query.get('namespace')) chooseNamespace(to.query.get('namespace'))
  else if (to.parts.length > 2 && namespace !== '*') chooseNamespace(to.parts[0])
  else if (to.page === 'overview' && !allowed('overview', namespace)) chooseNamespace('*') // the start page must show something
  if (scoped[section] && !to.parts.length) rewrite({ namespace })
  to.query.delete('namespace')
  const name = [namespace, to.page, ...to.parts].join('/')
  menuOpen = false
  cancelDialogs()
  if (name === shown && page.turn) {
    page.turn(to)
    update()
    return
  }
  page?.stop?.()
  shown = name
  setPageNamespace(to.parts.length > 2 && to.page !== 'calls' ? to.parts[0] : scoped[section] ? namespace : '*')
  forgetUnanswered()
  forgetFigures()
  concealSecrets(update)
  returnTo = returned && positions.get(location.href) || 0
  const creates = to.page === 'config' && to.parts.length < 3
  page = allowed(section, namespace) && (!creates || may('w', 'config')) ? pages[to.page](to, update) : forbidden(to)
  page.name = to.page
  live.follow(page.follow, () => page.refresh(), update)
  page.refresh()
  scrollTo(0, 0)
  update(() => document.querySelector('h1')?.focus({ preventScroll: true }))
}

function entries(title, names) {
  const current = parents[page.name] ?? page.name
  const offered = names.filter((name) => allowed(name) && (name !== 'access' || session.self.auth) && (name !== 'mcp' || hasMCPServers()))
  return offered.length ? html`${title ? html`<p>${title}</p>` : nothing}<ul>${offered.map((name) => html`
    <li><a href=${link(name)} aria-current=${name === current ? 'page' : nothing}>${icon(name)}${t(name)}${name === 'overview' ? problemCount() : nothing}</a></li>`)}</ul>` : nothing
}

// pageState says whether the page is live, or how old its figures are.
function pageState(old) {
  if (old && live.state !== 'lost') return html`<p class="state old">${ageText(old)}</p>`
  return html`<p class="state ${live.state}" role="status">${live.state === 'idle' ? nothing : t(`live.${live.state}`)}</p>`
}

const ageText = (old) => t('live.old', { time: lasting(Math.max(old.age, 1000), 0) })

function draw() {
  const old = oldFigures()
  const outdated = old?.isOutdated || live.state === 'lost' ? 'outdated' : ''
  showsAge = !!old
  const cluster = plain(about.name ?? '')
  document.title = `${cluster ? `${cluster} · ` : ''}${page.title()} – Rollcall`
  render(html`
    <a class="skip" href="#content" @click=${(event) => { event.preventDefault(); document.querySelector('h1').focus() }}>${t('skip')}</a>
    <header class=${outdated}>
      <button class="menu quiet" aria-label=${t('menu')} aria-expanded=${menuOpen} aria-controls="menu" @click=${() => { menuOpen = !menuOpen; update() }}>${icon('menu')}</button>
      <a class="brand" href=${link('overview')} aria-label=${`${cluster} Rollcall`.trim()}><img src=${logo} alt="" width="24" height="24">
        ${cluster ? html`<bdi title=${cluster}>${cluster}</bdi>` : html`<span>Rollcall</span>`}</a>
      ${tools(switchNamespace, update)}
    </header>
    <nav id="menu" class=${menuOpen ? 'open' : ''} aria-label=${t('menu')}>
      ${entries('', ['overview', 'applications', 'services', 'configs', 'mcp'])}
      ${entries(t('menu.observe'), ['map', 'clients', 'history', 'why'])}
      ${entries(t('menu.manage'), ['namespaces', 'access', 'members', 'switches'])}
      ${manualMenu(parents[page.name] ?? page.name)}
      ${pageState(old)}
    </nav>
    <main id="content" class=${outdated}>
      ${old ? html`<p class="age">${ageText(old)}</p>` : nothing}
      ${banners()}
      ${page.render()}
    </main>`, root)
}

/** Ends the page for good, at a logout. */
function stop() {
  removeEventListener('hashchange', navigate)
  removeEventListener('keydown', finderShortcut)
  cancelDialogs()
  live.follow(undefined, () => {}, () => {})
  page?.stop?.()
  page = undefined
}

async function start() {
  try {
    if (await moveToHTTPS()) return
    while (!await session.readSelf()) await session.login()
  } catch (error) {
    render(fault(error), root)
    setTimeout(start, 1000)
    return
  }
  await watchAbout((isDeleted) => {
    if (isDeleted) leaveNamespace()
    if (wasUnavailable()) page?.refresh()
    followRights()
    update()
  })
  // lit-html needs its own nodes in root, which are there after an error.
  for (const node of placeholder) node.remove()
  addEventListener('hashchange', navigate)
  // The browser may keep the page as it is, and show it again when the user comes back from another site.
  addEventListener('pagehide', () => {
    cancelDialogs()
    concealSecrets(update)
    if (page) draw()
  })
  addEventListener('keydown', finderShortcut)
  window.history.scrollRestoration = 'manual'
  navigate()
  watchLogout(stop)
  setInterval(() => {
    if (showsAge || oldFigures()) update()
  }, 500)
}

onForbidden(session.sessionRenewer)
start()
