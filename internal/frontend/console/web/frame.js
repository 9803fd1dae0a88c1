// The top bar, and the banners that every page shows if something is wrong with the cluster.

/** @import { FieldEvent, Update } from './types.js' */
import { html, nothing } from './lit/lit-html.js'
import { about, namespace, namespaceName, problemCounts, unreachable } from './about.js'
import { Refusal } from './api.js'
import { openFinder } from './finder.js'
import { keep, number, t } from './i18n.js'
import { icon } from './icons.js'
import { languageButtons } from './language.js'
import * as live from './live.js'
import { logout } from './logout.js'
import { colourOf, namespaceBadge } from './namespace.js'
import { may, mayReadAll } from './rights.js'
import { link } from './route.js'
import { confirmChange } from './notices.js'
import { self, setPassword } from './session.js'
import { ask, mark, plain } from './ui.js'
import { unanswered } from './unanswered.js'

const manyNamespaces = 8 // with more, the switcher has a filter
let filter = ''

/** @param {string} id */
function hide(id) {
  document.getElementById(id)?.hidePopover()
}

/**
 * Draws the tools of the top bar.
 * @param {(id: string) => void} choose changes the namespace
 * @param {Update} update
 */
export function tools(choose, update) {
  return html`${switcher(choose, update)}
    <button class="find" aria-label=${t('find')} aria-keyshortcuts="/ Control+K Meta+K" @click=${openFinder}>${icon('search')}<span>${t('find')}</span><kbd>/</kbd></button>
    ${openProblems()}
    ${clusterHealth()}
    ${userMenu(update)}`
}

/**
 * @param {(id: string) => void} choose
 * @param {Update} update
 */
function switcher(choose, update) {
  const found = about.namespaces.filter((n) => `${n.name} ${n.id}`.toLowerCase().includes(filter.toLowerCase()))
  /** @type {(id: string) => unknown} */
  const choice = (id) => html`<button aria-current=${id === namespace ? 'true' : nothing} @click=${() => { hide('namespaces-menu'); choose(id) }}>
    ${namespaceBadge(id)}${id === '*' || id === namespaceName(id) ? nothing : html`<small class="data">${plain(id)}</small>`}</button>`
  return html`<button class="switcher ${colourOf(namespace)}" popovertarget="namespaces-menu" title=${t('namespace')}>${icon('namespaces')}<bdi>${namespaceName(namespace)}</bdi>${icon('down')}</button>
    <div id="namespaces-menu" class="popup" popover>
      ${about.namespaces.length > manyNamespaces ? html`<input type="search" autofocus aria-label=${t('namespace')} placeholder=${t('namespace.filter')}
        @input=${(/** @type {FieldEvent} */ event) => { filter = event.target.value; update() }}>` : nothing}
      ${choice('*')}${found.map((n) => choice(n.id))}
    </div>`
}

const version = () => about.version === 'unknown' ? '' : plain(about.version ?? '')

/** Returns the number of problems to show, and its colour. Silenced problems count only if there are no others, and have no colour. */
function problemBadge() {
  const { problems, silenced, critical } = problemCounts()
  if (problems === silenced) return { n: silenced, colour: '' }
  return { n: problems - silenced, colour: critical ? 'bad' : 'warn' }
}

/** Draws the number of open problems, on every page. */
function openProblems() {
  const { n, colour } = problemBadge()
  if (unreachable || !n && !about.problemsUnknown) return nothing
  const text = colour ? t('problems.open', { n }) : n ? t('problems.quiet', { n }) : t('problems.unsure')
  const href = may('r', 'naming', namespace) ? link('overview') : link('configs')
  return html`<a class="open-problems badge ${colour}" href=${href} aria-label=${text}><span class="wide">${text}</span><span class="narrow">${n || '?'}</span></a>`
}

/** Draws that number for the menu. */
export function problemCount() {
  const { n, colour } = problemBadge()
  return n && !unreachable ? html`<span class="badge ${colour}">${number(n)}</span>` : nothing
}

