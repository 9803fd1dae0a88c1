// Moves the page to HTTPS, so that nobody types a password in clear text.

import { t } from './i18n.js'

/**
 * Begins the move if this host and port speak TLS, and reports whether it has. It throws an error if that is unknown.
 *
 * A request over HTTPS cannot find out: it fails alike for a port without TLS and for a self-signed certificate. But a proxy that
 * reads HTTP must replace the header Connection. If the server's own arrives, the bytes pass unchanged, and so will those of TLS.
 */
export async function moveToHTTPS() {
  if (location.protocol !== 'http:' || !('https' in document.documentElement.dataset)) return false
  const response = await fetch(location.pathname, { cache: 'no-store' }).catch(() => { throw new Error(t('unreachable')) })
  if (!response.ok) throw new Error(t('refused', { status: response.status }))
  if (!response.headers.get('Connection')?.includes('rollcall-direct')) return false
  location.replace(`https://${location.hostname}:${location.port || 80}${location.pathname}${location.search}${location.hash}`)
  return true
}
