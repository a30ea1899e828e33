import {
  type AnyProcess,
  clone,
  type Event,
  encode,
  Node,
  type NodeDefinition,
  type NodeId,
  type Resident,
  type SentMessage,
  step,
  type Timer,
} from '../../../exports/kernel.ts';
import { keyOf } from '../../../kernel/node.ts';

interface NaiveNode {
  process: AnyProcess | null;
  timers: Timer[];
  records: unknown[];
}

interface NaiveWorld {
  readonly nodes: Map<NodeId, NaiveNode>;
  readonly network: SentMessage[];
  crashes: number;
}

/**
 * A reference implementation for tests of the real search. It counts the states of single-process nodes by cloning the
 * whole world at every step and comparing states as sorted text. It supports a multiset network, timers that fire in
 * any order, and crashes.
 */
export function countNaively(nodes: ReadonlyMap<NodeId, NodeDefinition>, crashes: number): number {
  const start: NaiveWorld = { nodes: new Map(), network: [], crashes: 0 };
  for (const [node, definition] of nodes) boot(start, node, definition);
  const seen = new Set([textOf(start)]);
  const queue = [start];
  for (const world of queue) {
    for (const next of successors(world, nodes, crashes)) {
      const text = textOf(next);
      if (seen.has(text)) continue;
      seen.add(text);
      queue.push(next);
    }
  }
  return seen.size;
}

function* successors(
  world: NaiveWorld,
  nodes: ReadonlyMap<NodeId, NodeDefinition>,
  crashes: number,
): Iterable<NaiveWorld> {
  for (const [index, { from, to, message }] of world.network.entries()) {
    if (world.nodes.get(to)?.process === null) {
      yield changed(world, (next) => next.network.splice(index, 1)); // lost, because the receiver is down
      continue;
    }
    yield changed(world, (next) => {
      next.network.splice(index, 1);
      act(next, to, { type: 'message', from, message });
    });
  }
  for (const [node, { process, timers }] of world.nodes) {
    for (const [index, timer] of timers.entries()) {
      yield changed(world, (next) => {
        next.nodes.get(node)?.timers.splice(index, 1);
        act(next, node, { type: 'timer', timer });
      });
    }
    const definition = nodes.get(node);
    if (process === null && definition !== undefined) yield changed(world, (next) => boot(next, node, definition));
    if (process !== null && world.crashes < crashes) {
      yield changed(world, (next) => {
        next.crashes += 1;
        next.nodes.set(node, { process: null, timers: [], records: next.nodes.get(node)?.records ?? [] });
      });
    }
  }
}

function changed(world: NaiveWorld, change: (next: NaiveWorld) => void): NaiveWorld {
  const next = clone(world);
  change(next);
  return next;
}

function boot(world: NaiveWorld, node: NodeId, definition: NodeDefinition): void {
  const records = world.nodes.get(node)?.records ?? [];
  const state = { process: null, timers: [], records };
  world.nodes.set(node, state);
  const running = nodeOn(world, state, node);
  const storage = (): never => {
    throw new Error('the naive search knows no storages');
  };
  running.boot(definition, { life: () => 1, storage, records: new Map([['', [...records]]]) });
  for (const resident of running.residents.values()) take(running, resident, state, { type: 'start' });
}

function act(world: NaiveWorld, node: NodeId, event: Event): void {
  const state = world.nodes.get(node);
  if (state === undefined || state.process === null) return;
  const running = nodeOn(world, state, node);
  const resident = running.settle('', state.process);
  for (const timer of state.timers) resident.timers.set(keyOf(timer), { key: keyOf(timer), timer });
  take(running, resident, state, event);
}

function take(running: Node, resident: Resident, state: NaiveNode, event: Event): void {
  running.give(resident, event);
  state.process = resident.process;
  state.timers = [...resident.timers.values()].map(({ timer }) => timer);
}

/** Creates a kernel `Node` on this world, with writes that are durable at once. */
function nodeOn(world: NaiveWorld, state: NaiveNode, node: NodeId): Node {
  return new Node(node, {
    handle: ({ process, address: self }, event) => step(process, event, { self, now: 0, choose: () => 0 }),
    write: (_resident, entry) => {
      state.records = entry.type === 'persist' ? [...state.records, entry.record] : [...entry.records];
      return 0;
    },
    flush: () => {
      throw new Error('the naive search knows no storages');
    },
    arm: (_resident, key, { timer }) => ({ key, timer }),
    disarm: () => undefined,
    send: ({ address: from }, to, message) => void world.network.push({ from, to, message }),
    output: () => undefined,
  });
}

function textOf({ nodes, network, crashes }: NaiveWorld): string {
  const states = [...nodes].map(([node, { process, timers, records }]) => [
    node,
    text(process === null ? null : { ...process }),
    timers.map(text).sort(),
    text(records),
  ]);
  return JSON.stringify([states, network.map(text).sort(), crashes]);
}

/** Serializes a value canonically, so that equal values give equal strings. */
function text(value: unknown): string {
  return String.fromCharCode(...encode(sorted(value)));
}

function sorted(value: unknown): unknown {
  if (value instanceof Set) return ['set', ...[...value].map((item) => text(item)).sort()];
  if (value instanceof Map) return ['map', ...[...value].map((entry) => text(entry)).sort()];
  if (Array.isArray(value)) return value.map(sorted);
  if (typeof value !== 'object' || value === null) return value;
  const fields = Object.entries(value).map(([name, part]) => [name, sorted(part)] as const);
  return fields.sort(([a], [b]) => (a < b ? -1 : 1));
}
