// The first steps, for a server or a namespace without running applications.

import { html } from './lit/lit-html.js'
import { namespace } from './about.js'
import { serverAddress } from './commands.js'
import { t } from './i18n.js'
import { javaOptions, javaUsesPassword } from './javaoptions.js'
import { manualLink } from './manual.js'
import { self } from './session.js'
import { command } from './ui.js'

/** @param {string} title */
export function welcome(title = t('services.empty')) {
  const address = serverAddress()
  const id = namespace === '*' || namespace === 'public' ? '' : namespace
  const properties = [`server-addr=${address}`]
  if (id) properties.push(`discovery.namespace=${id}`, `config.namespace=${id}`)
  if (javaUsesPassword()) properties.push('username=USER', 'password=PASSWORD')
  const login = self.auth ? `TOKEN=$(curl -s ${location.origin}/nacos/v1/auth/login -d username=USER -d password=PASSWORD | jq -r .accessToken)\n` : ''
  const curl = `${login}curl ${location.origin}/nacos/v1/ns/instance -d serviceName=hello -d ip=127.0.0.1 -d port=8080` +
    `${id && ` -d namespaceId=${encodeURIComponent(id)}`}${login && ' -d accessToken=$TOKEN'}`
  return html`<section class="card welcome"><h2>${title}</h2><p class="muted">${t('welcome.why')}</p>
    ${command(address, t('welcome.address'))}
    ${command(properties.map((line) => `spring.cloud.nacos.${line}`).join('\n'), 'Spring Cloud Alibaba')}
    ${command(`dubbo.registry.address=nacos://${address}${id && `?namespace=${id}`}${javaUsesPassword() ? '\ndubbo.registry.username=USER\ndubbo.registry.password=PASSWORD' : ''}`, 'Dubbo')}
    ${javaOptions()}
    ${command(curl, t('welcome.curl'))}
    <p>${manualLink('getting-started')} · ${manualLink('install')} · ${manualLink('moving')}</p></section>`
}
