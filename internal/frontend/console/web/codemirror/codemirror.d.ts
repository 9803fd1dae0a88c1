export * from '../../_tools/codemirror.js'
export type { Extension, Transaction } from '../../_tools/node_modules/@codemirror/state'
