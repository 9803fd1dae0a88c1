// The map of a namespace, as a picture or as a table. A selected application is shown with its callers and callees.

/** @import { Incident, Query, Route, Update } from '../types.js' */
/** @import { App, AppMap, Apps } from './types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { namespace } from '../about.js'
import { get } from '../api.js'
import { t } from '../i18n.js'
import { Poller } from '../poller.js'
import { incidentList, ProblemReader } from '../problems.js'
import { link } from '../route.js'
import { fault, mark, name, place, search } from '../ui.js'
import { welcome } from '../welcome.js'
import { appHealth, appLink, appSize, idOf, mapLink, stateOf } from './common.js'
import { neighbours, worstOutage } from './neighbours.js'
import { mapLegend, outages, Picture } from './picture.js'

const limit = 500 // applications
const few = 8 // results of a search

/**
 * Draws the tabs of the dependencies.
 * @param {string} current
 * @param {Query} [selection]
 */
export function mapTabs(current, selection = {}) {
  const tabs = { picture: link('map', [], { ...selection, view: '' }), table: link('map', [], { ...selection, view: 'table' }), services: link('calls') }
  return html`<nav class="tabs" aria-label=${t('calls')}>${Object.entries(tabs).map(([key, href]) => html`
    <a href=${href} aria-current=${key === current ? 'page' : nothing}>${t(`map.view.${key}`)}</a>`)}</nav>`
}

/**
 * @param {Route} to
 * @param {Update} update
 */
export default function map(to, update) {
  /** @type {Query} */
  let query = Object.fromEntries(to.query)
  let text = ''
  /** @type {Apps | undefined} */
  let found
  const picture = new Picture(update)
  /** @type {Poller<{ map: AppMap, selected: string }>} */
  const reader = new Poller(async () => {
    const { application = '', group = '', selectedNamespace } = query
    const answer = await get('applications/map', { namespace, application, group, selectedNamespace, limit })
    return { map: answer, selected: idOf({ namespace: selectedNamespace ?? namespace, group, application }) }
  }, () => update(showSelection))
  let shownSelection = ''
  // The box that the user has chosen is gone, and may have been far down the page.
  const showSelection = () => {
    const selected = reader.answer?.selected ?? ''
    if (shownSelection && selected !== shownSelection) {
      scrollTo(0, 0)
      document.getElementById('impact')?.focus({ preventScroll: true })
    }
    shownSelection = selected
  }
  const problems = new ProblemReader({ namespace, limit: '100' }, (changed) => changed ? reader.now() : query.application && update())
  let timer = 0
  /** @param {string} typed */
  const find = (typed) => {
    text = typed
    clearTimeout(timer)
    timer = window.setTimeout(async () => {
      const answer = typed.trim() ? await get('applications', { namespace, search: typed.trim(), limit: few }).catch(() => undefined) : undefined
      if (typed === text) found = answer
      update()
    }, 150)
    update()
  }
  const unselected = () => link('map', [], { namespace, view: query.view })
  /** @param {App} a */
  const select = (a) => mapLink(a, namespace, query.view)
  /** @param {Event} event */
  const selectFirst = (event) => {
    event.preventDefault()
    if (found?.total) location.hash = select(found.applications[0])
  }
  return {
    title: () => t('calls'),
    refresh: () => reader.request(),
    /** @param {Route} next */
    turn(next) {
      query = Object.fromEntries(next.query)
      if (text) find('')
      found = undefined
      reader.now()
    },
    stop() {
      clearTimeout(timer)
      reader.stop()
      problems.stop()
    },
    render() {
      const { map: m, selected = '' } = reader.answer ?? {}
      const chosen = m?.applications.find((a) => idOf(a) === selected)
      const incidents = (problems.answer?.incidents ?? []).filter((p) => chosen && isOf(p, chosen))
      const isTable = query.view === 'table'
      /** @param {AppMap} shown */
      const drawing = (shown) => chosen ? neighbours(shown, chosen, (a) => a === chosen ? appLink(a) : select(a))
        : html`${picture.isGrid ? worstOutage(shown, select) : nothing}${picture.render(shown, select)}`
      return html`<h1 tabindex="-1">${t('calls')}</h1>${mapTabs(isTable ? 'table' : 'picture', query)}
        ${fault(reader.error)}
        ${m?.total === 0 ? welcome() : nothing}
        ${m?.total ? html`<form class="filters" role="search" @submit=${selectFirst}>${search(text, t('applications.search'), find)}
            <output>${extent(m)}</output></form>
          ${found ? matches(found, select) : nothing}
          <section class="card map-card">
            <div id="impact" tabindex="-1" aria-live="polite">${impact(m, chosen, select, unselected())}</div>
            ${incidentList(incidents, problems.answer?.time ?? 0, () => reader.now())}
            ${isTable ? nothing : html`${drawing(m)}${mapLegend()}`}</section>
          ${isTable ? table(m, select) : nothing}` : nothing}`
    },
  }
}

