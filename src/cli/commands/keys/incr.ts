import type { Command } from '../../command.ts';
import { UsageError } from '../../command.ts';
import { DATA_FLAGS, HEX_FLAG, parseBytes, withNamespace } from '../../flags/store-access.ts';
import { parseKeyTtlMs } from '../../flags/ttl.ts';
import { warnOfBypassedIndexes } from '../../output/index-warnings.ts';
import { printResult } from '../../output/json.ts';

export const incr: Command = {
  name: 'incr',
  summary: 'Add to the integer in a key',
  arguments: ['KEY'],
  flags: {
    by: { value: 'N', help: 'Amount to add; write --by=-1 to subtract (default: 1)' },
    ttl: { value: 'DURATION', help: 'TTL of the key if this command creates it, such as 90s or 1h' },
    ...HEX_FLAG,
    ...DATA_FLAGS,
  },
  notes: `
Prints the new value. A missing key counts as 0. Example:

  $0 incr visits --by 10
`,
  async run(given, terminal) {
    const key = parseBytes(given, given.at(0), 'KEY');
    const by = parseAmount(given.text('by') ?? '1');
    const ttlMs = parseKeyTtlMs(given);
    const value = await withNamespace(given, terminal, async (store) => {
      const sum = await store.increment(key, by, { ttlMs });
      await warnOfBypassedIndexes(given, terminal, store, [{ key }]);
      return sum;
    });
    return printResult(given, terminal, { value }, `${value}\n`);
  },
};

function parseAmount(typed: string): number {
  if (/^[-+]?\d+$/.test(typed) && Number.isSafeInteger(Number(typed))) return Number(typed);
  throw new UsageError(`--by must be an integer within ±${Number.MAX_SAFE_INTEGER}: got '${typed}'`);
}
