/**
 * Simulates keys with deadlines under the faults of the shipped scenarios, while an operator shards the store. A record
 * is an entry and its index rows, which lie in different shards.
 */
import assert from 'node:assert/strict';
import { address } from '../../../src/exports/kernel.ts';
import { FORMAT } from '../../../src/kernel/version.ts';
import { CLIENTS } from '../../../src/lab/scenarios/protocol.ts';
import { Trial } from '../../../src/lab/scenarios/trial.ts';
import { ttlId } from '../../../src/store/api/deadline.ts';
import { Compare } from '../../../src/store/api/kv_pb.ts';
import { put, txn } from '../../../src/store/machine/requests.ts';
import { ROUTER } from '../../../src/store/sharding/map.ts';
import { drawLimits, drawTiming } from '../../../src/store/verification/scenarios/limits.ts';
import { drawHeldMessages, drawSlowLeaders } from '../../../src/store/verification/scenarios/schedules.ts';
import { ShardClients } from '../../../src/store/verification/scenarios/shards/clients.ts';
import { clientsIn, isSettled } from '../../../src/store/verification/scenarios/shards/spec.ts';
import { drawLeadershipTransfers } from '../../../src/store/verification/scenarios/shards/workload.ts';
import { storeProtocol } from '../../../src/store/verification/scenarios/system.ts';
import { bytes, text } from '../../support/values.ts';
import { scenarioOf } from '../shipped.ts';

const NODES = ['a', 'b', 'c'];
const GROWS_CHANCE = 0.8;
const RECORD_GAP_MS = 100;
const TTL_MS_MAX = 8_000;
const TIMEOUT_MS = 2_000;

const entryKey = (record) => bytes(`entry/${record}`);
const rowKey = (record, index) => bytes(`row${index}/${record}`);
const recordOf = ({ key }) => Number(text(key).split('/')[1]);

/**
 * Clients that also update records. An update keeps the entry's deadline, and adds an index row with that deadline, as
 * a collection does.
 */
class RecordClients extends ShardClients {
  /** The TTL of each record, and the time at which it was first sent. */
  records = new Map();

  onMessage(from, message) {
    if (message.type !== 'create' && message.type !== 'update') return super.onMessage(from, message);
    const { record, node } = message;
    const request = message.type === 'create' ? this.create(message) : this.update(record);
    if (request === null) return;
    super.onMessage(from, {
      type: 'ask',
      client: `${message.type} ${record}`,
      node,
      what: { type: 'request', request },
    });
  }

  create({ record, ttlMs }) {
    this.records.set(record, { ttlMs, sentAtMs: this.now() });
    const puts = [entryKey(record), rowKey(record, 1)].map((key) => put(key, key, { lease: ttlId(ttlMs) }));
    return txn([], puts);
  }

  update(record) {
    const [first] = historyOf(this).get(record) ?? [];
    if (first === undefined) return null;
    const [key, { lease }] = [entryKey(record), first.row];
    return txn(
      [Compare.of({ key, target: 'lease', relation: 'equal', lease })],
      [put(key, key, { ignoreLease: true }), put(rowKey(record, 2), key, { lease })],
    );
  }
}

/** Returns the rows that were written for each record, with the times at which a replica first wrote them. */
function historyOf({ written }) {
  const writes = written.values().flatMap(({ atMs, rows }) => rows.values().map((row) => ({ row, atMs })));
  return Map.groupBy(
    writes.filter(({ row }) => !Number.isNaN(recordOf(row))),
    ({ row }) => recordOf(row),
  );
}

const deletesIn = (writes) => writes.filter(({ row }) => row.version === 0);

function checkNotEarly(clients, driftMax) {
  for (const [record, writes] of historyOf(clients)) {
    const { ttlMs, sentAtMs } = clients.records.get(record);
    const early = deletesIn(writes).find(({ atMs }) => atMs < sentAtMs + ttlMs * (1 - driftMax));
    if (early)
      return `${text(early.row.key)} has a TTL of ${ttlMs} ms, and ended after ${Math.round(early.atMs - sentAtMs)} ms`;
  }
  return null;
}

function checkEndTogether(clients) {
  for (const [record, writes] of historyOf(clients)) {
    const revisions = new Set(deletesIn(writes).map(({ row }) => row.modRevision));
    if (revisions.size > 1) return `the keys of record ${record} ended at revisions ${[...revisions].join(' and ')}`;
  }
  return null;
}

