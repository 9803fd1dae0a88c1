// The dialog that takes the configurations of a namespace back to an earlier time.

/** @import { ConfigKey, Failure, FieldEvent, Outcome, Undo } from '../types.js' */
import { html, nothing } from '../lit/lit-html.js'
import { namespaceName } from '../about.js'
import { send } from '../api.js'
import { t, when } from '../i18n.js'
import { namespaceBadge } from '../namespace.js'
import { ask, fault, plain, say } from '../ui.js'
import { textOf } from '../widgets.js'
import { idOf, keyList, messageField } from './common.js'
import { Preview } from './preview.js'

/**
 * Previews the undo of all changes after a time. A confirmation undoes only what the preview has shown.
 * @param {ConfigKey} key a configuration, to which the user can limit the undo
 * @param {number} to the time whose state comes back
 * @param {string} [scope] namespace, group or config
 */
export function askToUndo(key, to, scope = 'namespace') {
  /** @type {Undo | undefined} */
  let answer
  /** @type {Preview | undefined} */
  let preview
  /** @type {Failure | undefined} */
  let error
  /** @type {Outcome[]} The rows of the preview, including those that the user has left out. */
  let rows = []
  /** @type {Set<string>} */
  const leftOut = new Set()
  let asked = 0
  let redraw = () => {}
  /** @type {(o: Outcome) => string} */
  const nameOf = (o) => `${o.group}/${o.dataId}`
  /** @type {(options: object) => Promise<Undo>} */
  const rollBack = (options) => send('POST', 'configs/rollback',
    { namespace: key.namespace, group: scope === 'namespace' ? '' : key.group, dataId: scope === 'config' ? key.dataId : '', to, ...options }, { except: [...leftOut].join() })
  const forget = () => {
    preview?.stop()
    answer = preview = error = undefined
    asked++
  }
  const choice = {
    isLeftOut: (/** @type {Outcome} */ o) => leftOut.has(nameOf(o)),
    toggle(/** @type {Outcome} */ o) {
      if (!leftOut.delete(nameOf(o))) leftOut.add(nameOf(o))
      tryOut()
    },
  }
  /** Makes a dry run. If it differs from the preview, it replaces that, and its new rows are marked. */
  const tryOut = async () => {
    const mine = ++asked
    answer = error = undefined
    redraw()
    const [result] = await Promise.allSettled([rollBack({ dryRun: true, diff: true })])
    if (mine !== asked) return
    if (result.status === 'fulfilled') answer = result.value
    else error = result.reason
    if (answer && !preview?.shows(answer)) {
      const outdated = preview && { ...answer, outcomes: rows }
      rows = [...answer.outcomes, ...rows.filter(choice.isLeftOut)]
      preview?.stop()
      preview = rows.length ? new Preview({ ...answer, outcomes: rows }, redraw, { outdated, isUndo: true, choice }) : undefined
    }
    redraw()
  }
  /** @param {number} earlier */
  const goFurther = (earlier) => {
    to = earlier
    forget()
    tryOut()
  }
  /** @param {FieldEvent} event */
  const chooseScope = (event) => {
    scope = event.target.value
    leftOut.clear()
    forget()
    tryOut()
  }
  const names = { namespace: namespaceName(key.namespace), group: plain(key.group), config: plain(key.dataId) }
  ask({
    title: t('undo.title'), place: html`${t('namespace')} ${namespaceBadge(key.namespace)}`, action: t('undo.action'), danger: true, wide: true,
    closed: forget,
    ready: () => !!answer?.outcomes.length,
    review: tryOut,
    objections: () => answer?.objections ?? [],
    /** @param {() => void} draw */
    body(draw) {
      redraw = draw
      return html`<p>${t('undo.why', { time: when(to) })}</p>
        <div class="fields"><label>${t('undo.scope')}<select name="scope" @input=${chooseScope}>
          ${Object.entries(names).map(([kind, name]) => html`<option value=${kind} ?selected=${kind === scope}>${t(`undo.scope.${kind}`, { name })}</option>`)}</select></label>
          <div class="double">${messageField()}</div></div>
        ${answer ? returningStep(answer, goFurther) : nothing}
        ${preview?.render() ?? (error ? nothing : html`<p class=${answer ? '' : 'muted'}>${answer ? t('undo.nothing') : `${t('preview')}…`}</p>`)}
        ${answer ? skipped(answer) : fault(error)}`
    },
    /**
     * @param {FormData} form
     * @param {string[]} accept
     */
    async run(form, accept) {
      const done = await rollBack({ ifPlan: answer?.plan, accept, message: textOf(form, 'message') })
        .catch((/** @type {Failure} */ e) => {
          if (e.status === 409 && e.code !== 'plan-changed' && !e.objections?.length) tryOut()
          throw e
        })
      say(t('undo.done', { n: new Set(done.outcomes.map(idOf)).size }), () => askToUndo(key, done.before, scope))
    },
  })
  tryOut()
}

/**
 * Warns that a step of a rollout would come back, and proposes the time before it.
 * @param {Undo} answer
 * @param {(earlier: number) => void} choose
 */
function returningStep({ earlier }, choose) {
  if (!earlier) return nothing
  return html`<div class="banner warn actions" role="alert"><span>${t('undo.step')}</span>
    <button type="button" class="primary" @click=${() => choose(earlier)}>${t('undo.earlier', { time: when(earlier) })}</button></div>`
}

/**
 * Lists the changed configurations that stay as they are, and the MCP servers that are removed.
 * @param {Undo} answer
 */
function skipped({ unknown = [], erased = [], frameworks = [], removedMcpServers = [], horizon }) {
  const erasedIDs = new Set(erased.map(idOf))
  const lists = { unknown: unknown.filter((c) => !erasedIDs.has(idOf(c))), erased, frameworks }
  return html`${Object.entries(lists).map(([kind, keys]) => keys.length ? html`<details class="folded" ?open=${kind !== 'frameworks'}>
      <summary>${t(`undo.${kind}`, { n: keys.length })}</summary>${keyList(keys)}</details>` : nothing)}
    ${removedMcpServers.length ? html`<p class="banner warn">${t('undo.mcp', { names: plain(removedMcpServers.join(', ')) })}</p>` : nothing}
    ${horizon ? html`<p class="banner warn">${t('undo.horizon', { time: when(horizon) })}</p>` : nothing}`
}
