// The form that gives a user access to a namespace, and permissions in words.

/** @import { FieldEvent, Grant } from './types.js' */
import { html, nothing } from './lit/lit-html.js'
import { about, namespace } from './about.js'
import { send } from './api.js'
import { rollcall } from './commands.js'
import { t } from './i18n.js'
import { namespaceBadge } from './namespace.js'
import { matches, parseResource } from './rights.js'
import { mark, name, plain } from './ui.js'
import { namespaceOptions, textOf } from './widgets.js'

/** @type {Record<string, string>} */
const kindNames = { naming: 'services.noun', config: 'configs.noun', drain: 'grant.drain', secret: 'grant.secret' }

/** Draws the fields for a permission. */
export function grantFields() {
  return html`<div class="fields">
    <label>${t('right')}<select name="action">${['r', 'rw', 'w'].map((r) => html`<option value=${r}>${t(`right.${r}`)}</option>`)}</select></label>
    <label>${t('namespace')}<select name="namespace">${namespaceOptions(namespace === '*' ? 'public' : namespace)}<option value="*">${t('namespace.all')}</option></select></label>
    <label>${t('grant.kind')}<select name="kind"><option value="">${t('grant.both')}</option><option value="naming">${t('services.noun')}</option><option value="config">${t('configs.noun')}</option>
      <option value="secret">${t('grant.secret')}</option></select></label>
    <label>${t('group')}<input name="group" value="*" spellcheck="false"></label></div>
    <label>${t('grant.name')}<input name="pattern" value="*" spellcheck="false"></label><p class="muted">${t('resource.why')}</p>
    <p class="banner warn for-secret">${t('grant.secret.why')}</p>`
}

/**
 * Returns the permissions in the fields of grantFields. Each group and name of a list needs one, and names need one for each kind.
 * @param {FormData} form
 * @returns {Grant[]}
 */
export function grantsOf(form) {
  /** @type {(field: string) => string[]} */
  const listOf = (field) => {
    const items = new Set(textOf(form, field).split(/[,，]/).map((item) => item.trim()).filter(Boolean))
    return items.size ? [...items] : [textOf(form, field).trim() || '*'] // a lone comma must not stand for everything
  }
  const kind = textOf(form, 'kind')
  const action = kind === 'secret' ? 'r' : textOf(form, 'action') // sealed values can only be opened
  const endings = listOf('pattern').flatMap((pattern) => !kind && pattern === '*' ? ['*'] : (kind ? [kind] : ['naming', 'config']).map((k) => `${k}/${pattern}`))
  return listOf('group').flatMap((group) => endings.map((ending) => ({ action, resource: `${textOf(form, 'namespace')}:${group}:${ending}` })))
}

/**
 * Draws a permission with the name of its namespace, and a warning if there is no such namespace.
 * @param {Grant} grant
 */
export function describeGrant({ action, resource }) {
  if (resource === 'follow') return html`<p class="grant" title=${resource}><span class="badge">${t(`right.${action}`)}</span> ${t('grant.follow')}</p>`
  const p = parseResource(resource)
  const parts = [p.group === '*' ? '' : p.group, p.kind ? t(kindNames[p.kind]) : '', p.name === '*' ? '' : p.name].filter(Boolean)
  return html`<p class="grant" title=${plain(resource)}><span class="badge ${action.includes('w') ? 'accent' : ''}">${t(`right.${action}`)}</span>
    ${namespaceBadge(p.namespace)}${parts.map((part) => html` / ${name(part)}`)}
    ${about.namespaces.some((n) => matches(p.namespace, n.id)) ? nothing : mark('warn', t('grant.unknown'))}</p>`
}

/**
 * Returns the dialog that gives a user a permission. The server creates the user if necessary, and a role
 * that is named after the user. The lists only serve the fields and the equivalent commands.
 * @param {{ users: { name: string, roles: string[], source?: string }[], permissions: (Grant & { role: string })[] }} all
 * @param {string} [chosen] the user
 */
export function grantDialog({ users, permissions }, chosen = '') {
  let typed = chosen
  const roles = new Map(users.map((u) => [u.name, [...u.roles]]))
  /** @type {(user: string) => string} */
  const roleOf = (user) => { // one that no other user has, and that brings no old permissions along
    for (let n = 1; ; n++) {
      const role = n > 1 ? `user-${user}-${n}` : `user-${user}`
      const shared = users.some((u) => u.name !== user && u.roles.includes(role))
      if (!shared && (roles.get(user)?.includes(role) || !permissions.some((p) => p.role === role))) return role
    }
  }
  return {
    title: t('grant'),
    action: t('grant'),
    body: () => html`<label>${t('user')}<input name="user" required list="users" autocomplete="off" value=${chosen} placeholder=${t('grant.user')}
        @input=${(/** @type {FieldEvent} */ event) => { typed = event.target.value.trim() }}></label>
      <datalist id="users">${users.filter((u) => !u.source).map((u) => html`<option value=${u.name}></option>`)}</datalist>
      ${typed && !roles.has(typed) ? html`<label>${t('grant.password')}<input name="password" type="password" required autocomplete="new-password"></label>` : nothing}
      ${grantFields()}`,
    /** @param {FormData} form */
    command(form) {
      const user = typed || 'USER'
      const role = roleOf(user)
      const grants = grantsOf(form)
      const own = permissions.filter((p) => p.role === role)
      return [
        ...roles.has(user) ? [] : [['users', 'add', user]], ...roles.get(user)?.includes(role) ? [] : [['roles', 'add', role, user]],
        ...grants.filter((g) => !own.some((p) => p.resource === g.resource && p.action === g.action)).map((g) => ['permissions', 'add', role, g.action, g.resource]),
        ...own.filter((p) => grants.some((g) => p.resource === g.resource && p.action !== g.action)).map((p) => ['permissions', 'delete', role, p.action, p.resource]),
      ].map((words) => rollcall(words)).join('\n')
    },
    /** @param {FormData} form */
    run: (form) => send('POST', 'grants', {}, { user: typed, password: textOf(form, 'password'), grant: grantsOf(form).map((g) => `${g.action} ${g.resource}`) }),
  }
}
