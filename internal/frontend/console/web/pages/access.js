import { html, nothing } from '../lit/lit-html.js'
import { anonymousSection } from '../anonymous.js'
import { base, get, send } from '../api.js'
import { rollcall } from '../commands.js'
import { askToConfirm } from '../confirm.js'
import { changePassword } from '../frame.js'
import { describeGrant, grantDialog, grantFields, grantsOf } from '../grants.js'
import { t, when } from '../i18n.js'
import { confirmChange, consequences, notices } from '../notices.js'
import { Poller } from '../poller.js'
import { self } from '../session.js'
import { ask, command, fault, mark, plain, show } from '../ui.js'

// access is the page with users, roles, permissions, tokens and access keys.
export default function access(_, update) {
  // No event says that a client has come or gone.
  const reader = new Poller(async () => {
    if (!self.admin) return undefined // the role was taken meanwhile, and the audit trail would record each refusal
    const [users, permissions, tokens, keys, anonymous] = await Promise.all(['users', 'permissions', 'tokens', 'access-keys', 'anonymous'].map((path) => get(path)))
    return { ...users, ...permissions, ...tokens, ...keys, anonymous }
  }, update)
  const act = (spec, open = ask) => open({
    ...spec,
    async run(...args) {
      const answer = await spec.run(...args)
      if (answer === false) return false
      confirmChange(answer)
      reader.now()
      return true
    },
  })
  return {
    get follow() { return self.admin ? { kind: 'account-changed' } : undefined },
    title: () => t('access'),
    refresh: () => reader.now(),
    stop: () => reader.stop(),
    render() {
      if (!self.admin) return html`<h1 tabindex="-1">${t('access')}</h1><p class="empty">${t('access.demoted')}</p>`
      const all = reader.answer
      return html`<div class="head"><h1 tabindex="-1">${t('access')}</h1><button class="primary" ?disabled=${!all} @click=${() => act(grantDialog(all))}>${t('grant')}</button></div>
      ${fault(reader.error)}${all ? html`${anonymousSection(all.anonymous, (use, isRefused) => lastUse(use, all.usesKnownSince, isRefused), () => reader.now())}${users(all, act)}${permissions(all, act)}${tokens(all, act)}${keys(all, act)}${doubts(all)}` : nothing}`
    },
  }
}

function section(title, create, onCreate, head, rows) {
  return html`<section><div class="head"><h2>${title}</h2><button @click=${onCreate}>${create}</button></div>
    ${rows.length ? html`<table class="plain"><thead><tr>${head.map((h) => html`<th>${h}</th>`)}<td></td></tr></thead><tbody>${rows}</tbody></table>` : html`<p class="card muted">${t('none')}</p>`}</section>`
}

// withdrawal returns a handler that asks before a deletion, with the consequences that the server names for query.
function withdrawal(act, title, path, params, words, query, what) {
  return () => {
    let credentials = '' // 'delete' if those that a leaving administrator has created are to go too
    const choice = (review) => html`<label class="check"><input type="checkbox" name="credentials" @change=${(event) => {
      credentials = event.target.checked ? 'delete' : ''
      review()
    }}> ${t('access.deleteCreated')}</label>`
    act({
      title, action: t('delete'), danger: true,
      preview: async () => ({ credentials, ...await get('consequences/accounts', { ...query, credentials }) }),
      ready: (shown) => shown.credentials === credentials,
      body: (shown, _, review) => html`${what}${consequences(shown)}${shown.credentials || shown.needs === 'credentials' ? choice(review) : nothing}`,
      command: (_, accept) => rollcall(words, { all: query.of === 'delete-role' && !query.user, credentials, accept }),
      run: (_form, ifPlan, _shown, accept) => send('DELETE', path, { ...params, credentials, ifPlan }, { accept }).then(withSites),
    }, askToConfirm)
  }
}

const siteChecks = 10 // how often a revocation looks whether the followers have it
const sitePause = 300 // ms

/**
 * Adds the sites at which a revocation does not hold to its notices.
 * @param {{ notices?: Notice[] }} answer
 */
async function withSites(answer) {
  /** @type {string[]} */
  let texts = []
  for (let check = 0; check < siteChecks; check++) {
    const response = await fetch(new URL('sites', base)).catch(() => undefined) // get would ask for a login if the change has ended this session
    if (!response?.ok) break
    const { primary, followers } = await response.json()
    const late = followers.filter((link) => link.lacksAccounts)
    texts = primary?.followsAccounts ? [t('access.onlyHere', { site: primary.site || primary.url })] : late.map((link) => t('access.siteLacks', { site: link.site }))
    if (!late.length) break
    await new Promise((resolve) => { setTimeout(resolve, sitePause) })
  }
  return { ...answer, notices: [...texts.map((text) => ({ text, warning: true })), ...answer.notices ?? []] }
}

