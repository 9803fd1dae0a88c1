// Logging out. Every tab of the console clears its page first, because the user may walk away before the server
// has answered. The tabs tell each other through the local storage, which a suspended tab can still read later.

import { html, render } from './lit/lit-html.js'
import { address, base } from './api.js'
import { forgetDrafts } from './configs/drafts.js'
import { keep, t } from './i18n.js'
import { logoutOutcome, noteLogout } from './session.js'

/** @typedef {{ state: 'pending' | 'done' | 'failed', reason?: string, outcome?: import('./types.js').Logout }} Progress */

const stored = 'rollcall-logout'
const patience = 30e3 // ms
const notice = Object.assign(document.createElement('main'), { className: 'logout' })
let stopPage = () => {}

/**
 * Makes this tab follow a logout in any other.
 * @param {() => void} stop ends all activity of the page
 */
export function watchLogout(stop) {
  stopPage = stop
  let known = keep(stored)
  const check = async () => {
    const latest = keep(stored)
    if (!latest || latest === known) return
    known = latest
    const { api, ...progress } = JSON.parse(latest)
    if (progress.state !== 'done' || api === base.href) return show(progress)
    // The consoles at / and at /nacos/ have separate cookies.
    show({ state: 'pending' })
    show(await deleteCookie())
  }
  addEventListener('storage', check)
  addEventListener('pageshow', check)
}

export async function logout() {
  announce({ state: 'pending' })
  announce(await deleteCookie())
}

/** @returns {Promise<Progress>} */
async function deleteCookie() {
  try {
    const response = await fetch(address('logout'), { method: 'POST', keepalive: true, signal: AbortSignal.timeout(patience) })
    if (!response.ok) return { state: 'failed', reason: t('refused', { status: response.status }) }
    const answer = await response.json().catch(() => ({})) // the headers have already deleted the cookie
    return { state: 'done', outcome: answer.logout }
  } catch {
    return { state: 'failed', reason: t('unreachable') }
  }
}

/** @param {Progress} progress */
function announce(progress) {
  keep(stored, JSON.stringify({ ...progress, api: base.href, time: Date.now() }))
  show(progress)
}

/**
 * Replaces the page by the progress of the logout.
 * @param {Progress} progress
 */
function show({ state, reason, outcome }) {
  stopPage()
  forgetDrafts()
  document.title = 'Rollcall'
  document.body.replaceChildren(notice)
  render(html`<section class="card" role="alert">
    ${state === 'failed' ? html`<h1 class="fault">${t('logout.failed')}</h1><p>${reason} ${t('logout.failed.why')}</p>` : html`<h1>${t('logout.pending')}</h1>`}
    <p><button class="primary" @click=${logout}>${t('logout.again')}</button></p></section>`, notice)
  if (state !== 'done') return
  noteLogout(outcome)
  if (outcome?.reasonCode?.code !== 'server-starting') return location.reload()
  // A starting server has no login page, so a reload would hide the warning.
  render(html`<section class="card">${logoutOutcome(outcome)}
    <p><button class="primary" @click=${() => location.reload()}>${t('login')}</button></p></section>`, notice)
}
