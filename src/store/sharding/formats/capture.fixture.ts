/**
 * Runs a simulated sharded store from a source tree, and collects samples of what it stores and sends.
 * `golden-0.10.txt` is the output of this script for release 0.10 (commit 822f9756). `golden-0.2.txt` is that for 0.2
 * (commit bb9b3f3), with the paths and names of that release.
 *
 * Each line is a kind and the bytes in hex. One sample is kept for each distinct structure.
 */
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

const SEAL_BYTES = 4;
const FORMAT_OF_0_10 = 11;

export async function capture(root: string): Promise<string[]> {
  const load = (path: string) => import(pathToFileURL(join(root, 'src', path)).href);
  const { encode, decode, address, nodeOf } = await load('exports/kernel.ts');
  const { isPeerMessage, membershipOf } = await load('exports/protocols.ts');
  const { ByHand } = await load('store/sharding/by-hand.fixture.ts');
  const { ReplicaManager } = await load('store/sharding/replica-manager.ts');
  const { GroupReplica } = await load('store/sharding/shard/replica.ts');
  const { batchLength } = await load('store/sharding/formats/command-batch.ts');
  const { AuthRequest } = await load('store/api/command_pb.ts');
  const { put, range, txn, compact } = await load('store/machine/requests.ts');
  const { fromByteString: bytes } = await load('store/api/byte-string.ts');

  const samples = new Map<string, string>();
  function keep(kind: string, encoded: Uint8Array, value: unknown = decode(encoded)): void {
    const key = `${kind} ${structureOf(value)}`;
    if (!samples.has(key)) samples.set(key, `${kind} ${Buffer.from(encoded).toString('hex')}`);
  }
  const keepSealed = (kind: string, sealed: Uint8Array) => keep(kind, sealed, decode(sealed.subarray(SEAL_BYTES)));
  // Command batches are excluded: they have no field names, and a test of their own.
  const isSealed = (body: Uint8Array) => body[0] === 0 && batchLength(body) === 0;

  const { spawn, checkpoint } = ReplicaManager.prototype;
  ReplicaManager.prototype.spawn = function (name: string, seed: unknown) {
    keep('seed', encode(seed));
    return spawn.call(this, name, seed);
  };
  ReplicaManager.prototype.checkpoint = function (records: readonly unknown[]) {
    for (const record of records) keep('steward', encode(record));
    return checkpoint.call(this, records);
  };

  const store = new ByHand(
    { initial: { ...membershipOf(['a', 'b', 'c']), format: FORMAT_OF_0_10 } },
    { isGrown: false },
  );
  const asked = new Map<string, string>();
  // biome-ignore lint/suspicious/noExplicitAny: the types are those of another source tree
  store.holdAll(({ from, to, message }: any) => {
    if (message.type === 'request' && message.command.type === 'execute' && isSealed(message.command.body)) {
      keepSealed('order', message.command.body);
      asked.set(`${message.command.client} ${message.command.sequence}`, 'verdict');
    } else if (message.type === 'consult' && isSealed(message.question)) {
      keepSealed('question', message.question);
      asked.set(`${message.client} ${message.id}`, decode(message.question.subarray(SEAL_BYTES)).type);
    } else if (message.type === 'reply' || message.type === 'readReply') {
      const type = asked.get(`${to} ${message.sequence ?? message.id}`);
      if (type !== undefined) keep(`reply:${type}`, encode(message.reply));
    } else if (nodeOf(from) !== nodeOf(to) && isPeerMessage(message)) keep('paxos', encode(message));
    return false;
  });

  function keepRows(): void {
    const core = store.simulation.process(address('a', 'replica'));
    const groups = store.simulation.all(GroupReplica).map(([, replica]: unknown[]) => replica);
    for (const replica of [core, ...groups]) {
      const { machine } = replica.learner;
      while (!machine.save());
      for (const key of ['gparts', 'mauth', 'malarms']) {
        const row = machine.versions.storage.get(key);
        if (row !== undefined) keep(`${replica === core ? 'core' : 'group'}:${key}`, row);
      }
    }
  }

  const set = (key: string, lease = 0n) => put(bytes(key), bytes('v'), { lease });
  const auth = (fields: object) => store.call(AuthRequest.of(fields));
  store.call(set('a'));
  store.call({ type: 'leaseGrant', id: 1n, ttlSeconds: 60 });
  auth({ action: 'addUser', user: 'reader', hash: 'hash' });
  auth({ action: 'addRole', role: 'readers' });
  auth({ action: 'grantRole', user: 'reader', role: 'readers' });
  auth({ action: 'grantPermission', role: 'readers', permission: { type: 'read', key: bytes('a'), end: bytes('b') } });
  store.grow(['m']);
  store.settle();
  store.call(set('c', 1n));
  store.call(range(bytes('a'), { end: bytes('z') }));
  const { revision } = store.call(txn([], [set('b'), set('x'), range(bytes('a'))]));
  store.call(compact(revision));
  store.call(set('d'));
  keepRows();

  // One transaction is prepared, and a write waits behind it. Then it commits while its shard splits.
  const commits = store.hold(2, 'commit');
  store.ask(txn([], [set('b'), set('x')]));
  store.ask(set('b'), 'b');
  keepRows();
  const cession = store.hold(3, 'cede');
  store.split('t');
  store.wait(200);
  keepRows();
  commits.release();
  cession.release();
  store.settle();
  store.call({ type: 'leases' });
  store.call({ type: 'leaseRevoke', id: 1n, grantedAt: 0 });
  store.reply(store.begin({ type: 'wish', wish: { type: 'grow', settings: { splitLoad: 77 } } }));
  store.wait(1_500);
  store.reply(store.begin({ type: 'overview' }));
  store.call({ type: 'setAlarm', member: 7n, raised: true });
  store.wait(200);
  keepRows();

  ReplicaManager.prototype.spawn = spawn;
  ReplicaManager.prototype.checkpoint = checkpoint;
  return [...samples.values()].sort();
}

/** Describes the field names and `type` tags within a value, without its data. */
function structureOf(value: unknown): string {
  if (value instanceof Uint8Array) return 'bytes';
  if (value instanceof Map) return structureOf([...value.values()]);
  if (Array.isArray(value)) return `[${[...new Set(value.map(structureOf))].sort()}]`;
  if (value === null) return 'null';
  if (typeof value !== 'object') return typeof value;
  return `{${Object.entries(value).map(([name, part]) => `${name}:${name === 'type' || name === 'phase' ? part : structureOf(part)}`)}}`;
}

const [, script, root] = process.argv;
if (script === import.meta.filename && root !== undefined) console.log((await capture(resolve(root))).join('\n'));
