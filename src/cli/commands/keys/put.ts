import type { Bytes } from '../../../store/client/kv/bytes.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, EXIT, UsageError } from '../../command.ts';
import { DATA_FLAGS, HEX_FLAG, parseBytes, parseLeaseId, withNamespace } from '../../flags/store-access.ts';
import { parseKeyTtlMs } from '../../flags/ttl.ts';
import { readStdinValue } from '../../input/stdin-value.ts';
import { warnOfBypassedIndexes } from '../../output/index-warnings.ts';
import { printResult, printWarning } from '../../output/json.ts';
import type { Terminal } from '../../terminal.ts';

export const put: Command = {
  name: 'put',
  summary: 'Set the value of a key',
  arguments: ['KEY', 'VALUE'],
  mayBeEmpty: ['VALUE'],
  flags: {
    stdin: {
      help: 'Store the exact bytes of standard input, in place of VALUE',
      replacesArgument: 'to read it from a pipe or a file',
    },
    ttl: { value: 'DURATION', help: 'Delete the key after this time, such as 90s or 1h' },
    'if-absent': { help: 'Write only if the key does not exist, and exit with 1 if it does' },
    lease: { value: 'ID', help: 'Attach the key to this lease, so that it is deleted when the lease expires' },
    ...HEX_FLAG,
    ...DATA_FLAGS,
  },
  notes: `
Prints the revision of the write. It does not maintain the indexes of a collection, and warns if it bypasses any.

With --stdin, the input must be a pipe or a file, and must not be empty. A final newline is stored too, and
--hex applies only to KEY. A dash as VALUE is stored as a dash.

Example:

  $0 put greeting hello
`,
  async run(given, terminal) {
    const key = parseBytes(given, given.at(0), 'KEY');
    const typed = given.text('lease');
    const lease = typed === undefined ? 0n : parseLeaseId(typed);
    const ttlMs = parseKeyTtlMs(given);
    if (ttlMs !== undefined && typed !== undefined)
      throw new UsageError('--ttl and --lease cannot be combined: give only one');
    const ifAbsent = given.has('if-absent');
    // Read the value before opening the store, because stdin may come from a command that needs the same data
    // directory.
    const value = await readValue(given, terminal);
    const { revision, succeeded } = await withNamespace(given, terminal, async (store) => {
      const result = await store.put(key, value, { lease, ttlMs, ifAbsent });
      if (result.succeeded) await warnOfBypassedIndexes(given, terminal, store, [{ key }]);
      return result;
    });
    const text = succeeded ? `revision ${revision}\n` : 'not written: the key exists\n';
    await printResult(given, terminal, ifAbsent ? { revision, succeeded } : { revision }, text);
    return succeeded ? EXIT.ok : EXIT.failed;
  },
};

async function readValue(given: Arguments, terminal: Terminal): Promise<Bytes> {
  if (given.has('stdin')) return await readStdinValue(terminal);
  const value = parseBytes(given, given.at(1), 'VALUE');
  if (value === '-' && terminal.isInputPiped?.())
    printWarning(
      given,
      terminal,
      "the value is a dash, and the piped input is ignored: to store the input, replace '-' with --stdin",
    );
  return value;
}
