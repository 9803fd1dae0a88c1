// Decides by the name of a key whether its value is a secret.
//
// The patterns match a name as lower-case words with a space before each, so that accessKey, access-key and ACCESS_KEY are equal.

/** @param {string[]} endings */
const endsWith = (...endings) => new RegExp(`(?:${endings.join('|')})$`)

const hint = /pass|pw|psw|secret|token|key|credential|salt|auth|cookie|identity|[as]k|iv|sig|密|秘|口令|私钥/i
// These words may follow the telling word, as in db.password.0 or aes-key-value.
const qualifiers = /(?: (?:\d+|v|values?|text|str|string|content|data|pem|base|hex|hash|enc|encrypted|plain|list|old|new|default|dev|test|uat|prod|master|slave))+$/
const secret = endsWith(
  'pass ?words?', 'passwd', 'pass ?phrase', 'passcode', 'pwd', 'pswd?', ' pw', ' (?:require|store|key|db|user)?pass', 'secrets?', 'secret ?id',
  'tokens?', 'credentials?', 'salt', ' sig', 'authorization(?: code)?', '(?:basic|redis|master) ?auth', 'auth user info', ' cookie', 'server identity', ' [as]k', ' iv',
  'access ?key ?id', '密码', '[密秘私]钥', '口令',
  '(?:access|account|secret|private|api|app|auth|token|jwt|sign|signing|signature|crypt(?:o|or|ion)?|cipher|security|license|master|mch|pay| aes| des| rsa| sm|hmac)(?: v)?(?: \\d+)? ?keys?',
)
const secretCollection = / (?:passwords|secrets|tokens|(?:api|access|secret|private) ?keys)$/
const harmless = endsWith(' (?:max|min|num)(?: \\w+)? tokens?', 'requested tokens', 'proxy pass', '(?:public|pub|routing|cache|primary|partition|sharding|unique|update|gen) ?keys?')
// These words describe a secret, as in password-encoder.
const description = endsWith(
  'name', 'file', 'path', 'location', 'ur[il]', ' ref', 'encoder', 'algorithm', 'class', 'type', 'mode', 'policy', 'pattern', 'regexp?', 'prefix',
  'param(?:eter)?', 'column', 'field', 'attribute', 'issuer', 'audience', 'time(?:out)?', 'expir\\w+', 'ttl', 'seconds',
)

/** @typedef {'secret' | 'likely' | 'possible' | 'plain'} Kind */

/** @param {string} name */
function wordsOf(name) {
  const words = name.match(/[A-Z]?[a-z]+|[A-Z]+(?![a-z])|\d+|\p{Script=Han}+/gu) ?? []
  return ` ${words.join(' ').toLowerCase()}`.replace(qualifiers, '')
}

/**
 * Classifies a key. The result is "likely" for a name such as password-reports. It is "possible" for a name such as
 * request-key, which may hold a cryptographic key or the key of a map.
 * @param {string} path the name of the key, after that of its parent and a dot
 * @returns {Kind}
 */
export function classify(path) {
  if (!hint.test(path)) return 'plain'
  const words = wordsOf(path)
  if (harmless.test(words)) return 'plain'
  const parent = path.slice(0, path.lastIndexOf('.') + 1)
  if (secret.test(words) || secretCollection.test(wordsOf(parent))) return 'secret'
  if (description.test(words)) return 'plain'
  if (/password|passwd| pwd|secret/.test(words)) return 'likely'
  return /(?:keys?| auth(?: code)?)$/.test(words) ? 'possible' : 'plain'
}

/**
 * Reports whether the value of a key is a secret. A likely key needs a single word that is not a path or URL. A possible
 * key needs a value that looks generated.
 * @param {Kind} kind
 * @param {string} value
 */
export function isSecretValue(kind, value) {
  if (kind === 'secret') return !/^(?:true|false|null|~)$/.test(value)
  const literal = value.replace(/^\$\{[\w.-]+:(.*)\}$/, '$1')
  if (kind === 'likely') return literal.length >= 6 && !/[^!-~]|^\/[a-z/*-]+$|:\/\//.test(literal)
  return literal.length >= 8 && !/[\s.:]/.test(literal) && /\d|^[A-Za-z+/=]{16}/.test(literal)
}
