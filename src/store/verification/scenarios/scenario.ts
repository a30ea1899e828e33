import type { NodeId } from '../../../kernel/address.ts';
import {
  choices,
  flag,
  isTexts,
  type JsonNode,
  manyOf,
  number,
  object,
  oneOf,
  optional,
  type Read,
  ScenarioError,
  someNumbers,
  text,
  texts,
  where,
  withDefault,
} from '../../../lab/scenarios/fields.ts';
import { ACCOUNTS_MAX, CLIENTS_MAX, VALUE_BYTES_MAX } from '../../../lab/scenarios/limits.ts';
import { checkNames, SETTING, type Setting } from '../../../lab/scenarios/setting.ts';
import { DEFAULT_TIMING, type Timing } from '../../../replication/options.ts';
import { checkSettings, DEFAULT_MERGE_AFTER_MS, DEFAULT_SETTINGS } from '../../sharding/placement/settings.ts';
import { ALL_DEFAULT_LIMITS, type AllLimits, POSITIVE_LIMITS, RETIRED_LIMITS } from './limits.ts';
import { checkSize } from './size.ts';

/** The properties that a store scenario can check, in its `holds` field. */
export const PROPERTIES = [
  'linearizable', // the history of each single key is linearizable
  'balances', // transfers preserve the total balance of all accounts
  'revisions', // a response never has a lower revision than one returned before its request began
  'agreement', // no log slot has two chosen values, and the Multi-Paxos invariants hold
  'oneLeaseholder', // at most one replica holds the leader lease
  'answersWhenHealed', // liveness: soon after all faults heal, every member responds and has caught up
  'progressUnderFaults', // with `liveness`: a healthy majority makes progress while the other faults stay in force
  'serializable', // with `requests` or `shards`: the whole history is strictly serializable in revision order
  'leases', // with `requests` or `shards`: a lease exists from its grant until it is revoked or expires
  'oneOwner', // with `shards`: at most one group serves each key
  'watches', // with `shards`: a watch delivers exactly the changes in its range, in order
  'permissions', // with `shards`: a granted or revoked permission takes effect at every node at once
  'nothingLost', // with `shards`: the final content of each replica matches the history
] as const;
export type Property = (typeof PROPERTIES)[number];

/**
 * Coverage goals: situations that a simulation should exercise. A scenario lists its goals in its `reaches` field, and
 * at least one seed should reach each.
 */
export const COVERAGE_GOALS = [
  'election',
  'snapshot adopted',
  'log dropped',
  'session reopened',
  'membership changed',
  'crash',
  'lost records',
  'unknown outcome',
  'command in several steps',
  'message held back',
] as const;
export type CoverageGoal = (typeof COVERAGE_GOALS)[number];

/**
 * Additional coverage goals for a sharded store. The names are part of the scenario format, so they keep older terms:
 * `grown` means sharded, `ticket` means request id, `order` means shard command, and `at rest` means quiescent.
 */
const SHARD_COVERAGE_GOALS = [
  'grown',
  'split',
  'split with a prepared transaction',
  'merge',
  'automatic merge',
  'merge with a prepared transaction',
  'wait for a lock',
  'attempt refused',
  'recovery',
  'ticket answered twice',
  'lease expired',
  'history compacted',
  'order in several steps',
  'snapshot in a group',
  'group at rest',
  'move',
  'move with a prepared transaction',
  'healing',
  'node drained',
  'replica on a node that joined',
  'watch event',
  'permission revoked',
  'dead shard',
  'transaction in doubt',
  'transfer while in doubt',
  'batch of gets',
] as const;
export type ShardCoverageGoal = (typeof SHARD_COVERAGE_GOALS)[number];

/** The current terms for the coverage goals that have older names. Reports use these terms. */
export const GOAL_TITLES: ReadonlyMap<string, string> = new Map<ShardCoverageGoal, string>([
  ['grown', 'store sharded'],
  ['ticket answered twice', 'request answered twice'],
  ['order in several steps', 'shard command in several steps'],
  ['group at rest', 'quiescent group'],
]);

/** The client operations. `mix` gives each a relative weight. */
export const ACTIONS = ['get', 'put', 'delete', 'compareAndSet', 'transfer', 'audit'] as const;
export type Action = (typeof ACTIONS)[number];

/** The client workload. Where a field lists several numbers, each seed picks one. */
export interface WorkloadField {
  readonly clients: readonly number[];
  readonly keys: readonly number[];
  readonly accounts: number;
  readonly thinkMs: readonly number[];
  readonly timeoutMs: number;
  /** Minimum length of a value. Shorter values are padded. */
  readonly valueBytes: readonly number[];
  /** Whether clients use the members' gateways, as gRPC clients do, or native clients on separate machines. With `either`, each seed picks one. */
  readonly through: 'gateways' | 'native' | 'either';
  readonly mix: Readonly<Record<Action, number>>;
}

