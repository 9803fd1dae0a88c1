import { html, nothing } from '../lit/lit-html.js'
import { namespace } from '../about.js'
import { get, ofService, send } from '../api.js'
import { ofService as command } from '../commands.js'
import { number, short, t, when } from '../i18n.js'
import { ProblemReader } from '../problems.js'
import { rewrite, serviceLink } from '../route.js'
import { may } from '../rights.js'
import { Rows } from '../rows.js'
import { scope } from '../session.js'
import { ask, fault, health, name, place, plain, say, search } from '../ui.js'
import { welcome } from '../welcome.js'
import { available, namespaceOptions, placeCell, placeHeader, sorter } from '../widgets.js'

const steady = ['name', 'problems'] // orders in which rows seldom move

export default function services(to, update) {
  let query = Object.fromEntries(to.query)
  const rows = new Rows('services', async (offset, limit) => {
    const a = await get('services', { namespace, ...query, order: query.order || 'problems', offset, limit })
    return { items: a.services, total: a.total }
  }, (s) => `${s.namespace} ${s.group} ${s.service}`, update)
  const set = (changes) => {
    query = { ...query, ...changes }
    rewrite(changes)
    rows.restart()
    update()
  }
  // In other orders, rows would move while users read them.
  const refresh = () => { if (rows.total === undefined || !query.order || steady.includes(query.order)) rows.refresh() }
  const problems = new ProblemReader({ namespace, kind: 'service-down,service-degraded', limit: '1' }, (changed) => changed && refresh())
  return {
    follow: scope(),
    title: () => t('services'),
    refresh,
    turn(next) {
      query = Object.fromEntries(next.query)
      rows.restart()
    },
    stop() {
      problems.stop()
      rows.stop()
    },
    render: () => html`
      <div class="head"><h1 tabindex="-1">${t('services')}</h1>${may('w', 'naming', namespace) ? html`<button @click=${create}>${t('service.create')}</button>` : nothing}</div>
      <form class="filters" role="search" @submit=${(event) => event.preventDefault()}>
        ${search(query.search ?? '', t('services.search'), (text) => set({ search: text }))}
        <input name="group" .value=${query.group ?? ''} placeholder=${t('group')} aria-label=${t('group')} spellcheck="false" @input=${(event) => set({ group: event.target.value.trim() })}>
        <label class="check"><input type="checkbox" name="problems" .checked=${query.problems === 'true'} @change=${(event) => set({ problems: event.target.checked ? 'true' : '' })}>${t('services.problems')}</label>
        ${query.order && !steady.includes(query.order) ? html`<button type="button" @click=${() => rows.restart()}>${t('refresh')}</button>` : nothing}
        <output>${rows.total === undefined ? '' : t('services.count', { n: rows.total })}</output>
      </form>
      ${fault(rows.error)}
      ${rows.total !== 0 ? list(rows, sorter(query, 'problems', set)) : query.search || query.problems || query.group ? html`<p class="empty">${t('services.none')}</p>` : welcome()}`,
  }
}

function list(rows, header) {
  return html`<table id="services" class="long" aria-rowcount=${(rows.total ?? 0) + 1}>
    <thead><tr>${header('name', t('service'), 'main')}${placeHeader()}${header('instances', t('instances'), 'share')}${header('problems', t('health'), 'health wide')}
      ${header('subscribers', t('subscribers'), 'number wide')}${header('changed', t('changed'), 'time wider')}</tr></thead>
    ${rows.body((s, i) => html`<tr aria-rowindex=${i + 2}>
      <td class="main"><a class="title" href=${serviceLink(s)} title=${plain(s.service)}>${name(s.service)}</a><span class="narrow">${place(s)}</span></td>
      ${placeCell(s)}
      <td>${available(s)}</td>
      <td class="health wide"><div class="marks">${health(s)}</div></td>
      <td class="number wide">${number(s.subscribers)}</td>
      <td class="time wider" title=${when(s.changed)}>${short(s.changed)}</td></tr>`)}
  </table>`
}

function create() {
  const read = (form) => ({ namespace: form.get('namespace') || 'public', group: form.get('group') || 'DEFAULT_GROUP', service: form.get('service') ?? '' })
  ask({
    title: t('service.create'),
    action: t('create'),
    body: () => html`<p class="muted">${t('service.create.why')}</p>
      <label>${t('service')}<input name="service" required></label>
      <label>${t('group')}<input name="group" value="DEFAULT_GROUP"></label>
      <label>${t('namespace')}<select name="namespace">${namespaceOptions(namespace, (id) => may('w', 'naming', id))}</select></label>`,
    command: (form) => command(['service', 'create'], { ...read(form), service: form.get('service') || 'SERVICE' }),
    async run(form) {
      const s = read(form)
      await send('POST', 'service', ofService(s))
      location.hash = serviceLink(s, { tab: 'settings' })
      say(t('service.created', { service: plain(s.service) }))
    },
  })
}
