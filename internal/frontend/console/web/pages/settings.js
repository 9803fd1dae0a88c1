import { html, nothing } from '../lit/lit-html.js'
import { lines, readMetadata } from '../actions.js'
import { get, ofService, send } from '../api.js'
import { metadataWords, ofService as serviceCommand } from '../commands.js'
import { t } from '../i18n.js'
import { revealMetadata } from '../metadata.js'
import { placeOf } from '../namespace.js'
import { mayChange } from '../rights.js'
import { link } from '../route.js'
import { ask, command, fault, name, plain, say } from '../ui.js'

// settings is the tab with the settings of a service and its clusters.
export default function settings(s, _, update) {
  let now
  let error
  let problem
  let equivalent = '' // the command line that saves the same changes
  const read = async () => {
    try {
      now = await get('service', ofService(s))
    } catch (e) {
      error = e
    }
    update()
  }
  // The fields keep what was typed into them until the form is reset. A later save would write that back.
  const show = (saved, form) => {
    now = saved
    equivalent = ''
    update(() => form.reset())
  }
  const save = async (event) => {
    event.preventDefault()
    problem = undefined
    try {
      show(await send('PATCH', 'service', ofService(s), changes(event.target, now)), event.target)
      say(t('saved'))
    } catch (e) {
      problem = e
    }
    update()
  }
  const entered = (event) => {
    equivalent = commandOf(s, event.currentTarget, now)
    update()
  }
  read()
  return {
    get error() { return error },
    // An update would overwrite the user's input, so this only notices whether the service exists.
    async refresh() {
      if (!now) return
      error = await get('service', ofService(s)).then(() => undefined, (e) => e.status === 404 ? e : error)
      update()
    },
    render: () => now ? html`
      <form class="card" @submit=${save} @input=${entered}><fieldset ?disabled=${!mayChange(s)}>
        <label>${t('threshold')}<input name="protectThreshold" type="number" min="0" max="1" step="any" required value=${now.protectThreshold}></label>
        <p class="muted">${t('threshold.why')}</p>
        <label>${t('selector')}<input name="selector" value=${now.selector} spellcheck="false" placeholder=${t('example', { text: 'CONSUMER.label.zone = PROVIDER.label.zone' })}></label>
        <label>${t('metadata')}<textarea name="metadata" rows="4" spellcheck="false" .defaultValue=${lines(now.metadata)}></textarea></label>
        <label class="check"><input type="checkbox" name="disabled" ?checked=${now.disabled}>${t('service.disabled')}</label>
        ${command(equivalent)}
        ${fault(problem)}
        ${mayChange(s) ? html`<footer><button type="button" class="danger" @click=${() => remove(s)}>${t('service.delete')}</button><button class="primary">${t('save')}</button></footer>` : nothing}
      </fieldset>${revealMetadata([now.metadata])}</form>
      ${now.clusters.length ? html`<section><h2>${t('clusters')}</h2><table class="plain">
        <thead><tr><th>${t('cluster')}</th><th>${t('probe')}</th><td></td></tr></thead>
        <tbody>${now.clusters.map((c) => html`<tr><td>${name(c.name)}</td><td>${probe(c)}</td>
          <td class="number">${mayChange(s) ? html`<button @click=${() => change(s, c, (a) => { now = { ...now, clusters: a.clusters }; update() })}>${t('change')}</button>` : nothing}</td></tr>`)}</tbody></table>
        <p class="muted">${t('probe.why')}</p></section>`
        : html`<section><h2>${t('probe')}</h2><p class="muted">${t('probe.why')} ${t('probe.later')}</p></section>`}` : nothing,
  }
}

// changes returns only the fields of the form that differ from the settings, so that saving
// does not undo what somebody else has changed meanwhile.
function changes(element, now) {
  const form = new FormData(element)
  const fields = {}
  if (Number(form.get('protectThreshold')) !== now.protectThreshold) fields.protectThreshold = form.get('protectThreshold')
  if (form.get('selector') !== now.selector) fields.selector = form.get('selector')
  if (form.has('disabled') !== now.disabled) fields.disabled = form.has('disabled')
  const metadata = readMetadata(form.get('metadata'), now.metadata)
  if (Object.keys(metadata).length) fields.metadata = JSON.stringify(metadata)
  return fields
}

function commandOf(s, element, now) {
  try {
    const c = changes(element, now)
    const flags = Object.entries({ 'protect-threshold': c.protectThreshold, selector: c.selector, disabled: c.disabled })
      .filter(([, value]) => value !== undefined).map(([flag, value]) => `--${flag}=${value}`)
    for (const word of metadataWords(JSON.parse(c.metadata ?? '{}'))) flags.push(`--metadata=${word}`)
    return flags.length ? serviceCommand(['service', 'set'], s, {}, flags) : ''
  } catch {
    return '' // a line of the metadata is not complete
  }
}

function probe(c) {
  const port = c.port ? t('probe.port', { port: String(c.port) }) : t('probe.own')
  return html`${t(`probe.${c.probe}`)}${c.probe === 'none' ? nothing : html` <small>${port} ${c.probe === 'http' ? plain(c.path ?? '') : ''}</small>`}`
}

function change(s, c, changed) {
  ask({
    title: t('probe.title', { cluster: plain(c.name) }),
    place: placeOf(s),
    action: t('save'),
    body: () => html`
      <label>${t('probe')}<select name="probe">${['tcp', 'http', 'none'].map((kind) => html`<option value=${kind} ?selected=${kind === c.probe}>${t(`probe.${kind}`)}</option>`)}</select></label>
      <label>${t('probe.port.field')}<input name="port" type="number" min="0" max="65535" value=${c.port}></label>
      <label>${t('probe.path')}<input name="path" value=${c.path ?? ''} placeholder=${t('example', { text: '/healthz' })}></label>
      <label>${t('probe.status')}<input name="status" type="number" min="0" max="599" value=${c.status ?? 200}></label>`,
    command: (form) => serviceCommand(['service', 'probe'], s, { cluster: c.name === 'DEFAULT' ? '' : c.name, kind: form.get('probe'), port: form.get('port'),
      ...(form.get('probe') === 'http' ? { path: form.get('path'), status: form.get('status') } : {}) }),
    async run(form) {
      // Only changed fields are sent, as for the settings. Another kind of probe begins without a path and a status.
      const shown = { probe: c.probe, port: c.port, path: c.path ?? '', status: c.status ?? 200 }
      const fields = [...form].filter(([field]) => form.get('probe') === 'http' || field === 'probe' || field === 'port')
        .filter(([field, value]) => value !== String(shown[field]) || field !== 'port' && form.get('probe') !== c.probe)
      changed(await send('PATCH', 'cluster', { ...ofService(s), cluster: c.name }, fields))
      say(t('saved'))
    },
  })
}

function remove(s) {
  ask({
    title: t('service.delete.title', { service: plain(s.service) }),
    place: placeOf(s),
    action: t('delete'),
    danger: true,
    body: () => html`<p>${t('service.delete.why')}</p>`,
    command: () => serviceCommand(['service', 'delete'], s),
    async run() {
      await send('DELETE', 'service', ofService(s))
      location.hash = link('services')
      say(t('service.deleted', { service: plain(s.service) }))
    },
  })
}
