import { printable } from '../../../kernel/text/printable.ts';
import type { KeyValue } from '../../../store/client/kv/key-value.ts';
import type { Namespace } from '../../../store/facade/store.ts';
import { type Command, CommandFailure, EXIT } from '../../command.ts';
import { DATA_FLAGS, withNamespace } from '../../flags/store-access.ts';
import { parseTtlSeconds } from '../../flags/ttl.ts';
import { toJsonLine } from '../../output/json.ts';
import { reportOutages } from '../../output/outages.ts';

export const elect: Command = {
  name: 'elect',
  summary: 'Campaign for leadership and hold it until Ctrl-C, or observe an election',
  arguments: ['NAME'],
  flags: {
    value: { value: 'TEXT', help: 'Value to publish while leading', mayBeEmpty: true },
    ttl: { value: 'TIME', help: 'Lease TTL: how long leadership outlasts a crash of this process (default: 10s)' },
    listen: { help: 'Print the current leader and every change instead of campaigning', excludes: ['value', 'ttl'] },
    ...DATA_FLAGS,
  },
  output: 'stream',
  notes: `
Prints each leader's key and value, separated by a tab, or an empty line while there is no leader. With
--json, each line is an object. Exits with an error if leadership is lost. Compatible with 'etcdctl elect'.

Example:

  $0 elect scheduler --value "$(hostname)"
`,
  async run(given, terminal) {
    const name = given.at(0);
    const ttlSeconds = parseTtlSeconds(given);
    const interrupted = new AbortController();
    void terminal.interrupted().then(() => interrupted.abort());
    const { signal } = interrupted;
    const print = (leader: KeyValue | null): Promise<void> =>
      terminal.write(given.has('json') ? toJsonLine(leader) : lineOf(leader));
    const lead = async (store: Namespace): Promise<void> => {
      await using term = await store.elect(name, { value: given.text('value') ?? '', ttlSeconds, signal });
      await print(await store.get(term.holds.key, { signal }));
      const until = AbortSignal.any([term.signal, signal]);
      for await (const { type } of store.watch(term.holds.key, { signal: until })) {
        if (type === 'delete') throw new CommandFailure('leadership was lost: the leader key was deleted');
      }
    };
    const listen = async (store: Namespace): Promise<void> => {
      for await (const leader of store.leaders(name, { signal })) await print(leader);
    };
    const takePart = async (store: Namespace): Promise<void> => {
      using _ = reportOutages(store, { prefix: `${name}/` }, given, terminal);
      await (given.has('listen') ? listen : lead)(store);
    };
    try {
      await withNamespace(given, terminal, takePart, { needsOwner: true, signal });
    } catch (error) {
      if (!signal.aborted) throw error;
    }
    return EXIT.ok;
  },
};

function lineOf(leader: KeyValue | null): string {
  return leader === null ? '\n' : `${printable(leader.keyText)}\t${printable(leader.valueText)}\n`;
}
