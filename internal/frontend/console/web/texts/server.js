// Translations of the server's texts: errors, warnings and details in the history. The first pattern
// that matches a text is used. Its named groups are the values of the translation; those named
// rest and field are translated in turn. TestConsole/errors provokes the common errors on a server.

/** @typedef {[RegExp, string][]} Translations */

/** @type {Translations} Texts that the server words like Nacos, and those with IDs in place of names. */
const en = [
  [/^parse expression failed/, 'The selector is not of the form CONSUMER.label.zone = PROVIDER.label.zone.'],
  [/^dom name can only have these characters: (?<allowed>\S+),/, 'The name may only have these characters: {allowed}'],
  [/^specified service already exists, serviceName : (?<name>.*)/, 'The service {name} exists already.'],
  [/^service \S+ is not empty/, 'The service still has instances. Deregister them first.'],
  [/^illegal version, must match/, 'Write a version such as 1.4.0.'],
  [/^min .* is too small\(<(?<n>\d+)\)/, 'The value must be at least {n}.'],
]

/** @type {Translations} */
const zhSyntax = [
  [/^invalid (?<type>\w+) at line (?<line>\d+), column (?<column>\d+): (?<rest>.*)/s, '{type} 第 {line} 行第 {column} 列有语法错误：{rest}'],
  [/^mapping values are not allowed/, '此处不能出现冒号，请检查缩进，或给值加上引号'],
  [/^a tab indents the line|^found a tab character/, '缩进请用空格，而不是 Tab'],
  [/^a value begins with a reserved character/, '值以保留字符开头，请加上引号'],
  [/^duplicate key; it is also in line (?<line>\d+)/, '键与第 {line} 行重复'],
  [/^did not find expected (?:key|'-' indicator)/, '缩进不一致，或此处缺少键'],
  [/^could not find expected ':'/, '缺少英文冒号和其后的空格'],
  [/^did not find expected '(?<one>.)' or '(?<other>.)'/, '缺少 {one} 或 {other}'],
  [/^found unexpected end of stream/, '引号没有闭合'],
  [/^found unknown escape character/, '双引号中有无效的转义，反斜杠请写成 \\\\'],
  [/^an alias refers to an unknown anchor|^did not find expected alphabetic/, '以 * 或 & 开头的文本需要加引号'],
  [/^unexpected character looking for beginning of object key/, '此处应为带双引号的键，请检查是否多了逗号'],
  [/^unexpected character after object key$/, '键后面缺少英文冒号'],
  [/^unexpected character after (?:object key:value|array element)/, '缺少英文逗号或右括号'],
  [/^unexpected character after top-level value|^there is text outside the root|^there is a second root/, '文档结束后还有多余的内容'],
  [/^unexpected (?:or missing )?character/, '字符有误或缺失'],
  [/^the text ends before/, '内容不完整，有括号或标签没有闭合'],
  [/^the end tag does not match/, '结束标签与开始标签不匹配'],
  [/^there is no root element/, '缺少根元素'],
  [/^an attribute needs a name/, '属性应写成 name="value"'],
  [/^unknown entity/, '未知的实体，& 请写成 &amp;'],
  [/^a key or table is defined twice/, '键或表重复定义'],
  [/^\\u needs four hexadecimal digits/, '\\u 后面需要四位十六进制数，反斜杠请写成 \\\\'],
]

