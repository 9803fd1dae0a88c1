// Who uses the console. The session is in a cookie that scripts cannot read.

import { html, render } from './lit/lit-html.js'
import { namespace } from './about.js'
import { errorText, serverCause } from './errors.js'
import { t } from './i18n.js'
import { languageButtons } from './language.js'

const base = new URL('rollcall/v1/', document.baseURI)
const loggedOut = 'rollcall-logged-out'

// self is the server's answer about the user: user (the name), admin, namespaces, and auth, which is
// false if the server needs no login. It is undefined before the first answer.
export let self

let logins = 0 // of this page. The answer to a request from before the latest says nothing about the present session.

// readSelf reads self. It returns false if there is no session, and throws an error if the server
// cannot answer.
export async function readSelf() {
  const before = logins
  const response = await fetch(new URL('self', base), { cache: 'no-store' })
  if (logins !== before) return readSelf()
  if (response.status === 403) return false
  if (!response.ok) throw new Error(t('refused', { status: response.status }))
  self = await response.json()
  return true
}

// readRights reads self again, and reports whether it could. The session of another user does not count.
export async function readRights() {
  const answer = await fetch(new URL('self', base), { cache: 'no-store' }).then((response) => response.ok && response.json()).catch(() => false)
  if (answer?.user !== self.user) return false
  self = answer
  return true
}

// scope returns the parameters for the namespace that the user has chosen.
export function scope() {
  return namespace === '*' ? {} : { namespace }
}

// sessionRenewer returns the function to call if the next request is refused. That shows the login if the session has
// ended, and not if permissions are missing. It reports whether there is a newer session than that of the request.
export function sessionRenewer() {
  const before = logins
  return async () => {
    if (logins !== before) return true
    const lost = !!renewing || self?.auth !== false && !await readSelf()
    if (lost) await login()
    return lost || logins !== before
  }
}

let loggingIn
let renewing // settles when the session that a change of password has ended is replaced

// setPassword changes the user's password, which ends all their sessions, and logs in again.
// Requests that are refused meanwhile wait for that, instead of showing the login.
export function setPassword(oldPassword, password) {
  const post = (path, method, fields) => fetch(new URL(path, base), { method, body: new URLSearchParams(fields) })
  const work = post('passwords', 'PUT', { name: self.user, oldPassword, password }).then(async (response) => {
    if (response.ok && (await post('login', 'POST', { username: self.user, password, cookie: true })).ok) logins++
    return response
  })
  renewing = work.catch(() => {}).then(() => { renewing = undefined })
  return work
}

// login shows the login dialog over the page until a login succeeds.
export function login() {
  if (renewing) return renewing
  loggingIn ??= askLogin().finally(() => { loggingIn = undefined })
  return loggingIn
}

function askLogin() {
  return new Promise((resolve) => {
    const dialog = document.createElement('dialog')
    dialog.className = self ? 'login' : 'login first'
    let fault = ''
    let busy = false
    let methods = {} // other ways to log in than with a local user
    const draw = () => render(html`
      <form @submit=${submit}>
        <img src=${new URL('icon.svg', import.meta.url)} alt="" width="44" height="44">
        <h2 id="login-title">${t('login.title')}</h2>
        <p class="muted">${self?.user ? t('login.again') : location.host}</p>
        <label>${t('user')} <input name="username" autocomplete="username" required autofocus .value=${self?.user ?? ''}></label>
        <label>${t('password')} <input name="password" type="password" autocomplete="current-password" required></label>
        <p class="fault" role="alert">${fault}</p>
        <footer><button class="primary" ?disabled=${busy}>${t('login')}</button></footer>
        ${methods.oidc ? html`<a class="button" href="${methods.oidc}?return=${encodeURIComponent(location.hash)}">${t('login.company')}</a>` : ''}
        ${self ? '' : html`${advice(methods)}${languageButtons(draw)}`}
      </form>`, dialog)
    const submit = async (event) => {
      event.preventDefault()
      const form = new URLSearchParams(new FormData(event.target))
      form.set('cookie', 'true')
      busy = true
      fault = ''
      draw()
      try {
        const response = await fetch(new URL('login', base), { method: 'POST', body: form })
        const answer = await response.json()
        if (response.ok) {
          if (self && self.user !== answer.user) return location.reload() // the page and its waiting requests are another user's
          self = answer
          logins++
          sessionStorage.removeItem(loggedOut)
          dialog.close()
          dialog.remove()
          resolve()
          return
        }
        fault = response.status === 401 ? t('login.wrong') : errorText(response.status, answer)
      } catch {
        fault = t('unreachable')
      }
      busy = false
      draw()
    }
    dialog.setAttribute('aria-labelledby', 'login-title')
    dialog.addEventListener('cancel', (event) => event.preventDefault())
    dialog.addEventListener('close', () => dialog.isConnected && dialog.showModal()) // browsers obey a second Escape
    document.body.append(dialog)
    draw()
    dialog.showModal()
    fetch(new URL('login', base)).then((response) => response.json()).then((answer) => { methods = answer; draw() }, () => {})
  })
}

/**
 * Makes the next login page of this tab say whether the session has ended.
 * @param {import('./types.js').Logout} [outcome] undefined if the server did not tell
 */
export function noteLogout(outcome) {
  sessionStorage.setItem(loggedOut, JSON.stringify({ outcome }))
}

function advice(methods) {
  const noted = sessionStorage.getItem(loggedOut)
  if (!noted) return html`<p class="muted">${t(methods.ldap ? 'login.ldap' : 'login.first')}</p>`
  /** @type {{ outcome?: import('./types.js').Logout }} */
  const { outcome } = JSON.parse(noted)
  return logoutOutcome(outcome)
}

/**
 * Says whether a logout has ended the session.
 * @param {import('./types.js').Logout} [outcome]
 */
export function logoutOutcome(outcome) {
  if (outcome && !outcome.reason) return html`<p class="muted" role="status">${t(outcome.ended ? 'logout.ended' : 'logout.done')}</p>`
  return html`<div class="banner warn" role="status">
    <div>${t('logout.unconfirmed')}<br><code>rollcall users logout NAME</code></div>
    ${outcome?.reason ? html`<div>${t('logout.reason', { reason: serverCause(outcome.reason, outcome.reasonCode) })}</div>` : ''}
  </div>`
}
