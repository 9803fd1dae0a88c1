// The actions for instances, with their dialogs: drain, undrain, weight, enable, disable, metadata,
// deregister, reset.

import { html } from './lit/lit-html.js'
import { get, ofService, send } from './api.js'
import { metadataWords, ofInstances } from './commands.js'
import { number, t } from './i18n.js'
import { revealMetadata, shownValue, unmasked } from './metadata.js'
import { drainedMessage, maintained, withObstacles } from './instance.js'
import { lifetime } from './lifetime.js'
import { placeOf } from './namespace.js'
import { remaining } from './remaining.js'
import { mayChange } from './rights.js'
import { link } from './route.js'
import { rowAction } from './rowactions.js'
import { ask, endpoint, foldedList, name, plain, say } from './ui.js'

export function keyOf(i) {
  return `${endpoint(i)}/${i.cluster}`
}

const most = 1000 // instances in one request; the server's limit

// sendAll changes instances with as many requests as it needs, and returns the answers.
async function sendAll(method, s, instances, values = {}, path = 'instances') {
  const answers = []
  for (let i = 0; i < instances.length; i += most) {
    const part = instances.slice(i, i + most).map((one) => ['instance', keyOf(one)])
    answers.push(await send(method, path, ofService(s), [...Object.entries(values).flatMap(([key, value]) => [value].flat().map((one) => [key, one])), ...part]))
  }
  return answers
}

// reload reads a single instance again, because somebody else may have changed it since the
// dialog was opened. It returns several instances unchanged.
async function reload(s, instances) {
  if (instances.length !== 1) return instances
  const [i] = instances
  const answer = await get('instances', { ...ofService(s), cluster: i.cluster, search: endpoint(i) })
  const found = answer.instances.filter((one) => keyOf(one) === keyOf(i))
  return found.length ? found : instances
}

// change changes instances and offers to undo it. before(i) returns the previous values of the
// changed fields of i, and done(states) the message.
async function change(s, shown, values, before, done) {
  const instances = await reload(s, shown)
  const message = done((await sendAll('PATCH', s, instances, values)).flatMap((a) => a.instances))
  if (values.weight !== undefined && instances.some((i) => i.drained)) return say(message) // the weight that was shown is not their own
  say(message, async () => {
    const groups = Map.groupBy(instances, (i) => JSON.stringify(before(i)))
    const isWeight = values.weight !== undefined
    const states = []
    for (const [old, list] of groups) {
      const answers = await sendAll('PATCH', s, list, { ...JSON.parse(old), ...isWeight ? { ifWeight: values.weight } : {} })
      states.push(...answers.flatMap((a) => a.instances))
    }
    say(withObstacles(t('undone'), states.filter((i) => isWeight && i.drained)))
  })
}

function list(instances) {
  const few = 5
  return foldedList(instances.map((i) => html`<li><code>${plain(endpoint(i))}</code></li>`), few, 'targets')
}

const placeOfService = (s) => html`${placeOf(s)} · ${name(s.service)}`

const about = (instances) => instances.length === 1 ? plain(endpoint(instances[0])) : t('count.instances', { n: instances.length })

// A process that is killed and started again inherits its drain, so the console's drains have a time limit.
export const defaultDrainLimit = '15m'

/**
 * Draws the field for the time limit of a drain.
 * @param {string} value
 * @param {(value: string) => void} set
 */
export function drainLimitField(value, set) {
  return html`<label>${t('drain.limit')}<input name="limit" required pattern=".*\\S.*" autocomplete="off" .value=${value} @input=${(event) => set(event.target.value)}></label>`
}

export function drain(s, instances) {
  let limit = defaultDrainLimit
  const left = remaining(s, instances)
  ask({
    title: t('drain.title', { what: about(instances) }),
    place: placeOfService(s),
    action: t('drain'),
    body: (draw) => html`<p>${t('drain.why')}</p>${list(instances)}${drainLimitField(limit, (value) => { limit = value })}${left(draw)}`,
    command: (_, accept) => ofInstances('drain', s, instances, { for: limit.trim(), accept }),
    async run(_, accept) {
      const answers = await sendAll('POST', s, instances, { wait: 'push', for: limit.trim(), accept }, 'instances/drain')
      const changed = answers.flatMap((a) => a.instances)
      const siblings = answers[0].siblings ? ` ${t('drain.siblings', { n: answers[0].siblings })}` : ''
      say(drainedMessage(about(instances), answers.at(-1)) + siblings, async () => {
        await sendAll('POST', s, changed, {}, 'instances/undrain')
        say(t('undone'))
      })
    },
  })
}