function users(all, act) {
  const create = () => act({
    title: t('user.create'), action: t('create'),
    body: () => html`<label>${t('user')}<input name="name" required autocomplete="off"></label>
      <label>${t('password')}<input name="password" type="password" required autocomplete="new-password"></label>`,
    command: (form) => rollcall(['users', 'add', form.get('name') || 'NAME']),
    run: (form) => send('POST', 'users', {}, Object.fromEntries(form)),
  })
  const password = (u) => u.name === self.user ? changePassword() : act({
    title: t('password.title', { user: plain(u.name) }), action: t('save'),
    body: () => html`<p class="muted">${t('password.ends')}</p><label>${t('password')}<input name="password" type="password" required autocomplete="new-password"></label>`,
    command: () => rollcall(['users', 'password', u.name]),
    run: (form) => send('PUT', 'passwords', { name: u.name }, Object.fromEntries(form)).then(withSites),
  })
  const role = (u) => {
    let typed = ''
    const rights = () => typed === 'ROLE_ADMIN' ? html`<p><span class="badge accent">${t('admin')}</span></p>` : all.permissions.filter((p) => p.role === typed).map(describeGrant)
    act({
      title: t('role.title', { user: plain(u.name) }), action: t('role.add'),
      body: () => html`<label>${t('role')}<input name="role" required list="roles" @input=${(event) => { typed = event.target.value.trim() }}></label>
        <datalist id="roles">${[...new Set(['ROLE_ADMIN', ...all.users.flatMap((o) => o.roles), ...all.permissions.map((p) => p.role)])].map((r) => html`<option value=${r}></option>`)}</datalist>
        ${rights()}`,
      command: (_, accept) => rollcall(['roles', 'add', typed || 'ROLE', u.name], { accept }),
      run: (_, accept) => send('POST', 'roles', {}, { user: u.name, role: typed, accept }),
    })
  }
  return section(t('users'), t('user.create'), create, [t('user'), t('permissions'), t('roles')], all.users.map((u) => html`<tr><td>${plain(u.name)} ${u.source ? html`<span class="badge">${u.source.toUpperCase()}</span>` : nothing}</td>
    <td>${u.admin ? html`<span class="badge accent">${t('admin')}</span>` : all.permissions.filter((p) => u.roles.includes(p.role)).map(describeGrant)}</td>
    <td>${u.roles.map((r) => u.source ? html`<span class="badge">${plain(r)}</span> ` : html`<span class="tag">${plain(r)}<button class="quiet" aria-label=${t('role.remove', { role: plain(r), user: plain(u.name) })}
      @click=${withdrawal(act, t('role.remove', { role: plain(r), user: plain(u.name) }), 'roles', { role: r, user: u.name }, ['roles', 'delete', r, u.name], { of: 'delete-role', role: r, user: u.name })}>×</button></span>`)}</td>
    <td class="number">${u.source ? nothing : html`<button @click=${() => role(u)}>${t('role.add')}</button> <button @click=${() => password(u)}>${t('password')}</button>`}
      <button class="danger" @click=${withdrawal(act, t('user.delete', { user: plain(u.name) }), 'users', { name: u.name }, ['users', 'delete', u.name], { of: 'delete-user', user: u.name })}>${t('delete')}</button></td></tr>`))
}

function permissions(all, act) {
  const create = () => act({
    title: t('permission.create'), action: t('create'),
    body: () => html`<label>${t('role')}<input name="role" required list="roles" autocomplete="off"><datalist id="roles">${[...new Set(all.users.flatMap((u) => u.roles))].map((r) => html`<option value=${r}></option>`)}</datalist></label>
      <p class="muted">${t('role.why')}</p>${grantFields()}`,
    command: (form) => grantsOf(form).map((g) => rollcall(['permissions', 'add', form.get('role') || 'ROLE', g.action, g.resource])).join('\n'),
    async run(form) {
      for (const grant of grantsOf(form)) await send('POST', 'permissions', {}, { role: form.get('role'), ...grant })
    },
  })
  const held = new Set(['ROLE_ANONYMOUS', ...all.users.flatMap((u) => u.roles)])
  const deleteRole = (role) => withdrawal(act, t('role.delete.title', { role: plain(role) }), 'roles', { role }, ['roles', 'delete', role], { of: 'delete-role', role })
  const beginsRole = (p, i) => p.role !== all.permissions[i - 1]?.role && p.role !== 'ROLE_ADMIN'
  return section(t('permissions'), t('permission.create'), create, [t('role'), t('right'), t('resource')], all.permissions.map((p, i) => html`<tr>
    <td>${plain(p.role)} ${held.has(p.role) ? nothing : mark('warn', t('role.unheld'))}</td><td>${describeGrant(p)}</td><td><code>${plain(p.resource)}</code></td>
    <td class="number"><button class="danger" @click=${withdrawal(act, t('permission.delete'), 'permissions', { ...p }, ['permissions', 'delete', p.role, p.action, p.resource], { of: 'delete-permission', ...p }, describeGrant(p))}>${t('delete')}</button>
      ${beginsRole(p, i) ? html`<button class="danger" @click=${deleteRole(p.role)}>${t('role.delete')}</button>` : nothing}</td></tr>`))
}

