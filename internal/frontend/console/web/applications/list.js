// The list of applications.

/** @import { FieldEvent, Query, Route, Update } from '../types.js' */
/** @import { App, Apps } from './types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { namespace } from '../about.js'
import { get } from '../api.js'
import { number, t } from '../i18n.js'
import { namespaceBadge } from '../namespace.js'
import { Poller } from '../poller.js'
import { ProblemReader } from '../problems.js'
import { may } from '../rights.js'
import { link, rewrite } from '../route.js'
import { fault, name, place, plain, search } from '../ui.js'
import { welcome } from '../welcome.js'
import { changeAddress } from './address.js'
import { appHealth, appLink, appSize } from './common.js'
import { MaintenanceCard } from './maintenance.js'
import { TimelineCard } from './timeline.js'

const page = 100 // rows

/**
 * @param {Route} to
 * @param {Update} update
 */
export default function applications(to, update) {
  /** @type {Query} */
  let query = Object.fromEntries(to.query)
  let limit = page
  /** @type {Poller<Apps>} */
  const list = new Poller(() => get('applications', { namespace, search: query.search, problems: query.problems, limit }), update)
  const timeline = new TimelineCard({ namespace }, update)
  const readAgain = () => {
    list.now()
    maintenance.now()
  }
  const maintenance = new MaintenanceCard(update, readAgain)
  const problems = new ProblemReader({ namespace, limit: '1' }, (changed) => {
    if (!changed) return
    list.now()
    timeline.soon()
  })
  /** @param {Query} changes */
  const set = (changes) => {
    query = { ...query, ...changes }
    limit = page
    rewrite(changes)
    list.now()
  }
  const showMore = () => {
    limit += 5 * page
    list.now()
  }
  const isFiltered = () => query.search || query.problems
  /** @param {Apps} answer */
  const results = (answer) => {
    if (answer.total) return table(answer.applications)
    return isFiltered() ? html`<p class="empty">${t('applications.none')}</p>` : welcome()
  }
  return {
    title: () => t('applications'),
    refresh() {
      list.request()
      maintenance.request()
    },
    /** @param {Route} next */
    turn(next) {
      query = Object.fromEntries(next.query)
      list.now()
    },
    stop() {
      list.stop()
      timeline.stop()
      maintenance.stop()
      problems.stop()
    },
    render() {
      const { answer } = list
      const isEmpty = answer?.total === 0
      return html`<div class="head"><h1 tabindex="-1">${t('applications')}</h1>
          <div class="actions"><a class="button" href=${link('map')}>${t('map.show')}</a>
            ${may('w', 'naming') ? html`<button @click=${() => changeAddress({ done: readAgain })}>${t('address.open')}</button>` : nothing}</div></div>
        ${maintenance.render()}
        <form class="filters" role="search" @submit=${(/** @type {Event} */ event) => event.preventDefault()}>
          ${search(query.search ?? '', t('applications.search'), (/** @type {string} */ text) => set({ search: text }))}
          <label class="check"><input type="checkbox" name="problems" .checked=${query.problems === 'true'}
            @change=${(/** @type {FieldEvent} */ event) => set({ problems: event.target.checked ? 'true' : '' })}>${t('services.problems')}</label>
          <output>${answer ? `${t('applications.count', { n: answer.total })} · ${t('app.available', { n: answer.processes.available, all: answer.processes.total })}` : ''}</output>
        </form>
        ${fault(list.error)}
        ${answer ? results(answer) : nothing}
        ${answer && answer.total > answer.applications.length ? html`<p class="more"><button @click=${showMore}>${t('applications.more')}</button></p>` : nothing}
        ${!answer || isEmpty && !isFiltered() ? nothing : timeline.render()}`
    },
  }
}

/** @param {App[]} list */
function table(list) {
  return html`<table id="applications" class="long">
    <thead><tr><th class="main">${t('app')}</th>${namespace === '*' ? html`<th class="home wide">${t('namespace')}</th>` : nothing}<th class="share">${t('processes')}</th><th class="health wide">${t('health')}</th>
      <th class="number wide">${t('services.noun')}</th><th class="number wide">${t('app.callers')}</th><th class="number wider">${t('app.callees')}</th></tr></thead>
    <tbody>${list.map((a) => html`<tr>
      <td class="main"><a class="title" href=${appLink(a)} title=${plain(a.application)}>${name(a.application)}</a><span class="narrow">${place(a)}</span><div class="wide">${place({ group: a.group })}</div></td>
      ${namespace === '*' ? html`<td class="wide">${namespaceBadge(a.namespace)}</td>` : nothing}
      <td>${appSize(a)}</td><td class="health wide"><div class="marks">${appHealth(a)}</div></td>
      <td class="number wide">${number(a.services)}</td><td class="number wide">${number(a.callers + (a.hiddenCallers ?? 0))}</td><td class="number wider">${number(a.callees + (a.hiddenCallees ?? 0))}</td></tr>`)}</tbody></table>`
}
