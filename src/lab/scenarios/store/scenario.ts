import type { NodeId } from '../../../kernel/index.ts';
import { DEFAULT_LIMITS, DEFAULT_TIMING, type Limits, type Timing } from '../../../protocols/index.ts';
import {
  choices,
  isTexts,
  manyOf,
  number,
  object,
  oneOf,
  otherwise,
  type Part,
  type Read,
  ScenarioError,
  someNumbers,
  text,
  texts,
  where,
} from '../fields.ts';
import { checkNames, SETTING, type Setting } from '../setting.ts';

/** These must hold of the store in a scenario, each by its name. */
export const PROPERTIES = [
  'linearizable', // what clients saw of single keys is what one copy of the store could have shown
  'balances', // transfers between accounts never change what all hold together
  'revisions', // no answer shows less than an answer before it did
  'agreement', // no slot of the log is ever chosen to be two things, and the protocol's own invariants hold
  'oneLeaseholder', // never do two replicas hold the lease
  'answersWhenHealed', // when all faults are over, every member answers and has executed the same, within a bound
] as const;
export type Property = (typeof PROPERTIES)[number];

/** A run may come by these; a scenario names those that it is for, and some seed should lead to each. */
export const HAPPENINGS = [
  'election',
  'snapshot adopted',
  'log dropped',
  'session reopened',
  'membership changed',
  'crash',
  'lost records',
  'unknown outcome',
] as const;
export type Happening = (typeof HAPPENINGS)[number];

/** Clients do each of these as often as its weight says. */
export const ACTIONS = ['get', 'put', 'delete', 'compareAndSet', 'transfer', 'audit'] as const;
export type Action = (typeof ACTIONS)[number];

/** Clients ask for this; where there are several numbers, each seed draws one. */
export interface WorkloadField {
  readonly clients: readonly number[];
  readonly keys: readonly number[];
  readonly accounts: number;
  readonly thinkMs: readonly number[];
  readonly timeoutMs: number;
  /** Values are at least this long. */
  readonly valueBytes: readonly number[];
  /** Clients ask the members' gateways, as through gRPC; or native clients, which run on machines of their own. */
  readonly through: 'gateways' | 'native';
  readonly mix: Readonly<Record<Action, number>>;
}

/** Changes of the membership: drawn by the seed, about one in so long, in so many of the runs. */
export interface MembershipField {
  readonly spares: readonly NodeId[];
  readonly chance: number;
  readonly meanGapMs: number;
}

export interface StoreScenario extends Setting {
  readonly system: 'store';
  /** These vote at the beginning: each seed draws one of the lists. */
  readonly nodes: readonly (readonly NodeId[])[];
  readonly timing: Partial<Timing>;
  readonly limits: Partial<Limits>;
  readonly membership: MembershipField | null;
  readonly workload: WorkloadField;
  readonly holds: readonly Property[];
  readonly reaches: readonly Happening[];
}

const NODE_NAMES = 'abcdefghijklmnopqrstuvwxyz';
const NODE_COUNTS = choices({ min: 1, max: NODE_NAMES.length - 1, whole: true });

/** A number of nodes, several numbers to draw from, or names. */
const NODES: Read<NodeId[][]> = (part) => {
  const isOfNames = isTexts(part.value) && part.value.length > 0;
  return isOfNames ? [texts(part)] : NODE_COUNTS(part).map((count) => [...NODE_NAMES.slice(0, count)]);
};

const MEMBERSHIP = { spares: texts, chance: otherwise(number({ max: 1 }), 1), meanGapMs: number({ min: 1 }) };

const DEFAULT_MIX = { get: 28, put: 19, delete: 9, compareAndSet: 19, transfer: 15, audit: 10 };

/** An action that is not named is not done. */
const MIX: Read<WorkloadField['mix']> = (part) => {
  const weight = otherwise(number(), 0);
  const weights = { get: weight, put: weight, delete: weight, compareAndSet: weight, transfer: weight, audit: weight };
  const mix = object(weights)(part);
  if (Object.values(mix).some((each) => each > 0)) return mix;
  throw new ScenarioError(`${where(part)}: every weight is 0: give one of them more`);
};

const WHOLE = { min: 1, whole: true };
const ANY_WHOLE = { min: 0, whole: true };
const WORKLOAD: Read<WorkloadField> = object({
  clients: otherwise(choices(ANY_WHOLE), [4]),
  keys: otherwise(choices(WHOLE), [3]),
  accounts: otherwise(number({ min: 2, whole: true }), 4),
  thinkMs: otherwise(choices({ min: 1 }), [100]),
  timeoutMs: otherwise(number({ min: 1 }), 3_000),
  valueBytes: otherwise(choices(ANY_WHOLE), [0]),
  through: otherwise(oneOf(['gateways', 'native'] as const), 'gateways'),
  mix: otherwise(MIX, DEFAULT_MIX),
});

const SCENARIO = object({
  system: text,
  ...SETTING,
  nodes: NODES,
  timing: otherwise(someNumbers<Timing>(DEFAULT_TIMING), {}),
  limits: otherwise(someNumbers<Limits>(DEFAULT_LIMITS), {}),
  membership: otherwise<MembershipField | null>(object(MEMBERSHIP), null),
  workload: otherwise(WORKLOAD, WORKLOAD({ value: {}, path: 'workload', lines: new Map() })),
  holds: otherwise(manyOf(PROPERTIES), PROPERTIES),
  reaches: otherwise(manyOf(HAPPENINGS), []),
});

/** Reads what is written of the store in a scenario. Throws `ScenarioError`. */
export function parseStore(part: Part, name: string): StoreScenario {
  const scenario: StoreScenario = { ...SCENARIO(part), system: 'store', name };
  const most = scenario.nodes.reduce((a, b) => (b.length > a.length ? b : a), []);
  checkNames(scenario, [...most, ...(scenario.membership?.spares ?? []), 'leader', 'followers']);
  return scenario;
}
