import { html, nothing } from '../lit/lit-html.js'
import { chooseNamespace, namespace, readAbout } from '../about.js'
import { get, send } from '../api.js'
import { rollcall } from '../commands.js'
import { askToConfirm } from '../confirm.js'
import { number, t } from '../i18n.js'
import { Refresher } from '../live.js'
import { namespaceBadge, placeOf } from '../namespace.js'
import { consequences, notices } from '../notices.js'
import { link } from '../route.js'
import { ask, fault, plain, say, show } from '../ui.js'

export default function namespaces(_, update) {
  let list
  let error
  const set = (answer) => {
    if (list && JSON.stringify(list.map((n) => n.name)) !== JSON.stringify(answer.namespaces.map((n) => n.name))) readAbout()
    list = answer.namespaces
    update()
  }
  const refresher = new Refresher(async () => {
    try {
      set(await get('namespaces'))
      error = undefined
    } catch (e) {
      error = e
      update()
    }
  })
  return {
    follow: {},
    title: () => t('namespaces'),
    refresh: () => refresher.request(),
    stop: () => refresher.stop(),
    render: () => html`<div class="head"><h1 tabindex="-1">${t('namespaces')}</h1><button class="primary" @click=${() => edit(undefined, set)}>${t('namespace.create')}</button></div>
      ${fault(error)}
      ${list ? html`<table class="plain"><thead><tr><th>${t('namespace')}</th><th>${t('id')}</th><th class="number">${t('services.noun')}</th><th class="number">${t('configs.noun')}</th><td></td></tr></thead>
        <tbody>${list.map((n) => html`<tr>
          <td><a href=${link('services', [], { namespace: n.id })}>${namespaceBadge(n.id, plain(n.name))}</a> <small>${plain(n.description ?? '')}${n.listed ? nothing : t('namespace.unlisted')}</small></td>
          <td><code>${plain(n.id)}</code></td><td class="number" data-label=${t('services.noun')}>${number(n.services)}</td>
          <td class="number" data-label=${t('configs.noun')}><a href=${link('configs', [], { namespace: n.id })}>${number(n.configs ?? 0)}</a></td>
          <td class="number">${n.id === 'public' || !n.listed ? nothing : html`<button @click=${() => edit(n, set)}>${t('change')}</button> <button class="danger" @click=${() => remove(n, set)}>${t('delete')}</button>`}</td></tr>`)}</tbody></table>` : nothing}`,
  }
}

function edit(n, set) {
  let id = ''
  let shown // what a new namespace with this ID would inherit
  let startClean = false
  const review = async () => {
    const asked = id
    const preview = await get('consequences/namespace', { of: 'create', namespace: asked })
    if (asked === id) shown = preview
  }
  const rename = (event) => {
    id = event.target.value
    shown = undefined
    startClean = false
  }
  const inheritance = () => html`${consequences(shown)}${shown.objections ? html`
    <label class="check"><input type="checkbox" name="startClean" @input=${(event) => { startClean = event.target.checked }}> ${t('namespace.clean')}</label>
    ${startClean ? html`<p class="banner warn" role="alert">${t('namespace.clean.why')}</p>${notices(shown.objections)}` : nothing}` : nothing}`
  ask({
    title: n ? t('namespace.change', { name: plain(n.name) }) : t('namespace.create'),
    place: n && placeOf({ namespace: n.id }),
    action: t(n ? 'save' : 'create'),
    body: () => html`
      ${n ? nothing : html`<label>${t('id')}<input name="id" pattern="[A-Za-z0-9_\\-]{1,64}" title=${t('namespace.id.rule')} placeholder=${t('namespace.id')} @input=${rename}><small>${t('namespace.id.rule')}</small></label>`}
      <label>${t('name')}<input name="name" required value=${n?.name ?? ''}></label>
      <label>${t('description')}<input name="description" value=${n?.description ?? ''}></label>${shown ? inheritance() : nothing}`,
    review,
    objections: () => startClean ? [] : shown?.objections ?? [],
    command: (form, accept) => rollcall(['namespaces', n ? 'rename' : 'add', n?.id ?? (form.get('id') || 'ID')],
      { name: form.get('name'), description: form.get('description') === n?.description ? '' : form.get('description'), 'start-clean': startClean, accept }),
    async run(form, accept) {
      if (id && !shown) {
        await review()
        if (!shown || shown.notices.length) return false
      }
      const fields = { name: form.get('name'), description: form.get('description') }
      const answer = await (n ? send('PUT', `namespaces/${encodeURIComponent(n.id)}`, {}, fields) : send('POST', 'namespaces', { id, startClean, ifPlan: shown?.plan }, { ...fields, accept }))
      set(answer)
      say(t('saved'))
      const news = answer.notices?.filter((notice) => notice.warning && !shown?.notices.some((seen) => seen.text === notice.text))
      if (news?.length) show(t('namespace.access'), notices(news))
      return true
    },
  })
}

function remove(n, set) {
  askToConfirm({
    title: t('namespace.delete', { name: plain(n.name) }),
    place: placeOf({ namespace: n.id }),
    action: t('delete'),
    danger: true,
    preview: () => get('consequences/namespace', { of: 'delete', namespace: n.id }),
    ready: (shown) => !shown.blocked,
    body: consequences,
    command: () => rollcall(['namespaces', 'delete', n.id]),
    async run(_, ifPlan) {
      const answer = await send('DELETE', `namespaces/${encodeURIComponent(n.id)}`, { ifPlan })
      if (namespace === n.id) chooseNamespace('*')
      set(answer)
      say(t('deleted'))
    },
  })
}
