import { address, type NodeId } from '../../kernel/address.ts';
import type { AnyProcess, Boot } from '../../kernel/process.ts';
import type { Spec, World } from '../../kernel/spec.ts';
import type { Checked, Input } from '../entry.ts';
import { Client, type Request } from './client.ts';
import { Coordinator } from './coordinator.ts';
import { Core } from './core.ts';
import { Group } from './group.ts';
import type { Entry, Message, Partitioning } from './messages.ts';
import { Sequencer } from './sequencer.ts';
import { Shard } from './shard.ts';
import { aGroupHasMoved, aGroupHasSplit, aGroupIsRetired, aHandoffIsUndone, spec } from './spec.ts';

/** A mistake puts a class of its own in the place of one of these. */
export interface Classes {
  readonly Client?: typeof Client;
  readonly Core?: typeof Core;
  readonly Group?: typeof Group;
  readonly Sequencer?: typeof Sequencer;
  readonly Shard?: typeof Shard;
}

export interface Scenario {
  readonly callers: readonly (readonly Request[])[];
  /** Each of these happens once, at any time. */
  readonly events?: readonly Input[];
  readonly attemptsMax?: number;
  /** Coordinators stay to have their attempts forgotten. */
  readonly stays?: boolean;
  /** The search leaves out runs in which the groups wait for more numbers at once, */
  readonly fetchesMax?: number;
  /** and ends where they have asked for more in all. */
  readonly numbersMax?: number;
  readonly duplicates?: number;
  readonly clients?: readonly NodeId[];
  /** There are three partitions: left has the first two. By default, these are a and b; right has c and d. */
  readonly partitioning?: Partitioning;
  /** Entries that each group has executed before the search starts. The sequencer starts above their revisions. */
  readonly logs?: Readonly<Record<NodeId, readonly Entry[]>>;
}

/** Leaves out one clause of a rule of docs/internals/sharding-protocol.md, in a scenario in which that shows. */
interface Mutant extends Classes {
  readonly rule: number;
  readonly mistake: string;
  readonly scenario: Scenario;
}

export type Mutants = Readonly<Record<string, Mutant>>;

/** A module exports this to be checked. */
export interface System {
  readonly nodes: Readonly<Record<NodeId, (boot: Boot) => AnyProcess>>;
  readonly inputs: readonly Input[];
  readonly spec: Spec;
  readonly check: Checked;
}

export function system(scenario: Scenario, classes: Classes = {}): System {
  const { events = [], duplicates = 0 } = scenario;
  const has = (type: string): boolean => events.some(({ message }) => message.type === type);
  const goals = {
    ...spec.goals,
    ...(has('split') && { aGroupHasSplit }),
    ...(has('move') && { aGroupHasMoved }),
    ...(has('merge') && (has('cancel') ? { aHandoffIsUndone } : { aGroupIsRetired })),
  };
  return {
    nodes: nodesOf(scenario, { Client, Core, Group, Sequencer, Shard, ...classes }),
    inputs: events,
    spec: { ...spec, goals },
    check: { budgets: { duplicates }, prune: (world: World) => isBeyond(scenario, world) },
  };
}

function isBeyond({ fetchesMax = Infinity, numbersMax = Infinity }: Scenario, world: World): boolean {
  const groups = world.all(Group);
  return (
    groups.reduce((sum, [, { fetches }]) => sum + fetches.size, 0) > fetchesMax ||
    groups.reduce((sum, [, { fetched }]) => sum + fetched, 0) > numbersMax
  );
}

function nodesOf(scenario: Scenario, classes: Required<Classes>): System['nodes'] {
  const { callers, events = [], attemptsMax = 1, stays = false, clients = ['client'] } = scenario;
  const { partitioning = { type: 'ranges', from: ['', 'b', 'c'] }, logs = {} } = scenario;
  const [left, right] = [address('left'), address('right')];
  const map = { owners: [left, left, right], epochs: { [left]: 1, [right]: 1 } };
  const limit = Math.max(0, ...Object.values(logs).flatMap((log) => log.map(({ number }) => number)));
  const group =
    (partitions: readonly number[]) =>
    ({ node, life }: Boot) => {
      const shard = new classes.Shard(address(node), partitioning, partitions);
      for (const entry of logs[node] ?? []) shard.execute(entry);
      return new classes.Group(life, shard);
    };
  const client = ({ node, life }: Boot) =>
    new classes.Client({ name: `${node}${life}`, map, partitioning, callers, attemptsMax, stays });
  const creations = events.filter(({ message }) => message.type === 'split' || message.type === 'merge');
  return {
    core: () => new classes.Core(map),
    sequencer: ({ life }) => Object.assign(new classes.Sequencer(life), { limit }),
    left: group([0, 1]),
    right: group([2]),
    ...Object.fromEntries(creations.map(({ message }) => [message['to'], group([])])),
    rescuer: () => new Coordinator(stays),
    ...Object.fromEntries(clients.map((name) => [name, client])),
  };
}

export function at(node: NodeId, message: Message, atMs?: number): Input {
  return { to: address(node), message, ...(atMs !== undefined && { atMs }) };
}