export function undrain(s, instances) {
  if (instances.every((i) => i.maintenance && i.override?.weight !== 0)) return explainMaintenance(s, instances)
  ask({
    title: t('undrain.title', { what: about(instances) }),
    place: placeOfService(s),
    action: t('undrain'),
    body: () => html`<p>${t('undrain.why')}</p>${list(instances)}`,
    command: () => ofInstances('undrain', s, instances),
    async run() {
      const answers = await sendAll('POST', s, instances, {}, 'instances/undrain')
      say(withObstacles(t('undrain.done', { what: about(instances) }), answers.flatMap((a) => a.states)))
    },
  })
}

// explainMaintenance says where to end the maintenance of instances that have no drain of their own.
function explainMaintenance(s, instances) {
  const addresses = [...new Set(instances.map((i) => maintained(i.maintenance)))]
  ask({
    title: t('address.mark.stays', { address: about(instances) }),
    place: placeOfService(s),
    body: () => html`<p>${t('undrain.maintenance', { address: plain(addresses.join(', ')) })}</p>
      <p><a href=${link('applications', [], { namespace: s.namespace })}>${t('applications')} › ${t('traffic')}</a></p>`,
  })
}

export function weigh(s, instances) {
  const ownWeight = (i) => i.keptWeight ?? i.weight
  const common = instances.every((i) => ownWeight(i) === ownWeight(instances[0])) ? ownWeight(instances[0]) : 1
  let known = instances[0].weight
  let zero = common === 0
  const left = remaining(s, instances)
  ask({
    title: t('weight.title', { what: about(instances) }),
    place: placeOfService(s),
    action: t('weight.set'),
    body: (draw) => html`<p>${t('weight.why')}</p>${lifetime()}${list(instances)}
      <label>${t('weight')}<input name="weight" type="number" min="0" max="10000" step="any" required value=${common} @input=${(event) => { zero = event.target.valueAsNumber === 0 }}></label>${zero ? left(draw) : ''}`,
    command: (form) => ofInstances('weight', s, instances, {}, [String(form.get('weight') ?? common)]),
    async run(form) {
      const [{ weight }] = await reload(s, instances)
      if (weight !== known) {
        known = weight
        throw new Error(t('weight.changed', { weight }))
      }
      await change(s, instances, { weight: form.get('weight') }, (i) => ({ weight: i.weight }), (states) => {
        const stored = states[0]?.keptWeight ?? states[0]?.weight ?? Number(form.get('weight'))
        return withObstacles(t('weight.done', { what: about(instances), weight: number(stored, 2) }), stored ? states : [])
      })
    },
  })
}

export function enable(s, instances, enabled) {
  const verb = enabled ? 'enable' : 'disable'
  const left = remaining(s, instances)
  ask({
    title: t(`${verb}.title`, { what: about(instances) }),
    place: placeOfService(s),
    action: t(verb),
    danger: !enabled,
    body: (draw) => html`<p>${t(`${verb}.why`, { n: instances.length })}</p>${enabled ? '' : lifetime(t('lifetime.repair'))}${list(instances)}${enabled ? '' : left(draw)}`,
    command: () => ofInstances(verb, s, instances),
    run: () => change(s, instances, { enabled }, (i) => ({ enabled: i.enabled }), (states) => withObstacles(t(`${verb}.done`, { what: about(instances) }), enabled ? states : [])),
  })
}

function markHealthy(s, instances) {
  ask({
    title: t('health.title', { what: about(instances) }),
    place: placeOfService(s),
    action: t('health.set'),
    body: () => html`<p>${t('health.why')}</p>${list(instances)}`,
    async run() {
      const answers = await sendAll('PATCH', s, instances, { healthy: true })
      say(withObstacles(t('health.done', { what: about(instances) }), answers.flatMap((a) => a.instances)))
    },
  })
}

// parse reads lines of key=value. A key or value in double quotes is a JSON string.
function parse(text) {
  const entries = []
  const unquote = (part) => {
    try {
      return part.startsWith('"') ? JSON.parse(part) : part
    } catch {
      return part
    }
  }
  for (const line of text.split('\n')) {
    if (!line.trim()) continue
    const [, key, value] = /^("(?:[^"\\]|\\.)*"|[^=]+)=(.*)$/s.exec(line) ?? []
    if (!key) throw new Error(t('metadata.bad', { line }))
    entries.push([unquote(key.trim()), unquote(value.trim())])
  }
  return Object.fromEntries(entries)
}

export function lines(metadata) {
  const quote = (part, special) => special.test(part) ? JSON.stringify(part) : part
  return Object.entries(metadata ?? {}).sort().map(([key, value]) => `${quote(key, /^$|["=\s]/)}=${quote(shownValue(key, value), /^["\s]|\s$|[\r\n]/)}`).join('\n')
}

// difference returns the entries of to that differ from those of from, and null for each key that
// only from has.
export function difference(from, to) {
  const changes = Object.create(null)
  for (const key of Object.keys(from)) if (!Object.hasOwn(to, key)) changes[key] = null
  for (const [key, value] of Object.entries(to)) if (from[key] !== value) changes[key] = value
  return changes
}

