export * from '../../_tools/codemirror.js'
export type { Extension } from '../../_tools/node_modules/@codemirror/state'
