import { html, nothing } from '../lit/lit-html.js'
import { get, send } from '../api.js'
import { backups } from '../backups.js'
import { rollcall } from '../commands.js'
import { ago, has, language, number, t } from '../i18n.js'
import { Refresher } from '../live.js'
import { sentence } from '../problems.js'
import { self } from '../session.js'
import { sitesPanel } from '../sites.js'
import { ask, fault, mark, plain, say } from '../ui.js'

const pause = 5e3 // between updates

const textsOf = (problem) => language === 'zh' && problem.zh || problem

export default function members(_, update) {
  let answer
  let backupStatus
  let sites
  let error
  const refresher = new Refresher(async () => {
    try {
      [answer, sites] = await Promise.all([get('members'), get('sites')])
      backupStatus = self.admin ? await get('backups/status') : undefined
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
      ${answer?.members.length > 1 ? html`<p>${!answer.leader ? mark('bad', t('cluster.leaderless')) : mark(answer.tolerates ? 'ok' : 'warn', t(answer.tolerates ? 'members.tolerates' : 'members.fragile', { n: answer.tolerates }))}</p>` : nothing}
      ${answer ? html`<table class="plain"><thead><tr><th>${t('address')}</th><th>${t('state')}</th><th>${t('role')}</th><th>${t('version')}</th>
        <th class="number">${t('clients')}</th><th class="number">${t('member.lag')}</th><th>${t('member.seen')}</th><td></td></tr></thead>
        <tbody>${answer.members.map((m) => row(m, answer.members.length > 1, refresher))}</tbody></table>` : nothing}
      ${answer?.members.flatMap((m) => (m.problems ?? []).map((p) => html`<p class="banner warn"><strong>${plain(m.server || m.address)}${has(`problem.${p.kind}`) ? ` · ${t(`problem.${p.kind}`)}` : ''}</strong><br>${sentence(textsOf(p).text)}<br>${sentence(textsOf(p).advice ?? '')}</p>`))}
      ${backups(backupStatus)}
      ${sitesPanel(sites)}`,
  }
}

function row(m, clustered, refresher) {
  const up = m.state === 'up'
  const server = plain(m.server || m.address)
  const drain = () => ask({
    title: t('member.drain.title', { server }),
    action: t('member.drain'),
    body: () => html`<p>${t('member.drain.why')}</p>`,
    command: () => rollcall(['members', 'drain', m.id]),
    async run() {
      say(t('member.drain.done', await send('POST', `members/${encodeURIComponent(m.id)}/drain`)))
      refresher.request()
    },
  })
  return html`<tr><td><span class="address">${server}</span> ${m.self ? html`<span class="badge">${t('member.self')}</span>` : nothing}<br><small class="data">${plain(m.id)}</small></td>
    <td>${mark(up ? 'ok' : 'bad', t(`member.${m.state}`))}${m.drained ? mark('off', t('member.drained')) : nothing}</td><td>${t(`member.${m.role}`)}</td><td data-label=${t('version')}>${m.version && m.version !== 'unknown' ? plain(m.version) : '–'}</td>
    <td class="number" data-label=${t('clients')}>${up && m.clients !== undefined ? number(m.clients) : '–'}</td><td class="number" data-label=${t('member.lag')}>${up ? number(m.lag) : '–'}</td>
    <td data-label=${t('member.seen')}>${m.self || !m.seen ? '–' : ago(Date.now() - m.seen)}</td>
    <td class="number">${self.admin && clustered && up && !m.drained ? html`<button @click=${drain}>${t('member.drain')}</button>` : nothing}</td></tr>`
}
