// Bundles CodeMirror into web/codemirror, with the licences of its packages. It prints a line for
// each package, in the format of libraries.txt. Run it in this folder.

import { readFileSync, writeFileSync } from 'node:fs'
import { build } from 'esbuild'

const target = '../web/codemirror'
const { metafile } = await build({
  entryPoints: ['codemirror.js'], outfile: `${target}/codemirror.js`, bundle: true, minify: true, format: 'esm', target: 'es2022', metafile: true,
})
const locked = JSON.parse(readFileSync('package-lock.json', 'utf8')).packages
const folders = new Set(Object.keys(metafile.inputs).flatMap((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file) ?? []))
const licences = []
for (const folder of [...folders].sort()) {
  const name = folder.replace(/^.*node_modules\//, '')
  const { version, license, integrity } = locked[folder]
  console.log(name, version, license, integrity)
  licences.push(`${name}\n\n${readFileSync(`${folder}/LICENSE`, 'utf8').trim()}\n`)
}
writeFileSync(`${target}/LICENSE`, licences.join('\n---\n\n'))