/** @type {Translations} */
const zhConfigs = [
  [/^[\w-]+\/(?<name>[^\s/]+\/[^\s/]+): (?<rest>.*)/s, '{name}：{rest}'],
  [/^(?<field>\w+) "(?<name>.*)" contains '(?<character>.+)'; use letters/s, '{field}“{name}”包含“{character}”，只能使用字母、数字和 _ - . :'],
  [/^(?<field>\w+) has (?<n>\d+) characters, and the limit is (?<limit>\d+)/, '{field}有 {n} 个字符，最多 {limit} 个。'],
  [/^there are (?<n>\d+) tags, and the limit is (?<limit>\d+)/, '有 {n} 个标签，最多 {limit} 个。'],
  [/^(?<field>the content|the archive) has (?<n>\d+) bytes, and the limit is (?<limit>\d+)/, '{field}有 {n} 字节，最多 {limit} 字节。'],
  [/^the content is blank/, '配置内容不能为空白。请添加注释，或删除该配置。'],
  [/^the content is (?:not UTF-8|UTF-16)/, '配置内容不是 UTF-8 编码。'],
  [/(?<name>[^/]+) is at version (?<version>\d+), but /, '其他人刚刚修改了 {name}（当前为 v{version}），请重新打开后再操作。'],
  [/^there is no configuration (?<name>\S+) in group (?<group>\S+)/, '分组 {group} 中没有配置 {name}。'],
  [/ has no version (?<version>\d+)/, '版本 v{version} 不存在或已被清理。'],
  [/ has no gray release/, '该灰度发布已经结束。'],
  [/^a gray release needs exactly one of/, '请填写灰度规则，百分比至少为 1。'],
  [/^the label "(?<label>.*)" is not of the form key=value/, '标签“{label}”不是 key=value 的形式。'],
  [/^the namespace \S+ has (?<n>\d+) configuration/, '该命名空间还有 {n} 个配置，请先删除。'],
  [/it is not a ZIP file/, '这不是 ZIP 文件，或文件不完整。'],
  [/^the archive has text that is not UTF-8: line (?<line>\d+) of "(?<name>.*)"/, '{name} 的第 {line} 行不是 UTF-8 编码，请将文件另存为 UTF-8。'],
  [/"(?<name>.*)" is encrypted/, '{name} 已加密，请不带密码重新打包。'],
  [/^its path is not GROUP\/DATAID/, '路径不是“分组/Data ID”的形式'],
  [/^it is empty$/, '内容为空'],
  [/^an earlier entry has the same name/, '与前面的文件同名'],
  [/^the operating system added it/, '操作系统生成的文件'],
]

