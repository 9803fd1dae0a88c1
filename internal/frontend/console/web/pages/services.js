import { html, nothing } from '../lit/lit-html.js'
import { get, ofService, send } from '../api.js'
import { ofService as command } from '../commands.js'
import { number, short, t, when } from '../i18n.js'
import { rewrite, serviceLink } from '../route.js'
import { scope, self } from '../session.js'
import { Rows } from '../rows.js'
import { ask, fault, health, name, plain, say, search } from '../ui.js'

const orders = ['name', 'problems', 'instances', 'subscribers', 'changed']

export default function services(to, update) {
  let query = Object.fromEntries(to.query)
  let namespaces = []
  const rows = new Rows('services', async (offset, limit) => {
    const a = await get('services', { namespace: '*', ...scope(), ...query, offset, limit })
    return { items: a.services, total: a.total }
  }, (s) => `${s.namespace} ${s.group} ${s.service}`, update)
  if (self.admin) get('namespaces').then((a) => { namespaces = a.namespaces; update() }, (error) => { rows.error = error })
  else namespaces = (self.namespaces ?? []).filter((id) => !id.includes('*')).map((id) => ({ id, name: id }))
  const set = (changes) => {
    query = { ...query, ...changes }
    rewrite(changes)
    rows.restart()
    update()
  }
  return {
    follow: scope(),
    title: () => t('services'),
    // Only the list by name is updated live. In other orders, rows would move while users read them.
    refresh: () => { if (rows.total === undefined || !query.order || query.order === 'name') rows.refresh() },
    turn(next) {
      query = Object.fromEntries(next.query)
      rows.restart()
    },
    stop: () => rows.stop(),
    render: () => html`
      <div class="head"><h1 tabindex="-1">${t('services')}</h1><button @click=${() => create(namespaces)}>${t('service.create')}</button></div>
      <form class="filters" role="search" @submit=${(event) => event.preventDefault()}>
        ${search(query.search ?? '', t('services.search'), (text) => set({ search: text }))}
        ${namespaces.length > 1 ? html`<label>${t('namespace')}<select name="namespace" @change=${(event) => set({ namespace: event.target.value })}>
          ${self.admin ? html`<option value="">${t('all')}</option>` : nothing}
          ${namespaces.map((n) => html`<option value=${n.id} ?selected=${n.id === query.namespace}>${plain(n.name)}</option>`)}</select></label>` : nothing}
        <label>${t('order')}<select name="order" @change=${(event) => set({ order: event.target.value })}>
          ${orders.map((o) => html`<option value=${o} ?selected=${o === (query.order ?? 'name')}>${t(`order.${o}`)}</option>`)}</select></label>
        <label class="check"><input type="checkbox" name="problems" .checked=${query.problems === 'true'} @change=${(event) => set({ problems: event.target.checked ? 'true' : '' })}>${t('services.problems')}</label>
        ${query.order && query.order !== 'name' ? html`<button type="button" @click=${() => rows.restart()}>${t('refresh')}</button>` : nothing}
        <output>${rows.total === undefined ? '' : t('services.count', { n: rows.total })}</output>
      </form>
      ${fault(rows.error)}
      ${rows.total === 0 ? html`<p class="empty">${query.search || query.problems || query.namespace ? t('services.none') : t('services.empty')}</p>` : list(rows)}`,
  }
}

function list(rows) {
  return html`<table id="services" class="long" aria-rowcount=${(rows.total ?? 0) + 1}>
    <thead><tr><th class="main">${t('service')}</th><th class="wide">${t('namespace')}</th><th class="number">${t('instances')}</th><th class="health">${t('health')}</th>
      <th class="number wide">${t('subscriptions')}</th><th class="wide">${t('changed')}</th></tr></thead>
    ${rows.body((s, i) => html`<tr aria-rowindex=${i + 2}>
      <td class="main"><a href=${serviceLink(s)} title=${plain(s.service)}>${name(s.service)}</a>
        <small>${s.group === 'DEFAULT_GROUP' ? nothing : name(s.group)}<span class="narrow">${s.namespace === 'public' ? nothing : html` ${name(s.namespace)}`}</span></small></td>
      <td class="wide">${name(s.namespace)}</td>
      <td class="number">${number(s.instances)}</td>
      <td class="health"><div class="marks">${health(s)}</div></td>
      <td class="number wide">${number(s.subscribers)}</td>
      <td class="wide" title=${when(s.changed)}>${short(s.changed)}</td></tr>`)}
  </table>`
}

function create(namespaces) {
  const read = (form) => ({ namespace: form.get('namespace') || 'public', group: form.get('group') || 'DEFAULT_GROUP', service: form.get('service') ?? '' })
  ask({
    title: t('service.create'),
    action: t('create'),
    body: () => html`<p class="muted">${t('service.create.why')}</p>
      <label>${t('service')}<input name="service" required></label>
      <label>${t('group')}<input name="group" value="DEFAULT_GROUP"></label>
      <label>${t('namespace')}<select name="namespace">${(namespaces.length ? namespaces : [{ id: 'public', name: 'public' }]).map((n) => html`<option value=${n.id}>${plain(n.name)}</option>`)}</select></label>`,
    command: (form) => command(['service', 'create'], { ...read(form), service: form.get('service') || 'SERVICE' }),
    async run(form) {
      const s = read(form)
      await send('POST', 'service', ofService(s))
      location.hash = serviceLink(s, { tab: 'settings' })
      say(t('service.created', { service: plain(s.service) }))
    },
  })
}
