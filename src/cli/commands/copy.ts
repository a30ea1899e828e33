import type { KeyValue, Store, StoreStatus } from '../../store/client/index.ts';
import { type Command, UsageError } from '../command.ts';
import { answer } from '../json.ts';
import { connectOptionsOf, ENDPOINT_FLAGS, useStore, withStore } from '../store-access.ts';

const WRITES_AT_ONCE = 64;

export const copy: Command = {
  name: 'copy',
  summary: 'Copy every key of another store, or of an etcd, into this one',
  arguments: ['FROM'],
  flags: ENDPOINT_FLAGS,
  notes: `
FROM is where the other one serves clients, HOST:PORT,…. Copies what each key holds now, without history and leases; keys
that are only here stay. Interrupted, it can be run again. Example, with the store of 'serve --client 127.0.0.1:2399':

  $0 copy 127.0.0.1:2399
`,
  async run(given, terminal) {
    const from = given.at(0).split(',');
    const copied = await withStore(given, terminal, (to) =>
      useStore(from, connectOptionsOf(given, terminal.env), async (source) => {
        if (await isSameStore(source, to)) {
          const what = `FROM, ${from.join()}, is of the store that the keys are to be copied into`;
          throw new UsageError(`${what}: name that one with --endpoints`);
        }
        return copyAll(source, to);
      }),
    );
    return answer(given, terminal, { copied }, `copied ${copied} ${copied === 1 ? 'key' : 'keys'}\n`);
  },
};

/** Two clusters of etcd may have one id, if they began with the same names: where their members are tells them apart. */
async function isSameStore(one: Store, other: Store): Promise<boolean> {
  const [a, b] = await Promise.all([one.status(), other.status()]);
  const addresses = ({ members }: StoreStatus): string => members.map(({ clientAddress }) => clientAddress).join();
  return a.clusterId === b.clusterId && addresses(a) === addresses(b);
}

async function copyAll(from: Store, to: Store): Promise<number> {
  let copied = 0;
  let read: KeyValue[] = [];
  const write = async (): Promise<void> => {
    await Promise.all(read.map(({ key, value }) => to.put(key, value)));
    copied += read.length;
    read = [];
  };
  for await (const kv of from.range({ prefix: '' })) {
    read.push(kv);
    if (read.length === WRITES_AT_ONCE) await write();
  }
  await write();
  return copied;
}