/** @type {Translations} */
const zhServices = [
  [/^there is no service (?<name>.+?) in namespace (?<namespace>[^\s;]+)/s, '命名空间 {namespace} 中没有服务 {name}。'],
  [/^there is no instance (?<ip>\S+), port (?<port>\d+)/, '实例 {ip}（端口 {port}）已不存在。'],
  [/^there is no client /, '该客户端不存在或已断开连接。'],
  [/^parse expression failed/, '选择器应写成 CONSUMER.label.zone = PROVIDER.label.zone 的形式。'],
  [/can only have these characters: (?<allowed>\S+),/, '名称只能包含以下字符：{allowed}'],
  [/^specified service already exists, serviceName : (?<name>.*)/, '服务 {name} 已存在。'],
  [/^service \S+ is not empty/, '该服务仍有实例，请先注销。'],
  [/^namespace (?<name>\S+) exists/, '命名空间 {name} 已存在。'],
  [/^namespace \S+ is not empty: .*?\((?<n>\d+)/, '该命名空间还有 {n} 个服务，请先删除。'],
  [/^Param '(?<field>\w+)' is illegal, it has (?<n>\d+) characters and may have (?<limit>\d+)/, '{field}有 {n} 个字符，最多 {limit} 个。'],
  [/^(?<field>\w+): "(?<value>.*)" is not a whole number from (?<least>\d+) to (?<most>\d+)/, '{field}应为 {least} 到 {most} 的整数，而不是“{value}”。'],
  [/"(?<value>.*)" is not a \d+-bit integer/, '“{value}”不是整数或超出范围。'],
  [/^illegal version, must match/, '版本号应写成 1.4.0 的形式。'],
  [/^min .* is too small\(<(?<n>\d+)\)/, '该值不能小于 {n}。'],
  [/^at: the history begins at (?<time>[^;]+)/, '历史始于 {time}，请选择更晚的时间。'],
  [/^its address is not the one it calls from/, '推送地址与请求来源不一致，且不在 push.udp-allow 中'],
  [/^(?<probe>(?:TCP|HTTP|MySQL) \S+): connection refused/, '{probe}：连接被拒绝'],
  [/^(?<probe>(?:TCP|HTTP|MySQL) \S+): no answer in time/, '{probe}：响应超时'],
  [/\bno (?:contact with a )?leader\b|cannot reach a quorum/, '集群当前没有 Leader，请稍后重试。'],
]

/** @type {Translations} */
const zhAccounts = [
  [/^login of "(?<user>.*?)": (?<rest>.*)/s, '{user} 登录：{rest}'],
  [/^user "(?<user>.*)" has no permission "r" on (?<resource>.*)/, '{user} 没有 {resource} 的读权限。'],
  [/^user "(?<user>.*)" has no permission "\w+" on (?<resource>.*)/, '{user} 没有 {resource} 的写权限。'],
  [/^user "(?<user>.*)" is not an administrator/, '{user} 不是管理员。'],
  [/^unknown user or wrong password/, '用户不存在或密码错误'],
  [/^too many failed logins.* (?<n>\d+) s/, '登录失败次数过多，请 {n} 秒后再试。'],
  [/^user "(?<user>.*?)" is in no group/, '{user} 所在的组都没有角色，请联系管理员。'],
  [/^the name "(?<name>.*?)" belongs to/, '用户名 {name} 已属于其他账号，请联系管理员。'],
  [/^the LDAP directory cannot be used now|wait for the LDAP directory/, 'LDAP 暂时不可用，请稍后重试。'],
  [/^oldPassword is not the current password/, '当前密码不正确。'],
  [/^the password is empty/, '密码不能为空。'],
  [/^the password has \d+ bytes; at most (?<limit>\d+)/, '密码最多 {limit} 字节。'],
  [/^(?<field>\w+) "(?<name>.*)" is not valid: use letters/s, '{field}“{name}”无效：只能使用字母、数字和标点，不能包含空格。'],
  [/^(?<field>\w+) ".*" is not valid: it is longer than (?<limit>\d+) bytes/s, '{field}最多 {limit} 字节。'],
  [/^user "(?<user>.*)" is the only administrator/, '{user} 是唯一的管理员，请先设置另一个本地管理员。'],
  [/^user "(?<user>.*)" logs in through (?<source>\w+)/, '{user} 是企业账号（{source}），只有本地用户才能进行此操作。'],
  [/^user "(?<user>.*)" has role "(?<role>.*)" already/, '{user} 已有角色 {role}。'],
  [/^role "(?<role>.*)" has the permission .* already/, '角色 {role} 已有该权限。'],
  [/^role "(?<role>.*)" does not exist/, '角色 {role} 不存在，请先将其添加给用户。'],
  [/^[a-z ]+ "(?<name>.*)" does not exist/, '{name} 不存在。'],
  [/^[a-z ]+ "(?<name>.*)" exists already/, '{name} 已存在。'],
  [/^ttl: /, '有效时长应写成 720h 的形式。'],
  [/^role "(?<role>.*)" given to user "(?<user>.*)"$/, '授予 {user} 角色 {role}'],
  [/^role "(?<role>.*)" taken from user "(?<user>.*)"$/, '收回 {user} 的角色 {role}'],
  [/^permission (?<action>\w+) on "(?<resource>.*)" given to role "(?<role>.*)"$/, '授予角色 {role} 权限 {action} {resource}'],
  [/^permission (?<action>\w+) on "(?<resource>.*)" taken from role "(?<role>.*)"$/, '收回角色 {role} 的权限 {action} {resource}'],
  [/^password of user "(?<user>.*)" changed$/, '修改 {user} 的密码'],
  [/^sessions of user "(?<user>.*)" ended$/, '结束 {user} 的会话'],
  [/^user "(?<user>.*)" of (?<source>\w+) has the roles (?<roles>.*)/, '{user}（{source}）的角色：{roles}'],
  [/^access key "(?<key>.*)" created for user "(?<user>.*)"$/, '为 {user} 创建访问密钥 {key}'],
  [/^(?<field>[a-z ]+) "(?<name>.*)" created$/, '创建{field} {name}'],
  [/^(?<field>[a-z ]+) "(?<name>.*)" deleted$/, '删除{field} {name}'],
]

/** @type {Record<string, Translations>} */
export const translations = { en, zh: [...zhSyntax, ...zhAccounts, ...zhConfigs, ...zhServices] }

/** @type {Record<string, Map<string, string>>} The names of parameters and things in those texts. */
export const fields = {
  en: new Map(),
  zh: new Map(Object.entries({
    dataId: 'Data ID ', group: '分组', desc: '描述', description: '描述', appName: '应用', tag: '标签', message: '变更说明', percent: '百分比',
    name: '名称', username: '用户名', port: '端口', user: '用户', administrator: '管理员', role: '角色', token: '令牌',
    'access key': '访问密钥', 'signing key': '签名密钥', 'the content': '配置内容', 'the archive': '压缩包',
  })),
}