export function readMetadata(text, from = {}) {
  return difference(from, unmasked(parse(text), from))
}

export function label(s, instances) {
  const single = instances.length === 1
  const from = single ? instances[0].metadata ?? {} : {}
  const text = lines(from)
  const changes = (form) => readMetadata(form.get('metadata') ?? text, from)
  ask({
    title: t('metadata.title', { what: about(instances) }),
    place: placeOfService(s),
    action: t('metadata.set'),
    body: (draw) => html`<p>${t(single ? 'metadata.why' : 'metadata.why.many')}</p>${lifetime()}${single ? '' : list(instances)}
      <label>${t('metadata')}<textarea name="metadata" rows="8" spellcheck="false" .defaultValue=${lines(from)}></textarea></label>${revealMetadata([from], draw)}`,
    command(form) {
      try {
        const pairs = metadataWords(changes(form))
        return pairs.length ? ofInstances('label', s, instances, {}, pairs) : ''
      } catch {
        return ''
      }
    },
    run(form) {
      const set = changes(form)
      if (!Object.keys(set).length) return undefined
      const before = (i) => ({ metadata: JSON.stringify(Object.fromEntries(Object.keys(set).map((key) => [key, Object.hasOwn(i.metadata ?? {}, key) ? i.metadata[key] : null]))) })
      return change(s, instances, { metadata: JSON.stringify(set) }, before, () => t('metadata.done', { what: about(instances) }))
    },
  })
}

export function deregister(s, instances, removed) {
  const left = remaining(s, instances)
  ask({
    title: t('deregister.title', { what: about(instances) }),
    place: placeOfService(s),
    action: t('deregister'),
    danger: true,
    body: (draw) => html`<p>${t('deregister.why')}</p>${list(instances)}${left(draw)}`,
    command: () => ofInstances('deregister', s, instances),
    async run() {
      const answers = await sendAll('DELETE', s, instances)
      removed?.(answers.flatMap((a) => a.deregistered))
      const kept = answers.flatMap((a) => a.kept).length
      if (kept) throw new Error(t('deregister.kept', { n: kept, gone: instances.length - kept }))
      say(t('deregister.done', { what: about(instances) }))
    },
  })
}

export function reset(s, instances) {
  const drains = instances.filter((i) => i.override?.drained).length
  ask({
    title: t('reset.title', { what: about(instances) }),
    place: placeOfService(s),
    action: t('reset'),
    body: () => html`<p>${t('reset.why')}</p>${drains ? html`<p class="banner warn">${t('reset.drains', { n: drains })}</p>` : ''}${list(instances)}`,
    command: () => ofInstances('reset', s, instances),
    async run() {
      for (const i of instances) await send('DELETE', 'override', { ...ofService(s), ip: i.ip, port: i.port, cluster: i.cluster })
      say(t('reset.done', { what: about(instances) }))
    },
  })
}

// buttons shows the actions that would change at least one of the instances. removed gets those that were deregistered.
export function buttons(s, instances, removed) {
  if (!mayChange(s)) return ''
  const some = (f) => instances.some(f)
  const overridden = instances.filter((i) => i.override)
  const stuck = instances.filter((i) => i.unprobed && !i.healthy)
  return html`
    ${some((i) => !i.drained) ? html`<button @click=${() => drain(s, instances)}>${t('drain')}</button>` : ''}
    ${some((i) => i.override?.weight === 0) ? html`<button @click=${() => undrain(s, instances)}>${t('undrain')}</button>` : ''}
    <button @click=${() => weigh(s, instances)}>${t('weight')}</button>
    ${some((i) => i.enabled) ? html`<button @click=${() => enable(s, instances, false)}>${t('disable')}</button>` : ''}
    ${some((i) => !i.enabled) ? html`<button @click=${() => enable(s, instances, true)}>${t('enable')}</button>` : ''}
    ${stuck.length ? html`<button @click=${() => markHealthy(s, stuck)}>${t('health.set')}</button>` : ''}
    <button @click=${() => label(s, instances)}>${t('metadata')}</button>
    ${overridden.length ? html`<button @click=${() => reset(s, overridden)}>${t('reset')}</button>` : ''}
    <button class="danger" @click=${() => deregister(s, instances, removed)}>${t('deregister')}</button>`
}

/**
 * Draws the daily actions for the row of an instance.
 * @param {import('./types.js').Service} s
 * @param {import('./types.js').Instance & { drained?: boolean }} i
 * @param {string} refusal why the user may not act, or empty
 */
export function rowButtons(s, i, refusal) {
  const button = (key, act) => rowAction(t(key), plain(endpoint(i)), () => act(s, [i]), refusal)
  return html`${button('weight', weigh)}${button('metadata', label)}${i.drained ? button('undrain', undrain) : button('drain', drain)}
    ${button(i.enabled ? 'disable' : 'enable', () => enable(s, [i], !i.enabled))}`
}
