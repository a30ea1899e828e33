import { wholeNumber } from '../../arguments.ts';
import type { Command } from '../../command.ts';
import { STORE_FLAGS, withStore } from '../../flags/store-access.ts';
import { printResult } from '../../output/json.ts';

export const compact: Command = {
  name: 'compact',
  summary: 'Discard history older than REVISION',
  arguments: ['REVISION'],
  flags: STORE_FLAGS,
  notes: `
Afterwards, reads and watches at older revisions fail. Current values are not affected.

Example:

  $0 put greeting hello && $0 put greeting again && $0 compact 3
`,
  async run(given, terminal) {
    const revision = wholeNumber(given.at(0), 'REVISION', { min: 1, max: Number.MAX_SAFE_INTEGER });
    await withStore(given, terminal, (store) => store.compact(revision));
    return printResult(given, terminal, { compacted: revision }, `compacted before ${revision}\n`);
  },
};
