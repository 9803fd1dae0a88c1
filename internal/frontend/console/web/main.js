// The start of the console, and the frame around its pages: the menu and the state of the
// connection.

import { html, nothing, render } from './lit/lit-html.js'
import { keep, language, languages, setLanguage, t } from './i18n.js'
import * as live from './live.js'
import { link, route } from './route.js'
import * as session from './session.js'
import { get } from './api.js'
import { icon } from './icons.js'
import { fault } from './ui.js'
import access from './pages/access.js'
import calls from './pages/calls.js'
import clients from './pages/clients.js'
import history from './pages/history.js'
import members from './pages/members.js'
import namespaces from './pages/namespaces.js'
import overview from './pages/overview.js'
import past from './pages/past.js'
import service from './pages/service.js'
import services from './pages/services.js'
import switches from './pages/switches.js'
import why from './pages/why.js'

const pages = { overview, services, service, why, history, past, clients, calls, members, namespaces, switches, access }
const logo = new URL('icon.svg', import.meta.url)
const root = document.getElementById('app')
const placeholder = [...root.childNodes] // shown until the scripts have started

let page // the page that is shown
let shown = '' // its name and parts, as in the URL
let clustered = false
let menuOpen = false
let due = false
let afterwards = []

// update draws the page in the next animation frame, and then calls then.
function update(then) {
  if (then) afterwards.push(then)
  if (due) return
  due = true
  requestAnimationFrame(() => {
    due = false
    draw()
    const list = afterwards
    afterwards = []
    for (const f of list) f()
  })
}

function navigate() {
  const to = route()
  if (!pages[to.page] || session.self.admin === false && to.page === 'overview') to.page = session.self.admin === false ? 'services' : 'overview'
  const name = [to.page, ...to.parts].join('/')
  menuOpen = false
  if (name === shown && page.turn) {
    page.turn(to)
    update()
    return
  }
  page?.stop?.()
  shown = name
  page = pages[to.page](to, update)
  page.name = to.page
  live.follow(page.follow, () => page.refresh(), update)
  page.refresh()
  scrollTo(0, 0)
  update(() => document.querySelector('h1')?.focus({ preventScroll: true }))
}

function entry(name, current = [name]) {
  return html`<li><a href=${link(name)} aria-current=${current.includes(page.name) ? 'page' : nothing}>${icon(name)}${t(name)}</a></li>`
}

function draw() {
  document.title = `${page.title()} – Rollcall`
  const admin = session.self.admin
  render(html`
    <a class="skip" href="#content" @click=${(event) => { event.preventDefault(); document.querySelector('h1').focus() }}>${t('skip')}</a>
    <header class=${menuOpen ? 'open' : ''}>
      <a class="brand" href=${link('overview')}><img src=${logo} alt="" width="24" height="24">Rollcall</a>
      <button class="menu" aria-expanded=${menuOpen} aria-controls="menu" @click=${() => { menuOpen = !menuOpen; update() }}>${t('menu')}</button>
      <nav id="menu" aria-label=${t('menu')}>
        <ul>
          ${admin ? entry('overview') : nothing}
          ${entry('services', ['services', 'service'])}
          ${admin ? html`${entry('clients')}${entry('calls')}` : nothing}
          ${entry('history', ['history', 'past'])}
          ${entry('why')}
        </ul>
        ${admin ? html`<ul>
          ${clustered ? entry('members') : nothing}
          ${entry('namespaces')}
          ${entry('switches')}
          ${session.self?.auth ? entry('access') : nothing}
        </ul>` : nothing}
        ${settings()}
      </nav>
      <p class="state ${live.state}" role="status">${live.state === 'idle' ? nothing : t(`live.${live.state}`)}</p>
    </header>
    <main id="content">
      ${page.render()}
    </main>`, root)
}

function settings() {
  const theme = document.documentElement.dataset.theme ?? ''
  const chooseTheme = (event) => {
    const value = event.target.value
    if (value) document.documentElement.dataset.theme = value
    else delete document.documentElement.dataset.theme
    keep('rollcall-theme', value)
    page.redraw?.()
    update()
  }
  const chooseLanguage = (event) => {
    setLanguage(event.target.value)
    page.redraw?.()
    update()
  }
  return html`<div class="settings">
    <label>${t('theme')}<select @change=${chooseTheme}>
      ${['', 'light', 'dark'].map((value) => html`<option value=${value} ?selected=${value === theme}>${t(`theme.${value || 'system'}`)}</option>`)}
    </select></label>
    <label>${t('language')}<select @change=${chooseLanguage}>
      ${Object.entries(languages).map(([code, name]) => html`<option value=${code} lang=${code} ?selected=${code === language}>${name}</option>`)}
    </select></label>
    ${session.self?.auth ? html`<p class="user"><span>${session.self.user}</span><button @click=${session.logout}>${t('logout')}</button></p>` : nothing}
  </div>`
}

async function start() {
  try {
    while (!await session.readSelf()) await session.login()
  } catch (error) {
    render(fault(error), root)
    setTimeout(start, 1000)
    return
  }
  // lit-html needs its own nodes in root, which are there after an error.
  for (const node of placeholder) node.remove()
  addEventListener('hashchange', navigate)
  navigate()
  if (session.self?.admin === false) return
  clustered = (await get('overview')).members > 1
  update()
}

start()