function haveAllEnded(world) {
  const hasEnded = (writes) => deletesIn(writes).length === new Set(writes.map(({ row }) => text(row.key))).size;
  return isSettled(world) && historyOf(clientsIn(world)).values().every(hasEnded);
}

/** Whether a shard has deleted a record. */
function hasEndedOnShard(world) {
  const { shardedAt = 0 } = world.process(address('a', 'replica'))?.learner.machine.state ?? {};
  const isLater = (writes) => deletesIn(writes).some(({ row }) => row.modRevision > shardedAt);
  return shardedAt > 0 && historyOf(clientsIn(world)).values().some(isLater);
}

function drawRecords(untilMs, random) {
  return random.times(RECORD_GAP_MS, untilMs).flatMap((atMs, record) => {
    const ttlMs = 1 + random.integer(TTL_MS_MAX);
    const input = (message, afterMs) => ({
      to: address(CLIENTS),
      message: { ...message, record, node: random.pick(NODES) },
      atMs: Math.min(atMs + afterMs, untilMs),
    });
    return [input({ type: 'create', ttlMs }, 0), input({ type: 'update' }, random.between(0, ttlMs + 500))];
  });
}

/**
 * Returns the inputs that shard the store at a random time. The request goes to every member, because some may be down.
 */
function drawGrow(untilMs, random) {
  const settings = random.pick([{ bounds: ['m'] }, { bounds: ['m', 'row2'] }, { partitions: 3 }]);
  const job = { type: 'wish', wish: { type: 'grow', settings: { ...settings, reportMs: 200 } } };
  const atMs = random.between(0.2 * untilMs, untilMs);
  return NODES.map((node) => ({
    to: address(node, ROUTER),
    message: { type: 'route', id: -1, job, timeoutMs: 10_000 },
    atMs,
  }));
}

/** @param node  replaces the store's nodes, to inject a bug */
export function deadlineTrial(node) {
  const clients = { nodes: NODES, accounts: 2, timeoutMs: TIMEOUT_MS, valueBytes: 0, backlogMax: 0 };
  return new Trial(
    { ...scenarioOf('shards'), name: 'deadlines' },
    {
      reaches: ['crash', 'grown', 'ended on a shard'],
      draw: (random) => ({
        timing: drawTiming(random.fork('timing')),
        limits: drawLimits(random.fork('limits'), true),
      }),
      protocol(drawn) {
        const group = { ...drawn, nodes: NODES, spares: [], clients, grows: true, format: FORMAT };
        const store = storeProtocol({ ...group, holds: ['agreement', 'revisions', 'nothingLost'] }, node);
        const { crash, grown } = store.spec.goals;
        return {
          ...store,
          clients: () => new RecordClients(clients),
          spec: {
            invariants: store.spec.invariants,
            goals: { crash, grown, 'ended on a shard': hasEndedOnShard },
            eventually: { haveAllEnded },
          },
          checkers: {
            notEarly: (_, world) => checkNotEarly(clientsIn(world), store.driftPpm / 1e6),
            endTogether: (_, world) => checkEndTogether(clientsIn(world)),
            ...store.checkers,
          },
          drawFaults: (random, durationMs) => [
            ...drawHeldMessages(NODES, durationMs, random.fork('holds')),
            ...drawSlowLeaders(durationMs, random.fork('slow leaders')),
          ],
          workload: (random, durationMs) => [
            ...drawRecords(durationMs, random.fork('records')),
            ...drawLeadershipTransfers(NODES, durationMs, random.fork('handovers')),
            ...(random.chance(GROWS_CHANCE) ? drawGrow(durationMs, random.fork('grow')) : []),
          ],
        };
      },
    },
  );
}

/** Runs the seeds from 1 to `count`, or only the one in the variable `SEED`. */
export function assertDeadlinesHold(count) {
  const { SEED } = process.env;
  const trial = deadlineTrial();
  const missing = new Set(SEED === undefined ? trial.reaches : []);
  for (const seed of SEED === undefined ? Array.from({ length: count }, (_, index) => index + 1) : [Number(SEED)]) {
    const { failure, reached } = trial.run(trial.plan(seed));
    const replay = `SEED=${seed} npm test -- test/simulation/deadlines/deadlines.test.ts`;
    assert.ok(failure === null, `seed ${seed}: ${failure?.property}: ${failure?.what}\nto replay: ${replay}`);
    for (const goal of reached) missing.delete(goal);
  }
  assert.deepEqual([...missing], [], 'what no seed led to');
}
