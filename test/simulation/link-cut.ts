import assert from 'node:assert/strict';
import { address, equal, type NodeId } from '../../src/exports/kernel.ts';
import { Replica } from '../../src/exports/protocols.ts';
import type { DirectedLink, Simulation } from '../../src/exports/sim.ts';
import { simulate } from '../../src/exports/testing.ts';
import { op } from '../../src/store/client/kv/operations.ts';
import type { Store } from '../../src/store/facade/store.ts';
import { REPLICA } from '../../src/store/machine/process-names.ts';
import { CoreReplica } from '../../src/store/sharding/core/replica.ts';
import { ROUTER } from '../../src/store/sharding/map.ts';
import type { AdminRequest } from '../../src/store/sharding/placement/messages.ts';
import { Router } from '../../src/store/sharding/router/router.ts';

const WITHIN_MS = 5_000;
const BOUNDS = ['e', 'k', 'q', 'w'];
const KEYS = ['a', ...BOUNDS];

export interface LinkCut {
  readonly members: number;
  /** The two ends of the cut link, as indexes into the members. Member 0 is the core's leader. */
  readonly ends: readonly [number, number];
  readonly isOneWay?: boolean;
  /** Whether the member at the second end restarts while the link is cut. */
  readonly restarts?: boolean;
}

/** Permanently cuts one link of an idle sharded store, and checks it with real members and the real client. */
export function survivesLinkCut({ members, ends, isOneWay = false, restarts = false }: LinkCut): Promise<void> {
  return simulate({ seed: 1, members, faults: [] }, async ({ store, simulation }) => {
    const { clock } = store;
    const until = async (holds: () => boolean): Promise<void> => {
      for (const endMs = clock.now() + 30_000; !holds(); await clock.wait(100)) assert(clock.now() < endMs, `${holds}`);
    };
    const map = () => coreLeader(simulation).machine.state.map;
    await store.put('a', 'v');
    ask(simulation, { type: 'grow', settings: { bounds: BOUNDS, deadMs: 4_000 } });
    await until(() => map().shards.length === KEYS.length && map().splits.length === 0);
    await clock.wait(12_000); // leaders are balanced, and groups become quiescent

    const lease = await store.lease(WITHIN_MS / 1_000);
    const watched: string[] = [];
    const watching = new AbortController();
    const watch = (async () => {
      for await (const { key } of store.watch({ prefix: '' }, { signal: watching.signal }))
        watched.push(Buffer.from(key).toString());
    })().catch((error) => assert(watching.signal.aborted, error));
    await clock.wait(500);

    const leader = coreLeader(simulation).node;
    const nodes = [leader, ...simulation.nodes.filter((node) => node !== leader)];
    const [from = '', to = ''] = ends.map((index) => nodes[index]);
    const links: DirectedLink[] = [[from, to]];
    simulation.partition(isOneWay ? links : [...links, [to, from]]);
    await useEveryShard(store);
    if (restarts) {
      simulation.crash(to);
      await clock.wait(1_000);
      simulation.restart(to);
      await useEveryShard(store);
      await clock.wait(12_000);
    }

    const [ballots, { version }] = [ballotsIn(simulation), map()];
    await store.put('x expires', 'v', { lease: await store.lease(2, { keepAlive: false }) });
    for (let round = 0; round < 3; round += 1) {
      await clock.wait(4_000);
      await useEveryShard(store);
    }
    assert.equal(await store.get('x expires'), null);
    assert.deepEqual(ballotsIn(simulation), ballots, 'a leader has changed');
    assert.equal(map().version, version, 'a live node was declared dead');
    assert(!lease.signal.aborted);

    ask(simulation, { type: 'split', at: 'm' });
    await until(() => map().shards.length > KEYS.length && map().splits.length === 0);
    const replicas = [...new Set([from, to, ...nodes])].slice(0, 3).sort();
    const isMoved = () =>
      map().groups.get(2)?.move === null && equal(map().groups.get(2)?.replicas.toSorted(), replicas);
    if (!isMoved()) ask(simulation, { type: 'move', group: 2, to: replicas });
    await until(isMoved);
    await until(() => simulation.all(Router).every(([, router]) => router.map.version === map().version));
    await store.put('last', 'v');
    await until(() => watched.includes('last'));
    watching.abort();
    await watch;
  });
}

async function useEveryShard(store: Store): Promise<void> {
  const startMs = store.clock.now();
  await Promise.all(KEYS.map((key) => store.put(key, 'v').then(() => store.get(key))));
  await store
    .txn()
    .then(...KEYS.map((key) => op.put(key, 'w')))
    .commit();
  await store.lock('lock', async () => undefined);
  assert(store.clock.now() - startMs < WITHIN_MS, `took ${store.clock.now() - startMs} ms`);
}

function ask(simulation: Simulation, wish: AdminRequest): void {
  simulation.deliver('a', ROUTER, { type: 'route', id: -1, job: { type: 'wish', wish }, timeoutMs: 10_000 });
}

function coreLeader(simulation: Simulation): CoreReplica {
  const cores = simulation.nodes.map((node: NodeId) => simulation.process(address(node, REPLICA)));
  return (
    cores.filter((core) => core instanceof CoreReplica).find(({ isLeader }) => isLeader) ?? assert.fail('no leader')
  );
}

function ballotsIn(simulation: Simulation): unknown[] {
  return simulation.all(Replica).map(([at, { acceptor }]) => [at, acceptor.promised]);
}