/** Random membership changes. A run has them with the probability `chance`, on average one every `meanGapMs`. */
export interface MembershipField {
  readonly spares: readonly NodeId[];
  readonly chance: number;
  readonly meanGapMs: number;
}

/** Additional clients that send every kind of request. Where a field lists several numbers, each seed picks one. */
export interface RequestsField {
  readonly clients: readonly number[];
  readonly thinkMs: readonly number[];
}

/** Enables sharding during the run. Where a field lists several numbers, each seed picks one. */
export interface ShardsField extends RequestsField {
  /** Candidate values of the sharding settings, such as `partitions`, `replicas` and `splitBytes`. */
  readonly settings: Readonly<Record<string, readonly number[]>>;
  /** Mean interval between admin requests, such as a split, merge, move or drain. */
  readonly wishGapMs: number;
  /** Number of watches. */
  readonly watches: readonly number[];
  /** Probability that a run enables authentication and checks permissions. */
  readonly authChance: number;
}

/** Adds a liveness phase between the faults and their healing. */
export interface LivenessField {
  /** Time allowed for every healthy member to complete its requests. */
  readonly withinMs: number;
  /** If true, one link stays cut and every member counts as healthy. Otherwise a minimal majority is healed. */
  readonly oneLink: boolean;
  /** If true, one group of a sharded store stays dead, and every member counts as healthy. Default: false. */
  readonly deadShard?: boolean;
}

export interface StoreScenario extends Setting {
  readonly system: 'store';
  /** Candidate sets of initial voters. Each seed picks one. */
  readonly nodes: readonly (readonly NodeId[])[];
  readonly timing: Partial<Timing>;
  readonly limits: Partial<AllLimits>;
  /** Whether each seed randomizes the node speeds, and the limits and timing that the scenario does not set. */
  readonly randomize: boolean;
  /** Additional clients of an unsharded store. A sharded store configures them in `shards`. */
  readonly requests: RequestsField | null;
  readonly membership: MembershipField | null;
  readonly shards: ShardsField | null;
  readonly liveness: LivenessField | null;
  readonly workload: WorkloadField;
  readonly holds: readonly Property[];
  readonly reaches: readonly (CoverageGoal | ShardCoverageGoal)[];
}

const NODE_NAMES = 'abcdefghijklmnopqrstuvwxyz';
const NODE_COUNTS = choices({ min: 1, max: NODE_NAMES.length - 1, whole: true });

/** Reads a node count, a list of counts to pick from, or a list of node names. */
const NODES: Read<NodeId[][]> = (part) => {
  const isOfNames = isTexts(part.value) && part.value.length > 0;
  return isOfNames ? [texts(part)] : NODE_COUNTS(part).map((count) => [...NODE_NAMES.slice(0, count)]);
};

const MEMBERSHIP = { spares: texts, chance: withDefault(number({ max: 1 }), 1), meanGapMs: number({ min: 1 }) };

const DEFAULT_MIX = { get: 28, put: 19, delete: 9, compareAndSet: 19, transfer: 15, audit: 10 };

/** Reads the operation weights. An omitted operation has the weight 0. */
const MIX: Read<WorkloadField['mix']> = (part) => {
  const weight = withDefault(number(), 0);
  const weights = { get: weight, put: weight, delete: weight, compareAndSet: weight, transfer: weight, audit: weight };
  const mix = object(weights)(part);
  if (Object.values(mix).some((each) => each > 0)) return mix;
  throw new ScenarioError(`${where(part)}: at least one weight must be greater than 0`);
};

const WHOLE = { min: 1, whole: true };
const ANY_WHOLE = { min: 0, whole: true };
const WORKLOAD: Read<WorkloadField> = object({
  clients: withDefault(choices({ ...ANY_WHOLE, max: CLIENTS_MAX }), [4]),
  keys: withDefault(choices(WHOLE), [3]),
  accounts: withDefault(number({ min: 2, max: ACCOUNTS_MAX, whole: true }), 4),
  thinkMs: withDefault(choices({ min: 1 }), [100]),
  timeoutMs: withDefault(number({ min: 1 }), 3_000),
  valueBytes: withDefault(choices({ ...ANY_WHOLE, max: VALUE_BYTES_MAX }), [0]),
  through: withDefault(oneOf(['gateways', 'native', 'either'] as const), 'gateways'),
  mix: withDefault(MIX, DEFAULT_MIX),
});

