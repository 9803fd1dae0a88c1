// Who uses the console. The session is in a cookie that scripts cannot read.

import { html, render } from './lit/lit-html.js'
import { t } from './i18n.js'

const base = new URL('rollcall/v1/', document.baseURI)

// self is the server's answer about the user: user (the name), admin, namespaces, and auth, which is
// false if the server needs no login. It is undefined before the first answer.
export let self

// readSelf reads self. It returns false if there is no session, and throws an error if the server
// cannot answer.
export async function readSelf() {
  const response = await fetch(new URL('self', base), { cache: 'no-store' })
  if (response.status === 403) return false
  if (!response.ok) throw new Error(t('refused', { status: response.status }))
  self = await response.json()
  return true
}

// scope returns the parameters for the namespace that lists show at first: all namespaces for
// administrators, for other users the first one in their permissions.
export function scope() {
  if (!self || self.admin) return {}
  return { namespace: self.namespaces?.find((n) => !n.includes('*')) ?? 'public' }
}

// lostSession reports whether a request was refused because the session has ended, and not because of
// missing permissions.
export async function lostSession() {
  return self?.auth !== false && !await readSelf()
}

let loggingIn

// login shows the login dialog over the page until a login succeeds.
export function login() {
  loggingIn ??= askLogin().finally(() => { loggingIn = undefined })
  return loggingIn
}

function askLogin() {
  return new Promise((resolve) => {
    const dialog = document.createElement('dialog')
    dialog.className = 'login'
    let fault = ''
    let busy = false
    const draw = () => render(html`
      <form @submit=${submit}>
        <h2 id="login-title">${t('login')}</h2>
        <p class="muted">${self?.user ? t('login.again') : t('login.why')}</p>
        <label>${t('user')} <input name="username" autocomplete="username" required autofocus .value=${self?.user ?? ''}></label>
        <label>${t('password')} <input name="password" type="password" autocomplete="current-password" required></label>
        <p class="fault" role="alert">${fault}</p>
        <footer><button class="primary" ?disabled=${busy}>${t('login')}</button></footer>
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
          self = answer
          dialog.close()
          dialog.remove()
          resolve()
          return
        }
        fault = response.status === 401 ? t('login.wrong') : answer.error
      } catch {
        fault = t('unreachable')
      }
      busy = false
      draw()
    }
    dialog.setAttribute('aria-labelledby', 'login-title')
    dialog.addEventListener('cancel', (event) => event.preventDefault())
    document.body.append(dialog)
    draw()
    dialog.showModal()
  })
}

export async function logout() {
  await fetch(new URL('logout', base), { method: 'POST' })
  location.reload()
}
