// The texts for the codes of the server: errors, warnings and details in the history.
// The Chinese texts are generated from the calls of package phrase.

import zh from './server.zh.js'

/** @type {Record<string, string>} Texts that the server words like Nacos, or too briefly. */
const en = {
  'closed-by-client': 'the process crashed, stopped or disconnected',
  'selector-invalid': 'The selector is not of the form CONSUMER.label.zone = PROVIDER.label.zone.',
  'service-exists': 'The service {name} exists already.',
  'service-name-invalid': 'The name {name} may only have these characters: 0-9a-zA-Z-._:',
  'service-not-empty': 'The service {name} still has instances. Deregister them first.',
  'value-too-small': 'The value must be at least {least}.',
  'version-invalid': 'Write a version such as 1.4.0.',
}

/** @type {Record<string, Record<string, string>>} */
export const translations = { en, zh }

/** @type {Record<string, Map<string, string>>} The names of parameters and things, for the value "field". */
export const fields = {
  en: new Map(),
  zh: new Map(Object.entries({
    dataId: 'Data ID ', group: '分组', desc: '描述', description: '描述', appName: '应用', tag: '标签', message: '变更说明', percent: '百分比',
    name: '名称', username: '用户名', port: '端口', user: '用户', role: '角色', token: '令牌', namespace: '命名空间', action: '操作', resource: '资源',
    'access key': '访问密钥', 'certificate subject': '证书主题', application: '应用', host: '主机', kind: '类型', daily: '每天', until: '截至',
    'protect threshold': '保护阈值', disabled: '已停用', selector: '选择器', metadata: '元数据',
  })),
}