const REQUESTS = {
  clients: withDefault(choices({ ...WHOLE, max: CLIENTS_MAX }), [6]),
  thinkMs: withDefault(choices({ min: 1 }), [200]),
};

const NUMERIC_SETTINGS = Object.entries({ ...DEFAULT_SETTINGS, mergeAfterMs: DEFAULT_MERGE_AFTER_MS }).filter(
  (entry): entry is [string, number] => typeof entry[1] === 'number',
);
const SETTING_CHOICES = object(
  Object.fromEntries(NUMERIC_SETTINGS.map(([name, value]) => [name, withDefault(choices(ANY_WHOLE), [value])])),
);

/**
 * Validates the sharding settings. With an invalid value the store would stay unsharded, and the run would not test
 * sharding.
 */
function shardSettings(part: JsonNode): ShardsField['settings'] {
  const settings = SETTING_CHOICES(part);
  for (const [name, values] of Object.entries(settings)) {
    for (const value of values) {
      const flaw = checkSettings({ ...DEFAULT_SETTINGS, [name]: value });
      if (flaw !== null) throw new ScenarioError(`${where(part)}: ${flaw}`);
    }
  }
  return settings;
}

const SHARDS: Read<ShardsField> = object({
  settings: withDefault(shardSettings, {}),
  wishGapMs: withDefault(number({ min: 1 }), 1_000),
  watches: withDefault(choices({ ...ANY_WHOLE, max: CLIENTS_MAX }), [0]),
  authChance: withDefault(number({ max: 1 }), 0),
  ...REQUESTS,
});

const LIVENESS: Read<LivenessField> = object({
  withinMs: number({ min: 1 }),
  oneLink: withDefault(flag, false),
  deadShard: optional(flag),
});

const SCENARIO = object({
  system: text,
  ...SETTING,
  nodes: NODES,
  timing: withDefault(someNumbers<Timing>(DEFAULT_TIMING, ['electionMs']), {}),
  limits: withDefault(someNumbers<AllLimits>({ ...ALL_DEFAULT_LIMITS, ...RETIRED_LIMITS }, POSITIVE_LIMITS), {}),
  randomize: withDefault(flag, true),
  requests: withDefault<RequestsField | null>(object(REQUESTS), null),
  membership: withDefault<MembershipField | null>(object(MEMBERSHIP), null),
  shards: withDefault<ShardsField | null>(SHARDS, null),
  liveness: withDefault<LivenessField | null>(LIVENESS, null),
  workload: withDefault(WORKLOAD, WORKLOAD({ value: {}, path: 'workload', lines: new Map() })),
  holds: withDefault(manyOf(PROPERTIES), PROPERTIES),
  reaches: withDefault(manyOf([...COVERAGE_GOALS, ...SHARD_COVERAGE_GOALS]), []),
});

/** Validates a scenario with `"system": "store"`. Throws `ScenarioError`. */
export function parseStore(part: JsonNode, name: string): StoreScenario {
  const scenario: StoreScenario = { ...SCENARIO(part), system: 'store', name };
  checkSize(scenario);
  const most = scenario.nodes.reduce((a, b) => (b.length > a.length ? b : a), []);
  checkNames(scenario, [...most, ...(scenario.membership?.spares ?? []), 'leader', 'followers']);
  if (scenario.shards !== null && scenario.requests !== null)
    throw new ScenarioError(
      `${where({ ...part, path: 'requests' })}: "requests" cannot be combined with "shards": move its "clients" and "thinkMs" fields into "shards"`,
    );
  const flaw = scenario.liveness?.deadShard ? checkDeadShard(scenario) : null;
  if (flaw !== null) throw new ScenarioError(`${where({ ...part, path: 'liveness.deadShard' })}: ${flaw}`);
  return scenario;
}

/** Returns an error message, or null if the scenario can have a dead shard. */
function checkDeadShard({ shards, liveness, nodes, holds }: StoreScenario): string | null {
  if (shards === null) return 'only a sharded store can have a dead shard: add "shards"';
  if (liveness?.oneLink) return '"deadShard" cannot be combined with "oneLink": remove one of them';
  if (!holds.includes('progressUnderFaults')) return '"holds" must include "progressUnderFaults"';
  // A group dies when its replicas are cut off from each other, which a single replica survives.
  const replicas = Math.min(...(shards.settings['replicas'] ?? []), ...nodes.map(({ length }) => length));
  return replicas >= 3 ? null : `"nodes" and "replicas" must be at least 3 (got ${replicas})`;
}
