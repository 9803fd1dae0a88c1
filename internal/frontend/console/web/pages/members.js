import { html, nothing } from '../lit/lit-html.js'
import { get } from '../api.js'
import { number, t } from '../i18n.js'
import { Refresher } from '../live.js'
import { fault, mark, plain } from '../ui.js'

const pause = 5e3 // between updates

export default function members(_, update) {
  let list
  let error
  const refresher = new Refresher(async () => {
    try {
      list = (await get('members')).members
      error = undefined
    } catch (e) {
      error = e
    }
    update()
  })
  const timer = setInterval(() => refresher.request(), pause)
  return {
    title: () => t('members'),
    refresh: () => refresher.request(),
    stop() {
      clearInterval(timer)
      refresher.stop()
    },
    render: () => html`<h1 tabindex="-1">${t('members')}</h1>${fault(error)}
      ${list ? html`<table class="plain"><thead><tr><th>${t('address')}</th><th>${t('state')}</th><th>${t('role')}</th><th class="number">${t('member.lag')}</th></tr></thead>
        <tbody>${list.map((m) => html`<tr><td><span class="address">${plain(m.server || m.address)}</span> ${m.self ? html`<small>${t('member.self')}</small>` : nothing}</td>
          <td>${mark(m.state === 'up' ? 'ok' : 'bad', t(`member.${m.state}`))}</td><td>${t(`member.${m.role}`)}</td><td class="number">${number(m.lag)}</td></tr>`)}</tbody></table>` : nothing}`,
  }
}
