// The tab with code that reads a configuration and follows its changes.

/** @import { ConfigKey, Update } from '../types.js' */
/** @import { Shown, Tab } from './page.js' */
import { html, nothing } from '../lit/lit-html.js'
import { quote, rollcall, serverAddress } from '../commands.js'
import { t } from '../i18n.js'
import { javaOptions, javaUsesPassword } from '../javaoptions.js'
import { self } from '../session.js'
import { command, plain } from '../ui.js'

/**
 * A configuration as clients name it. The namespace is empty for public.
 * @typedef {ConfigKey & { type?: string }} Subject
 */

/** @type {(text: string) => string} A string literal of Java and Go. */
const literal = JSON.stringify

/** @type {(...list: (string | false)[]) => string} Joins the lines, except those that are false. */
const lines = (...list) => list.filter((line) => line !== false).join('\n')

/** @param {Subject} c */
function spring({ namespace, group, dataId, type = 'text' }) {
  const needsExtension = type !== 'text' && !dataId.includes('.')
  // Spring takes the text after the last dot as the format, whatever file-extension says.
  const hasUnknownExtension = dataId.includes('.') && !/\.(properties|ya?ml|json|xml)$/.test(dataId)
  return lines(
    '# application.properties',
    hasUnknownExtension && `# ${t('sample.extension')}`,
    `spring.cloud.nacos.config.server-addr=${serverAddress()}`,
    !!namespace && `spring.cloud.nacos.config.namespace=${namespace}`,
    javaUsesPassword() && 'spring.cloud.nacos.config.username=USER',
    javaUsesPassword() && 'spring.cloud.nacos.config.password=PASSWORD',
    needsExtension && `spring.cloud.nacos.config.file-extension=${type}`,
    `spring.config.import=nacos:${dataId}?group=${group}&refreshEnabled=true`,
  )
}

/** @param {Subject} c */
function java({ namespace, group, dataId }) {
  return lines(
    'import com.alibaba.nacos.api.NacosFactory;',
    'import com.alibaba.nacos.api.config.ConfigService;',
    'import com.alibaba.nacos.api.config.listener.AbstractListener;',
    'import java.util.Properties;',
    '',
    'public class Example {',
    '    public static void main(String[] args) throws Exception {',
    '        Properties properties = new Properties();',
    `        properties.put("serverAddr", ${literal(serverAddress())});`,
    !!namespace && `        properties.put("namespace", ${literal(namespace)});`,
    javaUsesPassword() && '        properties.put("username", "USER");',
    javaUsesPassword() && '        properties.put("password", "PASSWORD");',
    '        ConfigService configs = NacosFactory.createConfigService(properties);',
    `        String content = configs.getConfigAndSignListener(${literal(dataId)}, ${literal(group)}, 5000, new AbstractListener() {`,
    '            @Override',
    '            public void receiveConfigInfo(String changed) {',
    '                System.out.println(changed);',
    '            }',
    '        });',
    '        System.out.println(content);',
    '        Thread.currentThread().join();',
    '    }',
    '}',
  )
}

/** @param {Subject} c */
function go({ namespace, group, dataId }) {
  const login = self.auth ? ', rollcall.WithUserPassword("USER", "PASSWORD")' : ''
  const check = '\tif err != nil {\n\t\tlog.Fatal(err)\n\t}'
  return lines(
    '// In your module, with a clone of Rollcall in ../rollcall:',
    '//   go mod edit -replace github.com/rollcall-registry/rollcall=../rollcall && go mod tidy',
    '',
    'package main',
    '',
    'import (',
    '\t"context"\n\t"fmt"\n\t"log"',
    '',
    '\trollcall "github.com/rollcall-registry/rollcall/client"',
    '\t"github.com/rollcall-registry/rollcall/client/configs"',
    ')',
    '',
    'func main() {',
    `\tclient, err := configs.New(rollcall.WithServers(${literal(location.protocol + '//' + serverAddress())})${login})`,
    check,
    '\tdefer client.Close()',
    `\tkey := configs.Key{Namespace: ${literal(namespace || 'public')}, Group: ${literal(group)}, DataID: ${literal(dataId)}}`,
    '\twatch, err := client.Watch(context.Background(), key)',
    check,
    '\tfmt.Println(watch.Value().Content)',
    '\tfor changed := range watch.Changes() {',
    '\t\tfmt.Println(changed.Content)',
    '\t}',
    '}',
  )
}

/** @param {Subject} c */
function curl({ namespace, group, dataId }) {
  const query = new URLSearchParams({ dataId, group, ...namespace && { tenant: namespace } })
  const url = quote(`${location.origin}/nacos/v1/cs/configs?${query}`)
  if (!self.auth) return `curl ${url}`
  return lines(
    `TOKEN=$(curl -s ${location.origin}/nacos/v1/auth/login -d username=USER -d password=PASSWORD | jq -r .accessToken)`,
    `curl -G ${url} -d accessToken="$TOKEN"`,
  )
}

/** @param {Subject} c */
function commands({ namespace, group, dataId }) {
  const name = group === 'DEFAULT_GROUP' ? dataId : `${group}/${dataId}`
  return lines(rollcall(['config', 'get', name], { namespace }), rollcall(['config', 'watch', name], { diff: true, namespace }))
}

/** @type {Record<string, (c: Subject) => string>} */
const samples = { 'Spring Cloud': spring, Java: java, Go: go, curl, rollcall: commands }

/**
 * @param {Shown} shown
 * @param {URLSearchParams} _
 * @param {Update} update
 * @returns {Tab}
 */
export default function sample(shown, _, update) {
  let chosen = Object.keys(samples)[0]
  /** @param {string} label */
  const button = (label) => html`<button aria-pressed=${label === chosen} @click=${() => { chosen = label; update() }}>${label}</button>`
  return {
    render() {
      // The key comes from the URL, where a line break could add a line to the code.
      const { namespace, group, dataId } = shown.key
      const subject = { namespace: namespace === 'public' ? '' : plain(namespace), group: plain(group), dataId: plain(dataId), type: shown.normal?.type }
      return html`<section class="card sample">
        <div class="segments" role="group" aria-label=${t('sample')}>${Object.keys(samples).map(button)}</div>
        ${command(samples[chosen](subject), t(self.auth ? 'sample.login' : 'sample.why'))}
        ${[spring, java].includes(samples[chosen]) ? javaOptions() : nothing}</section>`
    },
  }
}
