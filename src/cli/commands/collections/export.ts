import { assert } from '../../../kernel/assert.ts';
import { untilAborted } from '../../../store/api/calls/until-aborted.ts';
import { BackedStore } from '../../../store/facade/backed-store.ts';
import type { Namespace } from '../../../store/facade/store.ts';
import { type ExportResult, exportEntries } from '../../../store/recipes/collection/transfer/export.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, EXIT } from '../../command.ts';
import {
  interruptionSignal,
  missingSlashHint,
  parseFile,
  parseTransferredPrefix,
} from '../../flags/collection-access.ts';
import { DATA_FLAGS, withNamespace } from '../../flags/store-access.ts';
import { pluralize } from '../../output/columns.ts';
import { printResult, printWarning } from '../../output/json.ts';
import { stdoutWriter, type WriteText, withOutputFile } from '../../output/output-file.ts';
import { ProgressLine } from '../../output/progress-line.ts';
import type { Terminal } from '../../terminal.ts';

const NO_SNAPSHOT =
  'the export is not one snapshot: its revision was compacted, so it continued at a later one. ' +
  'It has each entry that existed throughout exactly once';

export const exportCommand: Command = {
  name: 'collection export',
  summary: "Write a collection's entries as JSON Lines",
  arguments: ['PREFIX'],
  optional: 'FILE',
  mayBeEmpty: ['PREFIX'],
  flags: DATA_FLAGS,
  notes: `
Writes one line for each entry, in key order, such as {"key":"u1","value":{"name":"Ada"}}. The key is given
without PREFIX, and the value exactly as it is stored, except for line breaks. The collection needs no indexes.

Without FILE, or with -, the lines go to standard output and the report to standard error. FILE is replaced only
when the export has ended, and is readable only by its owner.

An entry with a TTL or a lease gets the field "expiresAt". A value that is not JSON is left out: the command
names its key, goes on, and exits with 1. Locks, queues and other reserved keys are left to 'backup'.

The entries are those of one revision. If a compaction discards it, the export continues at the latest, and warns.

Example:

  $0 collection export users/ users.jsonl
`,
  async run(given, terminal) {
    const prefix = parseTransferredPrefix(given);
    const file = parseFile(given);
    const signal = interruptionSignal(
      given,
      terminal,
      file === null ? 'the output is incomplete' : 'no file was saved',
    );
    const run = (write: WriteText): Promise<ExportResult> => exportTo(given, terminal, prefix, write, signal);
    const result = await (file === null ? run(stdoutWriter(terminal)) : withOutputFile(file, run));
    if (!result.isSnapshot) printWarning(given, terminal, NO_SNAPSHOT);
    if (file !== null) await printResult(given, terminal, result, `${summary(result)}\n`);
    else terminal.warn(given.has('json') ? JSON.stringify(result) : summary(result));
    return result.notJson === 0 ? EXIT.ok : EXIT.failed;
  },
};

async function exportTo(
  given: Arguments,
  terminal: Terminal,
  prefix: string,
  write: WriteText,
  signal: AbortSignal | undefined,
): Promise<ExportResult> {
  using progress = new ProgressLine(terminal, given.has('json'));
  const showsLines = terminal.isTty && parseFile(given) === null;
  const exportFrom = async (store: Namespace): Promise<ExportResult> => {
    assert(store instanceof BackedStore, 'connect() and namespace() return a BackedStore');
    const hint = await missingSlashHint(store, prefix);
    if (hint !== null) printWarning(given, terminal, hint);
    if (store.prefix.length > 0 && (await isEmpty(store)))
      printWarning(given, terminal, 'the namespace has no keys: check the spelling and encoding of --namespace');
    return await exportEntries(store, prefix, {
      signal,
      async write(lines, { exported }) {
        await untilAborted(write(lines), signal);
        if (!showsLines) progress.update(() => `exporting: ${pluralize(exported, 'entry', 'entries')}`);
      },
      onNotJson: (key) => printWarning(given, terminal, `'${key}' is left out, because its value is not JSON`),
    });
  };
  return await withNamespace(given, terminal, exportFrom, { signal });
}

/**
 * Returns whether the namespace has no keys. Errors, such as a denied read, are ignored, because the result only
 * decides a warning.
 */
async function isEmpty(namespace: Namespace): Promise<boolean> {
  const keys = namespace.range({ prefix: '' }, { limit: 1, keysOnly: true })[Symbol.asyncIterator]();
  const first = await keys.next().catch(() => null);
  return first?.done === true;
}

function summary({ exported, withTtl, notJson, reserved }: ExportResult): string {
  return [
    `exported ${pluralize(exported, 'entry', 'entries')}`,
    ...(withTtl > 0 ? [`${withTtl} of them with a TTL`] : []),
    ...(notJson > 0 ? [`left out ${pluralize(notJson, 'key')} whose value is not JSON`] : []),
    ...(reserved > 0 ? [`left out ${pluralize(reserved, 'key')} of locks, queues and other recipes`] : []),
  ].join(', ');
}
