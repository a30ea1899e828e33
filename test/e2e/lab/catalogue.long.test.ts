import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, before, describe, type TestContext, test } from 'node:test';
import { entries } from '../../../src/cli/commands/lab/protocols.ts';
import { protocolNamed } from '../../../src/cli/modules/protocol-named.ts';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import {
  type Address,
  type AnyProcess,
  address,
  type Boot,
  type NodeDefinition,
  type NodeId,
  nodeOf,
  processOf,
  type Spec,
  World,
} from '../../../src/exports/kernel.ts';
import { processesOf } from '../../../src/kernel/process.ts';
import { type Protocol, protocolTrial } from '../../../src/lab/scenarios/index.ts';
import { Host } from '../../../src/runtimes/host/host.ts';
import { sleep } from '../../../src/runtimes/host/time.ts';
import { MAIN } from '../../support/paths.ts';
import { freePorts } from '../../support/ports.ts';
import { everyNth } from '../../support/seeds.ts';
import { Subprocess } from '../../support/subprocess.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { excludeStallsFromClock } from './stall-free-clock.ts';

interface Told {
  readonly node: string;
  readonly event: string;
  readonly goal?: string;
  readonly pid?: number;
  readonly change?: string;
}

/** Runs a protocol on real nodes, and yields their events until the caller stops iterating. */
async function* told(t: TestContext, name: string): AsyncGenerator<Told> {
  const run = new Subprocess(name);
  run.spawn(process.execPath, [MAIN, 'run', name, '--json'], { stdio: ['ignore', 'pipe', 'inherit'] });
  t.after(() => run.end('SIGINT'));
  for await (const line of createInterface({ input: run.child.stdout })) yield JSON.parse(line);
}

/**
 * A `World` that exposes the live processes between their events. This works because their nodes run in the test's
 * process.
 */
class LiveWorld extends World {
  readonly #nodes = new Map<NodeId, ReadonlyMap<string, AnyProcess>>();

  constructor(nodes: Iterable<NodeId>) {
    super();
    for (const node of nodes) this.#nodes.set(node, new Map());
  }

  boot(definition: NodeDefinition, boot: Boot): ReadonlyMap<string, AnyProcess> {
    const processes = processesOf(definition, boot);
    this.#nodes.set(boot.node, processes);
    return processes;
  }

  *processes(): Iterable<readonly [Address, AnyProcess]> {
    for (const [node, processes] of this.#nodes) {
      for (const [name, process] of processes) yield [address(node, name), process];
    }
  }

  process(at: Address): AnyProcess | undefined {
    return this.#nodes.get(nodeOf(at))?.get(processOf(at));
  }
}

/** Sleeps according to `performance.now()`, so that inputs keep their timing when that clock excludes stalls. */
async function sleepOnClock(delayMs: number, signal: AbortSignal): Promise<void> {
  const endMs = performance.now() + delayMs;
  do await sleep(endMs - performance.now(), signal);
  while (performance.now() < endMs);
}

/** Starts every node of a protocol with its own port and disk, and delivers the protocol's external inputs. */
async function opened(t: TestContext, protocol: Protocol<Spec>): Promise<LiveWorld> {
  const { nodes, name } = protocol;
  const directory = await mkdtemp(join(tmpdir(), 'coterie-catalogue-'));
  const peers = new Map(nodes.keys().map((node) => [node, { host: '127.0.0.1', port: ports.next().value ?? 0 }]));
  const world = new LiveWorld(nodes.keys());
  const hosts = new Map<NodeId, Host>();
  const over = new AbortController();
  t.after(async () => {
    over.abort();
    await Promise.all([...hosts.values()].map((host) => host.close()));
    await rm(directory, { recursive: true });
  });
  await Promise.all(
    [...nodes].map(async ([node, definition]) => {
      const host = await Host.open({
        ...{ node, peers, cluster: name, directory: join(directory, node), listen: peers.get(node) ?? null },
        connectMsMax: PATIENCE_MS,
        definition: (boot) => world.boot(definition, boot),
        onOutput: () => {},
        onFatal: (error) => over.abort(error),
      });
      hosts.set(node, host);
    }),
  );
  for (const { to, message, atMs } of protocolTrial(protocol, null).plan(1).operations) {
    sleepOnClock(atMs, over.signal).then(
      () => hosts.get(nodeOf(to))?.deliver(processOf(to), message),
      () => {}, // the test is over
    );
  }
  return world;
}

const protocols = await Promise.all((await entries()).map(({ name }) => protocolNamed(name)));
/** Free ports for all protocols. They are allocated in one call, so that no port is returned twice. */
const ports = (await freePorts(protocols.reduce((sum, { nodes }) => sum + nodes.size, 0))).values();

describe('on real sockets and disks', { concurrency: 6 }, () => {
  // Protocols such as Chord and bully assume that only a dead node times out. A stall of this process would break that.
  let restoreClock = (): void => {};
  before(() => {
    restoreClock = excludeStallsFromClock();
  });
  after(() => restoreClock());

  for (const protocol of everyNth(16, protocols)) {
    test(`${protocol.name} reaches its goal on real sockets and disks`, async (t) => {
      const world = await opened(t, protocol);
      // Some goals need a failure, and none is injected here. So check the liveness properties, or else the first goal.
      const { goals = {}, eventually = {} } = protocol.spec;
      const last = Object.entries(eventually);
      const wanted = last.length > 0 ? last : Object.entries(goals).slice(0, 1);
      assert.notEqual(wanted.length, 0);
      for (const [goal, isReached] of wanted) {
        await until(
          () => isReached(world) || undefined,
          () => `${goal} is not reached`,
        );
      }
    });
  }
});

test('in bully, the others elect a new leader when the highest node is killed, and it leads again on return', async (t) => {
  const leaders: string[] = [];
  let highest = 0;
  for await (const { node, event, pid = 0, change = '', goal } of told(t, 'bully')) {
    if (node === 'n7' && event === 'starts') highest = pid;
    if (goal === 'agreed') process.kill(highest, 'SIGKILL');
    const [, leader] = /^coordinator was .*, is now "(.*)"$/.exec(change) ?? [];
    if (leader !== undefined && event === 'changed') leaders.push(leader);
    if (leader === 'n7' && leaders.includes('n6')) return;
  }
  assert.fail(`they followed ${leaders}`);
});

test('coterie run prints a goal once, even if it is also a liveness property under another name', async () => {
  const reached = Promise.withResolvers<void>();
  let printed = '';
  await runRecorded(['run', 'map-reduce'], {
    write: async (text) => {
      printed += text;
      if (printed.includes("'counted' is reached")) reached.resolve();
    },
    interrupted: () => reached.promise,
  });
  assert.doesNotMatch(printed, /'jobCompletes' is reached/);
});