// secret shows secrets that cannot be read again, by their labels.
function secret(title, values) {
  show(title, html`<p>${t('secret.why')}</p>${Object.entries(values).map(([label, value]) => command(value, label))}`)
}

function tokens(all, act) {
  const create = () => act({
    title: t('token.create'), action: t('create'),
    body: () => html`<label>${t('name')}<input name="name" required></label>${grantFields()}
      <label>${t('token.ttl')}<input name="ttl" spellcheck="false"></label>`,
    command: (form) => rollcall(['tokens', 'add', form.get('name') || 'NAME'], { allow: grantsOf(form).map((g) => `${g.action} ${g.resource}`), ttl: form.get('ttl') }),
    async run(form) {
      const token = await send('POST', 'tokens', {}, [['name', form.get('name')], ['ttl', form.get('ttl')], ...grantsOf(form).map((g) => ['grant', `${g.action} ${g.resource}`])])
      secret(t('token.created'), { accessToken: token.token })
    },
  })
  return section(t('tokens'), t('token.create'), create, [t('name'), t('right'), t('token.creator'), t('expires'), t('key.use')], all.tokens.map((k) => html`<tr><td>${plain(k.name)}</td>
    <td>${k.grants.map(describeGrant)}</td><td>${k.creator ? plain(k.creator) : t('token.creator.unknown')}</td><td>${!k.expires ? t('never') : k.expires > Date.now() ? when(k.expires) : html`${mark('bad', t('expired'))} ${when(k.expires)}`}</td>
    <td>${lastUse(k.use, all.usesKnownSince)}</td>
    <td class="number"><button class="danger" @click=${withdrawal(act, t('token.delete', { name: plain(k.name) }), 'tokens', { name: k.name }, ['tokens', 'delete', k.name], { of: 'delete-token', name: k.name }, k.grants.map(describeGrant))}>${t('delete')}</button></td></tr>`))
}

function keys(all, act) {
  const create = () => act({
    title: t('key.create'), action: t('create'),
    body: () => html`<label>${t('user')}<select name="user" required><option value=""></option>${all.users.filter((u) => !u.source).map((u) => html`<option value=${u.name}>${u.name}</option>`)}</select></label>`,
    command: (form) => rollcall(['keys', 'add', form.get('user') || 'USER']),
    async run(form) {
      const key = await send('POST', 'access-keys', {}, Object.fromEntries(form))
      secret(t('key.created'), { accessKey: key.id, secretKey: key.secret })
    },
  })
  const remove = (k) => withdrawal(act, t('key.delete', { key: plain(k.id) }), `access-keys/${encodeURIComponent(k.id)}`, {}, ['keys', 'delete', k.id],
    { of: 'delete-key', id: k.id }, html`<p>${t('key.delete.final')}</p>`)
  const rows = all.accessKeys.map((k) => html`<tr><td><code>${plain(k.id)}</code></td><td>${plain(k.user)}</td><td>${lastUse(k.use, all.usesKnownSince)}</td>
    <td class="number"><button class="danger" @click=${remove(k)}>${t('delete')}</button></td></tr>`)
  return section(t('keys'), t('key.create'), create, [t('key'), t('user'), t('key.use')], rows)
}

// doubts says why tokens and access keys may have clients that the tables lack.
function doubts(all) {
  const warnings = [...all.tokens, ...all.accessKeys].flatMap((k) => k.use?.notices ?? []).filter((n) => n.warning)
  return notices([...new Map(warnings.map((n) => [n.text, { ...n, warning: false }])).values()])
}

/** @typedef {{ state: string, last?: number, clients?: { address: string, application?: string }[], total?: number, applications?: { name: string, clients: number }[], notices?: Notice[] }} KeyUse */
/** @typedef {import('../notices.js').Notice} Notice */

/**
 * Shows the last use of a token, an access key or a namespace.
 * @param {KeyUse | undefined} use
 * @param {number} since the time since which uses are known
 * @param {boolean} [isRefused] whether the clients have no access
 */
function lastUse(use, since, isRefused) {
  if (use?.state === 'in-use') return html`${isRefused ? mark('bad', t('anonymous.refused')) : mark('ok', t('key.inUse'))} <span class="muted">${keyClients(use, 5)}</span>`
  const last = use?.last ? t('key.last', { time: when(use.last) }) : ''
  if (use?.state === 'unused') return last || t('key.unused', { time: when(since) })
  return html`${mark('warn', t('key.unknown'))} <span class="muted">${last}</span>`
}

/**
 * Names the clients of an access key or, if they are many, counts those of its first applications.
 * @param {KeyUse} use
 * @param {number} limit
 */
function keyClients(use, limit) {
  const { total = 0, applications = [] } = use
  const named = 5
  if (total <= named) return [...new Set(use.clients?.map((c) => c.application ? `${plain(c.application)} (${c.address})` : c.address))].join(', ')
  const counts = applications.slice(0, limit).map((a) => `${a.name ? plain(a.name) : t('key.unnamed')} (${a.clients})`).join(', ')
  return t(applications.length > limit ? 'key.more' : 'key.clients', { n: total, counts, more: applications.length - limit })
}
