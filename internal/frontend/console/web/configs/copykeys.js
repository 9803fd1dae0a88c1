// The dialog that copies single keys from one configuration to another.

/** @import { Config, Outcome } from '../types.js' */
import { upload } from '../api.js'
import { t } from '../i18n.js'
import { placeOf } from '../namespace.js'
import { cancelDialogs, plain } from '../ui.js'
import { textOf } from '../widgets.js'
import { ofConfig, sourceNotice } from './common.js'
import { askWithPreview } from './transfer.js'

/**
 * Closes the comparison, and previews a copy of keys. The copy uses the version of the source that was compared, and
 * replaces only the version of the target that the preview has shown.
 * @param {Config} source
 * @param {Config} target
 * @param {string[]} names
 */
export function copyKeys(source, target, names) {
  const body = JSON.stringify({ edits: names.map((key) => ({ op: 'copy', key })), from: { ...ofConfig(source), version: source.version } })
  cancelDialogs()
  askWithPreview({
    title: t('compare.keys.copy.title', { n: names.length, name: plain(target.dataId) }),
    place: placeOf(target),
    action: t('compare.keys.copy'),
    fields: sourceNotice({ normal: target }),
    sources: [source],
    async change(form, previewed) {
      const seen = previewed?.outcomes[0]
      const ifVersion = seen?.change === 'updated' ? seen.before : seen?.version
      const options = { message: textOf(form, 'message'), force: form.has('force'), dryRun: !seen, diff: !seen, ifVersion }
      /** @type {Outcome} */
      const outcome = await upload('POST', 'config/keys', { ...ofConfig(target), ...options }, body)
      return { outcomes: [outcome], counts: { [outcome.change]: 1 } }
    },
  })
}