/**
 * Says how many of the applications the map shows.
 * @param {AppMap} m
 */
function extent(m) {
  const counts = { n: m.applications.length, all: m.total }
  return t(counts.n < counts.all ? 'map.part' : 'applications.count', counts)
}

/**
 * Draws the results of a search.
 * @param {Apps} found
 * @param {(a: App) => string} select
 */
function matches(found, select) {
  return html`<p id="map-found" class="choices" role="status">${found.total ? found.applications.map((a) => chip(a, select(a))) : t('applications.none')}
    ${more(found.total - few)}</p>`
}

/** @param {number} n how many are left out */
const more = (n) => n > 0 ? html`<span class="muted">${t('and.more.search', { n })}</span>` : nothing

/**
 * @param {Incident} p
 * @param {App} a
 */
function isOf(p, a) {
  return p.application === a.application && p.service?.namespace === a.namespace && p.service.group === a.group
}

/**
 * @param {App} a
 * @param {string} href
 */
function chip(a, href) {
  return html`<a class="chip" href=${href}>${mark(stateOf(a).tone, name(a.application))}${place(a)}</a>`
}

/**
 * Says whom an outage of the selected application affects, or else whom the present outages affect.
 * @param {AppMap} m
 * @param {App | undefined} chosen
 * @param {(a: App) => string} select
 * @param {string} unselected
 */
function impact(m, chosen, select, unselected) {
  if (!chosen) return html`<p>${m.applications.some((a) => a.down) ? outages(m, select) : html`<span class="muted">${t('map.choose')}</span>`}</p>`
  return html`<div class="head"><h2>${name(chosen.application)}</h2><p class="marks">${appSize(chosen)}${appHealth(chosen)}</p>
      <div class="actions"><a class="button" href=${appLink(chosen)}>${t(chosen.group ? 'map.open' : 'clients')}</a><a class="button" href=${unselected}>${t('map.clear')}</a></div></div>
    ${m.affected ? html`<p>${t(chosen.down ? 'map.impact.now' : 'map.impact', { n: m.affected, direct: chosen.callers })}</p>` : nothing}`
}

/**
 * @param {AppMap} m
 * @param {(a: App) => string} select
 */
function table(m, select) {
  const byCallee = Map.groupBy(m.calls, (call) => call.to)
  const byCaller = Map.groupBy(m.calls, (call) => call.from)
  /** @type {(a: App, indexes: number[], total: number) => unknown} */
  const names = (a, indexes, total) => html`${indexes.slice(0, few).map((i, n) => html`${n ? ', ' : ''}<a href=${select(m.applications[i])}>${name(m.applications[i].application)}</a>`)}
    ${total > Math.min(indexes.length, few) ? html`<small><a href=${appLink(a)}>${t('and.more', { n: total - Math.min(indexes.length, few) })}</a></small>` : nothing}`
  return html`<table id="map-table" class="plain">
    <thead><tr><th>${t('app')}</th><th>${t('processes')}</th><th>${t('health')}</th><th>${t('app.callers')}</th><th>${t('app.callees')}</th></tr></thead>
    <tbody>${m.applications.map((a, i) => html`<tr><td><a href=${select(a)}>${name(a.application)}</a> ${place(a)}</td><td class="fit">${appSize(a)}</td>
      <td>${appHealth(a)} ${a.distance ? html`<span class="badge ${a.distance === 1 ? 'warn' : ''}">${t(a.distance === 1 ? 'map.affected' : 'map.affected.indirectly')}</span>` : nothing}</td>
      <td data-label=${a.callers ? t('app.callers') : nothing}>${names(a, byCallee.get(i)?.map((call) => call.from) ?? [], a.callers + (a.hiddenCallers ?? 0))}</td>
      <td data-label=${a.callees ? t('app.callees') : nothing}>${names(a, byCaller.get(i)?.map((call) => call.to) ?? [], a.callees + (a.hiddenCallees ?? 0))}</td></tr>`)}</tbody></table>`
}