function clusterHealth() {
  const up = about.members - (about.down?.length ?? 0)
  let state = mark(up < about.members ? 'warn' : 'ok', about.members > 1 ? t('cluster.up', { up, all: about.members }) : t('member.standalone'))
  if (about.leaderless) state = mark('bad', t('cluster.leaderless'))
  if (unreachable) state = mark('bad', t('cluster.offline'))
  const body = html`${state}<small>${version()}</small>`
  return mayReadAll() ? html`<a class="cluster" href=${link('members')} title=${about.server}>${body}</a>` : html`<span class="cluster" title=${about.server}>${body}</span>`
}

/** @param {Update} update */
function userMenu(update) {
  const { dataset } = document.documentElement
  /** @type {(theme: string) => void} */
  const choose = (theme) => {
    if (theme) dataset.theme = theme
    else delete dataset.theme
    keep('rollcall-theme', theme)
    update()
  }
  return html`<button class="user quiet" popovertarget="user-menu" aria-label=${self.user || t('preferences')}>${icon(self.auth ? 'user' : 'switches')}<span>${plain(self.user || t('preferences'))}</span></button>
    <div id="user-menu" class="popup" popover>
      <p>${t('theme')}</p>
      <div class="segments" role="group" aria-label=${t('theme')}>${['', 'light', 'dark'].map((theme) => html`
        <button aria-pressed=${theme === (dataset.theme ?? '')} @click=${() => choose(theme)}>${t(`theme.${theme || 'system'}`)}</button>`)}</div>
      <p>${t('language')}</p>${languageButtons(update)}
      ${self.auth ? html`<hr>${self.source ? nothing : html`<button @click=${changePassword}>${t('password.change')}</button>`}<button @click=${logout}>${t('logout')}</button>` : nothing}
      <hr><p>Rollcall ${version()} · ${plain(about.server)}</p>
    </div>`
}

/** Opens the dialog for the user's own password. */
export function changePassword() {
  hide('user-menu')
  ask({
    title: t('password.change'),
    action: t('save'),
    body: () => html`<p class="muted">${t('password.change.why')}</p>
      <input name="username" autocomplete="username" value=${self.user} hidden>
      <label>${t('password.old')}<input name="oldPassword" type="password" required autocomplete="current-password"></label>
      <label>${t('password.new')}<input name="password" type="password" required autocomplete="new-password"></label>
      <label>${t('password.again')}<input name="again" type="password" required autocomplete="new-password"></label>`,
    /** @param {FormData} form */
    async run(form) {
      const password = form.get('password')
      if (password !== form.get('again')) throw new Error(t('password.differs'))
      const response = await setPassword(form.get('oldPassword'), password)
      const answer = await response.json().catch(() => ({}))
      if (!response.ok) throw new Refusal(response.status, answer)
      // This session has been replaced by a new one.
      confirmChange({ ...answer, notices: answer.notices?.filter((/** @type {import('./notices.js').Notice} */ n) => n.textCode?.code !== 'nothing-remains') })
    },
  })
}

/** Draws what the user must know before trusting the page. */
export function banners() {
  if (unreachable || live.state === 'lost') return html`<p class="banner bad" role="alert">${t('banner.offline')}</p>`
  const down = about.down ?? []
  const missing = unanswered()
  const details = mayReadAll() ? html`<a href=${link('members')}>${t('banner.members')}</a>` : nothing
  const members = [...new Set([...missing, ...down])]
  return html`${about.leaderless ? html`<p class="banner bad" role="alert"><strong>${t('banner.leaderless')}</strong> ${t('banner.leaderless.why')} ${details}</p>` : nothing}
    ${members.length ? html`<p class="banner warn" role="status">${t(missing.length ? 'banner.incomplete' : 'banner.down', { members: members.join(', '), n: members.length })} ${details}</p>` : nothing}`
}
