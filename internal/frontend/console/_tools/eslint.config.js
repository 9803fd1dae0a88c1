import { readFileSync } from 'node:fs'
import js from '@eslint/js'
import globals from 'globals'

export default [
  { ignores: readFileSync(new URL('unchecked.txt', import.meta.url), 'utf8').trim().split('\n') },
  js.configs.recommended,
  { rules: { eqeqeq: 'error', 'no-shadow': 'error', 'no-var': 'error', 'prefer-const': 'error', 'no-eval': 'error', 'no-implied-eval': 'error' } },
  { files: ['web/**'], languageOptions: { globals: globals.browser } },
  { files: ['_tools/**'], languageOptions: { globals: globals.node } },
]
