import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address, type Boot, Process } from '../../src/exports/kernel.ts';
import { type Call, Replica } from '../../src/exports/protocols.ts';
import { processesOf } from '../../src/kernel/process.ts';
import { StoreRequest } from '../../src/store/api/command_pb.ts';
import { WatchCreate } from '../../src/store/api/watch_pb.ts';
import { StoreMachine } from '../../src/store/machine/machine.ts';
import { finish } from '../../src/store/machine/mvcc/history-reader.ts';
import { storeNode } from '../../src/store/machine/node.ts';
import { GATEWAY, REPLICA } from '../../src/store/machine/process-names.ts';
import { compact } from '../../src/store/machine/requests.ts';
import type { Change } from '../../src/store/machine/txn/transaction.ts';
import type { Watch } from '../../src/store/machine/watch/watches.ts';
import { storeTrial } from '../../src/store/verification/scenarios/system.ts';
import { scenarioOf } from './shipped.ts';
import { type Heard, judgeWatch, Truth } from './watch-guarantees.ts';

/**
 * A watching client, which survives member crashes. It keeps the responses received and the next revision that it
 * needs.
 */
interface Client {
  readonly request: WatchCreate;
  readonly heard: Heard[];
  next: number;
  /**
   * The member at which the client watches. `heardAt` is the time of its last response, counted in reads by all
   * clients.
   */
  at: string;
  heardAt: number;
}

/** Injects a bug into a watch before it is read. */
type Flaw = (watch: Watch, client: Client) => void;

/** Holds the test's state that lives outside the simulated members. */
class Observer {
  readonly truth = new Truth();
  readonly clients: readonly Client[];
  readonly flaw: Flaw;
  readings = 0;
  moves = 0;
  compactions = 0;

  constructor(flaw: Flaw) {
    const all = { key: new Uint8Array(1), end: new Uint8Array(1), previous: true };
    const requests = [all, { ...all, filters: ['noPut'] as const }, { ...all, key: Buffer.from('k') }];
    this.clients = requests.map((request) => {
      return { request: WatchCreate.of(request), heard: [], next: 1, at: '', heardAt: 0 };
    });
    this.flaw = flaw;
  }

  judge(): string | null {
    for (const { heard, request } of this.clients) {
      const wrong = judgeWatch(heard, request, this.truth);
      if (wrong !== null) return wrong;
    }
    return null;
  }
}

/** Serves the clients at one member, as its listener does. A client fails over to the next member after a timeout. */
class Door extends Process<Call, 'read'> {
  readonly node: string;
  readonly replica: Replica;
  readonly machine: StoreMachine;
  readonly observer: Observer;
  readonly watches = new Map<Client, Watch>();

  constructor(node: string, replica: Replica, machine: StoreMachine, observer: Observer) {
    super();
    this.node = node;
    this.replica = replica;
    this.machine = machine;
    this.observer = observer;
  }

  override onStart(): void {
    this.setTimer('read', 5, 100);
  }

  override onMessage(): void {}

  override onTimer(): void {
    this.setTimer('read', 5, 100);
    const { observer } = this;
    observer.readings += 1;
    if (observer.readings % COMPACT_EVERY === 0) this.compact();
    if (this.replica.catchUp.receiving !== null) return;
    for (const client of observer.clients) {
      const isLost = observer.readings - client.heardAt > PATIENCE || observer.readings % MOVE_EVERY === 0;
      if (client.at !== this.node && isLost) {
        client.at = this.node;
        observer.moves += 1;
        this.close(client);
      }
      if (client.at === this.node) this.read(client);
      else this.close(client);
    }
  }

  private close(client: Client): void {
    const watch = this.watches.get(client);
    if (watch !== undefined) this.machine.closeWatch(watch);
    this.watches.delete(client);
  }

