import { assert } from '../../../kernel/assert.ts';
import { RefusedError } from '../../../store/client/kv/errors.ts';
import type { KeyValue } from '../../../store/client/kv/key-value.ts';
import { op, type RangeOptions } from '../../../store/client/kv/operations.ts';
import type { Selection } from '../../../store/client/kv/selection.ts';
import type { Namespace } from '../../../store/facade/store.ts';
import { type Command, CommandFailure, EXIT } from '../../command.ts';
import { DATA_FLAGS, HEX_FLAG, parseSelection, SELECTION_FLAGS, withNamespace } from '../../flags/store-access.ts';
import { dataLine, toHex, valueLine } from '../../output/escaped-output.ts';
import { writePieces } from '../../output/pieces.ts';
import type { Terminal } from '../../terminal.ts';

const HELD_BYTES_MAX = 64 * 1024 * 1024;
/** Estimated memory overhead per key-value pair. */
const KEY_OVERHEAD_BYTES = 256;

interface Found {
  readonly revision: number;
  readonly count: number;
  readonly kvs: readonly KeyValue[];
}

export const get: Command = {
  name: 'get',
  summary: 'Get a key or a range of keys',
  arguments: ['KEY'],
  mayBeEmpty: ['KEY'],
  flags: {
    ...SELECTION_FLAGS,
    rev: { value: 'N', help: 'Read at revision N' },
    consistency: {
      value: 'linearizable|stale',
      help: 'linearizable (default) sees every acknowledged write; stale reads locally and needs no quorum',
    },
    limit: { value: 'N', help: 'Return at most N keys' },
    'keys-only': { help: 'Print only the keys' },
    raw: {
      help: 'Print one value without a newline, and exit with 1 if the key is missing',
      excludes: ['prefix', 'range', 'keys-only', 'json'],
    },
    ...HEX_FLAG,
    ...DATA_FLAGS,
  },
  output: 'stream',
  notes: `
For a single key, prints the value and a newline. With --prefix or --range, prints one line per key: the key,
a tab and the value. A missing key prints nothing and is not an error.

With --json, keys and values are printed in base64, and also as text if they are valid UTF-8. The output
includes the store's revision, the number of matching keys, and whether --limit left any out.

On a terminal, control characters are escaped. With --raw, a pipe or a file receives the value's exact bytes,
as put --stdin reads them, and --hex applies only to KEY.

Example:

  $0 put greeting hello && $0 get greeting
`,
  async run(given, terminal) {
    const keys = parseSelection(given);
    const keysOnly = given.has('keys-only');
    const hex = given.has('hex');
    const revision = given.number('rev', { min: 1, max: Number.MAX_SAFE_INTEGER });
    const limit = given.number('limit', { min: 1, max: Number.MAX_SAFE_INTEGER });
    const consistency = given.oneOf('consistency', ['linearizable', 'stale']);
    const options: RangeOptions = {
      keysOnly,
      ...(revision === undefined ? {} : { revision }),
      ...(limit === undefined ? {} : { limit }),
      ...(consistency === undefined ? {} : { consistency }),
    };
    await withNamespace(given, terminal, async (store) => {
      if (given.has('json')) return writePieces(terminal, jsonOf(store, keys, options));
      if (given.has('raw')) return printRaw(terminal, given.at(0), await readAtOnce(store, keys, options));
      const shown = keysOnly ? 'key' : 'key' in keys ? 'value' : 'both';
      for await (const { kvs } of readAll(store, keys, options))
        for (const kv of kvs) await terminal.write(lineOf(terminal, kv, shown, hex));
    });
    return EXIT.ok;
  },
};

/** Prints only the value. A missing key is an error, because its output would look like an empty value. */
function printRaw(terminal: Terminal, typedKey: string, { kvs: [kv] }: Found): Promise<void> {
  if (kv === undefined) throw new CommandFailure(`the key '${typedKey}' does not exist`);
  return terminal.write(terminal.isTty ? valueLine(terminal, kv.value) : kv.value);
}

/**
 * Reads the keys at one revision, and yields them in at least one batch. The first batch is large, so that if a
 * compaction removes that revision, the read can be retried as a single request before anything is printed.
 * @param revision  the revision to read, unless the user has named one. A retried read yields its own revision
 */
async function* readAll(
  store: Namespace,
  keys: Selection,
  options: RangeOptions,
  revision?: number,
): AsyncGenerator<Found | Pick<Found, 'kvs'>> {
  const held: KeyValue[] = [];
  let bytes = 0;
  try {
    for await (const kv of store.range(keys, { ...options, revision: options.revision ?? revision })) {
      held.push(kv);
      bytes += KEY_OVERHEAD_BYTES + kv.key.length + kv.value.length;
      if (bytes > HELD_BYTES_MAX) yield { kvs: held.splice(0) };
    }
  } catch (error) {
    if (!isOvertaken(error, options)) throw error;
    if (bytes <= HELD_BYTES_MAX) return yield await readAtOnce(store, keys, options);
    const message =
      'the output is incomplete: its revision was compacted while the keys were printed. Run the command again, and redirect it to a file if its reader is slow';
    throw Object.assign(new CommandFailure(message, { cause: error }), { code: 'compacted' });
  }
  yield { kvs: held };
}

function isOvertaken(error: unknown, { revision }: RangeOptions): boolean {
  return revision === undefined && error instanceof RefusedError && error.code === 'compacted';
}

/** Reads the keys and their total count in one request. */
async function readAtOnce(
  store: Namespace,
  keys: Selection,
  { consistency = 'linearizable', ...shape }: RangeOptions,
): Promise<Found> {
  const { revision, results } = await store.commit({ success: [op.get(keys, shape)] }, { consistency });
  const [read] = results;
  assert(read?.type === 'get', 'the result of a get must be a get');
  return { revision, count: read.count, kvs: read.kvs };
}

function lineOf(terminal: Terminal, kv: KeyValue, shown: 'key' | 'value' | 'both', hex: boolean): Uint8Array | string {
  const [key, value] = hex ? [toHex(kv.key), toHex(kv.value)] : [kv.key, kv.value];
  if (shown === 'value') return valueLine(terminal, value);
  return dataLine(terminal, shown === 'key' ? [key] : [key, value]);
}

/**
 * Yields the line of `--json` in pieces. The keys and their total count are read at the same revision: the one that the
 * user requested, or else the store's revision at the time of the count.
 */
async function* jsonOf(store: Namespace, keys: Selection, options: RangeOptions): AsyncGenerator<string> {
  const counted = await readAtOnce(store, keys, { ...options, limit: 1, keysOnly: true });
  let hasBegun = false;
  let separator = '';
  for await (const batch of readAll(store, keys, options, counted.revision)) {
    const { revision, count, kvs } = { ...counted, ...batch };
    if (!hasBegun) yield `{"revision":${revision},"count":${count},"more":${count > (options.limit ?? count)},"kvs":[`;
    hasBegun = true;
    for (const kv of kvs) {
      const json = kv.toJSON();
      const { value, valueBase64, ...withoutValue } = json;
      yield separator + JSON.stringify(options.keysOnly ? withoutValue : json);
      separator = ',';
    }
  }
  yield ']}\n';
}
