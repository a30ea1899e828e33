import { refuse } from '../../../store/api/refusal.ts';
import { bytesToJson } from '../../../store/client/kv/bytes.ts';
import type { Change, WatchOptions } from '../../../store/client/kv/change.ts';
import { UnavailableError } from '../../../store/client/kv/errors.ts';
import { WatchCompactedError } from '../../../store/client/kv/watch-position.ts';
import type { Namespace } from '../../../store/facade/store.ts';
import { type Command, CommandFailure, EXIT } from '../../command.ts';
import { DATA_FLAGS, HEX_FLAG, parseSelection, SELECTION_FLAGS, withNamespace } from '../../flags/store-access.ts';
import { dataLine, toHex } from '../../output/escaped-output.ts';
import { toJsonLine } from '../../output/json.ts';
import { reportOutages } from '../../output/outages.ts';

export const watch: Command = {
  name: 'watch',
  summary: 'Watch a key or a range of keys for changes',
  arguments: ['KEY'],
  mayBeEmpty: ['KEY'],
  flags: {
    ...SELECTION_FLAGS,
    rev: { value: 'N', help: 'Start at revision N, which may be in the past (default: now)' },
    initial: { help: 'Print the current values first', excludes: ['rev'] },
    ...HEX_FLAG,
    ...DATA_FLAGS,
  },
  output: 'stream',
  notes: `
Prints one tab-separated line per event: 'put' or 'delete', the key and, for a put, the value. With --json,
each line is an object that also has the revision. The watch resumes after member failures without missing
events, and runs until Ctrl-C. While the store is unavailable, it says so on stderr and keeps waiting.

Example:

  $0 watch flags/ --prefix --initial
`,
  async run(given, terminal) {
    const keys = parseSelection(given);
    const revision = given.number('rev', { min: 1, max: Number.MAX_SAFE_INTEGER });
    const interrupted = new AbortController();
    void terminal.interrupted().then(() => interrupted.abort());
    const failed = new AbortController();
    const options: WatchOptions = {
      signal: AbortSignal.any([interrupted.signal, failed.signal]),
      initial: given.has('initial'),
      ...(revision === undefined ? {} : { revision }),
    };
    const line = given.has('json')
      ? jsonLineOf
      : (change: Change) => dataLine(terminal, fieldsOf(change, given.has('hex')));
    const printChanges = async (store: Namespace): Promise<void> => {
      using _ = reportOutages(store, keys, given, terminal);
      // A watch retries unreachable members forever. Fail now on a TLS error, which retrying cannot fix. The watch
      // does not wait for this check, which is slow while a shard is down, or it would miss the changes made meanwhile.
      void store.status({ signal: interrupted.signal }).catch((error) => {
        if (error instanceof UnavailableError && error.tlsFailure !== null) failed.abort(error);
      });
      for await (const change of store.watch(keys, options)) await terminal.write(line(change));
    };
    try {
      await withNamespace(given, terminal, printChanges, { needsOwner: true, signal: interrupted.signal });
    } catch (error) {
      if (!interrupted.signal.aborted) throw withFlagName(error);
    }
    return EXIT.ok;
  },
};

/** Rewords a compaction error so that its advice names this command's flags instead of the library's options. */
function withFlagName(error: unknown): unknown {
  if (!(error instanceof WatchCompactedError)) return error;
  const problem = `the watch needs revision ${error.nextRevision}, but history before revision ${error.oldestRevision} is compacted`;
  const advice = 'read the current keys and watch from their revision plus one, or pass --initial';
  const failure = new CommandFailure(`${refuse('compacted').message}: ${problem}; ${advice}`, { cause: error });
  return Object.assign(failure, { code: error.code });
}

function fieldsOf({ type, key, kv }: Change, hex: boolean): Uint8Array[] {
  const parts = [key, ...(kv === null ? [] : [kv.value])];
  return [Buffer.from(type), ...(hex ? parts.map(toHex) : parts)];
}

function jsonLineOf({ type, revision, key, kv }: Change): string {
  return toJsonLine({ type, revision, ...(kv === null ? bytesToJson('key', key) : kv.toJSON()) });
}
