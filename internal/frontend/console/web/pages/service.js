import { html, nothing } from '../lit/lit-html.js'
import { namespaceName } from '../about.js'
import history from '../history/page.js'
import { t } from '../i18n.js'
import { namespaceBadge } from '../namespace.js'
import { problemList, ProblemReader } from '../problems.js'
import { link, serviceLink } from '../route.js'
import { fault, health, name, plain } from '../ui.js'
import { available } from '../widgets.js'
import instances from './instances.js'
import settings from './settings.js'
import subscribers from './subscribers.js'
import why from './why.js'

// inside makes a tab of a page that has a body without its heading.
const inside = (page) => (s, query, update) => {
  const p = page({ parts: [s.namespace, s.group, s.service], query }, update)
  return { ...p, render: p.body }
}

const tabs = { instances, subscribers, history: inside(history), why: inside(why), settings }

export default function service(to, update) {
  const [namespace, group, own] = to.parts
  const s = { namespace, group, service: own ?? '' }
  let tab
  let chosen
  let summary
  const choose = (next) => {
    const wanted = tabs[next.query.get('tab')] ? next.query.get('tab') : 'instances'
    if (wanted === chosen) {
      if (wanted === 'history') tab.turn(next)
      return
    }
    tab?.stop?.()
    chosen = wanted
    tab = tabs[wanted](s, next.query, update, (a) => { summary = a })
    if (wanted !== 'instances') summary = undefined // only this tab keeps it up to date
  }
  choose(to)
  const problems = new ProblemReader(s, (changed) => changed ? tab.refresh() : update())
  return {
    follow: { namespace, group, service: s.service },
    title: () => plain(s.service),
    refresh: () => tab.refresh(),
    turn(next) {
      choose(next)
      tab.refresh()
    },
    stop() {
      problems.stop()
      tab.stop?.()
    },
    render: () => html`
      <nav class="path" aria-label=${t('path')}><a href=${link('services')}>${t('services')}</a> /
        <a href=${link('services', [], { namespace })}>${name(namespaceName(namespace))}</a> / ${name(group)}</nav>
      <div class="head"><h1 tabindex="-1">${name(s.service)}</h1>${namespaceBadge(namespace)}${summary ? html`<p class="marks">${available(summary)}${health(summary)}</p>` : nothing}</div>
      ${problemList(problems.answer)}
      <nav class="tabs" aria-label=${t('service')}>
        ${Object.keys(tabs).map((key) => html`<a href=${serviceLink(s, { tab: key === 'instances' ? '' : key })} aria-current=${key === chosen ? 'page' : nothing}>${t(key)}</a>`)}
      </nav>
      ${missing(tab.error)}
      ${tab.error ? nothing : tab.render()}`,
  }
}

// missing shows the error of a service that does not exist, with links to services of the same name in
// other groups and namespaces.
function missing(error) {
  return html`${fault(error)}${error?.elsewhere?.length ? html`<p>${t('elsewhere')}</p>
    <ul>${error.elsewhere.map((s) => html`<li><a href=${serviceLink(s)}>${name(`${s.group}@@${s.service}`)}</a> ${namespaceBadge(s.namespace)}</li>`)}</ul>` : nothing}`
}