  private read(client: Client): void {
    const { machine, observer } = this;
    let watch = this.watches.get(client);
    if (watch === undefined) {
      watch = machine.openWatch({ ...client.request, startRevision: client.next }, () => {});
      this.watches.set(client, watch);
    }
    observer.flaw(watch, client);
    let part = finish(machine.readWatch(watch));
    while (part.type === 'events' && part.isPartial) {
      const rest = finish(machine.readWatch(watch));
      part = rest.type === 'events' ? { ...rest, events: [...part.events, ...rest.events] } : rest;
    }
    client.heardAt = observer.readings;
    if (part.type === 'compacted') {
      client.next = part.compactRevision;
      return this.close(client);
    }
    client.heard.push({ ...part, from: client.next, compacted: machine.stats().compactRevision });
    client.next = part.through + 1;
  }

  /**
   * Compacts to somewhat below the current revision, so that some watches start before the compaction and some after.
   */
  private compact(): void {
    this.observer.compactions += 1;
    const body = StoreRequest.encode(compact(Math.max(1, this.machine.stats().revision - KEPT)));
    const id = 1e9 + this.observer.readings; // an id that no client uses
    this.send(address(this.node, GATEWAY), { type: 'call', id, body, timeoutMs: 3_000 });
  }
}

const PATIENCE = 15;
const MOVE_EVERY = 53;
const COMPACT_EVERY = 97;
const KEPT = 5;

function run(scenario: string, seed: number, flaw: Flaw = () => {}): Observer {
  const observer = new Observer(flaw);
  const node = (options) => {
    const definition = storeNode(options);
    return (boot: Boot) => {
      const processes = new Map(processesOf(definition, boot));
      const replica = processes.get(REPLICA);
      assert(replica instanceof Replica && replica.learner.machine instanceof StoreMachine);
      const { machine } = replica.learner;
      const { versions } = machine;
      const append = versions.append.bind(versions);
      let changes: Change[] = [];
      versions.append = (key, kv, ...rest) => {
        append(key, kv, ...rest);
        changes.push({ type: kv.version === 0 ? 'delete' : 'put', kv });
      };
      const apply = machine.apply.bind(machine);
      machine.apply = (...command) => {
        const executed = apply(...command);
        if (executed === null) return null;
        observer.truth.note(changes);
        changes = [];
        return executed;
      };
      return processes.set('door', new Door(boot.node, replica, machine, observer));
    };
  };
  // Disable the scenario's request checker, because it would not know of these watchers' compactions.
  const trial = storeTrial({ ...scenarioOf(scenario), requests: null }, { node });
  assert.equal(trial.run(trial.plan(seed)).failure, null, `${scenario}, seed ${seed}`);
  return observer;
}

const SEEDS = 8;

test(`watches keep etcd's nine guarantees under every fault at once, in ${SEEDS} seeds`, (t) => {
  const sums = { events: 0, moves: 0, compactions: 0 };
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const observer = run('everything', seed);
    assert.equal(observer.judge(), null, `seed ${seed}`);
    sums.events += observer.clients.flatMap(({ heard }) => heard).flatMap(({ events }) => events).length;
    sums.moves += observer.moves;
    sums.compactions += observer.compactions;
  }
  t.diagnostic(
    Object.entries(sums)
      .map(([what, count]) => `${count} ${what}`)
      .join(', '),
  );
  for (const [what, count] of Object.entries(sums)) assert.ok(count >= 5 * SEEDS, what);
});

const FLAWS: Readonly<Record<string, Flaw>> = {
  'a slow watch that skips the events that it missed': (watch) => {
    watch.buffer ??= [];
  },
  'a client that resumes one revision too early': (watch, client) => {
    if (watch.nextRevision === client.next && client.heard.length % 10 === 9) watch.nextRevision -= 1;
  },
  'a watch that drops delete events': (watch) => {
    watch.buffer = watch.buffer?.filter(({ type }) => type === 'put') ?? null;
  },
};

/** The search begins with the seed that catches the rarest flaw. */
const FIRST_SEED = 3;

for (const [name, flaw] of Object.entries(FLAWS)) {
  test(`simulation catches ${name}`, (t) => {
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed += 1) {
      const wrong = run('everything', seed, flaw).judge();
      if (wrong === null) continue;
      t.diagnostic(`seed ${seed}: ${wrong.slice(0, 100)}`);
      return;
    }
    assert.fail(`${SEEDS} seeds did not catch it`);
  });
}
