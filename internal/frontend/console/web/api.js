// Calls of the operator API.

import { noteFailure } from './age.js'
import { errorText } from './errors.js'
import { t } from './i18n.js'
import { noteUnanswered } from './unanswered.js'

// Relative to the page, so that the console also works below /nacos/ and behind proxies.
export const base = new URL('rollcall/v1/', document.baseURI)

// Refusal is the error of a request that the server refused. Its message is the server's.
export class Refusal extends Error {
  constructor(status, answer) {
    super(answer.error ? errorText(status, answer) : t('refused', { status }))
    this.status = status
    this.code = answer.errorCode?.code
    this.config = answer.config
    this.elsewhere = answer.elsewhere ?? []
    this.objections = answer.objections ?? []
  }
}

// address returns the URL of a call. Parameters that are undefined or empty are left out, and a list repeats its parameter.
export function address(path, params = {}) {
  const url = new URL(path, base)
  for (const [name, value] of pairsOf(params)) {
    if (value !== undefined && value !== '' && value !== false) url.searchParams.append(name, value)
  }
  return url
}

function pairsOf(params) {
  return Object.entries(params).flatMap(([name, value]) => [value].flat().map((one) => [name, one]))
}

export function get(path, params) {
  return call('GET', address(path, params))
}

// send sends a form. fields is an object, or a list of pairs if a name occurs more than once.
export function send(method, path, params, fields = {}) {
  const form = new URLSearchParams(Array.isArray(fields) ? fields : pairsOf(fields))
  return call(method, address(path, params), form)
}

// upload sends a text or a file as the body. Unlike with other calls, empty parameters are sent.
export function upload(method, path, params, body) {
  const url = address(path)
  url.search = new URLSearchParams(pairsOf(params).filter(([, value]) => value !== undefined))
  return call(method, url, new Blob([body], { type: 'application/octet-stream' }))
}

async function call(method, url, body) {
  const note = noteUnanswered(url.pathname)
  const answer = await (await request(method, url, body)).json()
  note(answer.unanswered)
  return answer
}

let unavailable = false

// wasUnavailable reports whether, since its last call, the server has refused a read for the moment,
// for example during an election.
export function wasUnavailable() {
  const was = unavailable
  unavailable = false
  return was
}

let renewer = () => async () => false

// onForbidden sets a function that is called before each request. What it returns is called after a refusal with
// status 403. If that resolves to true, the user has a new session, and the request is repeated.
export function onForbidden(newRenewer) {
  renewer = newRenewer
}

// request sends a request, and returns its response if it has succeeded.
export async function request(method, url, body) {
  for (;;) {
    const renewSession = renewer()
    const response = await answerOf(url, { method, body, cache: 'no-store' })
    if (response.ok) return response
    if (method === 'GET' && response.status >= 500) noteFailure()
    unavailable ||= method === 'GET' && response.status === 503
    const answer = await response.json().catch(() => ({}))
    if (response.status !== 403 || !await renewSession()) throw new Refusal(response.status, answer)
  }
}

async function answerOf(url, options) {
  try {
    return await fetch(url, options)
  } catch {
    if (options.method === 'GET') noteFailure()
    throw new Error(t('unreachable'))
  }
}

// ofService returns the parameters that name a service.
export function ofService(s) {
  return { namespace: s.namespace, group: s.group, service: s.service }
}
