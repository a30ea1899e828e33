import { isRecord } from '../../kernel/is-object.ts';
import type { AimedFault, MessageSelector } from '../../runtimes/sim/aimed-faults.ts';
import { selectorOf } from '../../runtimes/sim/aimed-faults.ts';
import type { Domains } from '../../runtimes/sim/domains.ts';
import type { Fault } from '../../runtimes/sim/faults.ts';
import type { ClockOptions, Delay, DiskOptions, NetworkOptions } from '../../runtimes/sim/options.ts';
import { ALL_FAULT_KINDS, type FaultKind, type SwarmBounds } from '../../runtimes/sim/swarm.ts';
import type { CrashLimits } from './crash-limits.ts';
import {
  type FieldsOf,
  field,
  flag,
  type JsonNode,
  links,
  list,
  manyOf,
  number,
  object,
  oneOf,
  optional,
  POSITIVE,
  type Read,
  record,
  ScenarioError,
  someNumbers,
  text,
  texts,
  where,
  withDefault,
} from './fields.ts';
import { FAULTS_MAX, requireAtMost } from './limits.ts';

/** The fields that all protocol and store scenarios share: the environment, the faults and the duration. */
export interface Setting {
  /** The scenario's file name, for messages. */
  readonly name: string;
  readonly about: string;
  readonly domains: Domains;
  readonly network: NetworkOptions;
  readonly disk: Partial<DiskOptions>;
  readonly clocks: Partial<ClockOptions>;
  readonly faults: readonly ListedFault[];
  /** Bounds for the random faults that each seed generates, or null for no random faults. */
  readonly swarm: SwarmField | null;
  /** Fault categories to disable, whether the faults are listed or generated. */
  readonly without: readonly FaultKind[];
  /** Duration of the workload and of fault injection. */
  readonly durationMs: number;
  /** Time allowed for the liveness properties to become true after all faults have healed. */
  readonly healsWithinMs: number;
}

/** A fault that repeats every `everyMs` for the duration of the scenario, or occurs once if `everyMs` is null. */
export interface RepeatedFault {
  readonly fault: Fault;
  readonly everyMs: number | null;
}

/** An item of a scenario's `faults`. */
type ListedFault = RepeatedFault | { readonly fault: AimedFault; readonly everyMs: null };

interface SwarmField
  extends Partial<Pick<SwarmBounds, 'longestMs' | 'skewMs' | 'jumpMs' | 'driftPpm' | 'rottenDisksMax'>>,
    Partial<CrashLimits> {
  /** Maximum number of faults that a seed aims at steps and messages. Default: 3 for a module, and 0 for the store. */
  readonly aimedFaultsMax?: number;
}

const SWARM: FieldsOf<SwarmField> = {
  longestMs: optional(POSITIVE),
  skewMs: optional(number()),
  jumpMs: optional(number()),
  driftPpm: optional(number()),
  rottenDisksMax: optional(number()),
  aimedFaultsMax: optional(number({ max: 100, whole: true })),
  crashing: optional(texts),
  crashesMax: optional(number({ whole: true })),
};

const SHARE = number({ max: 1 });
const AT_LEAST_ONE = number({ min: 1 });
const DELAY: Read<Delay> = object({ minMs: number(), meanMs: number(), maxMs: number() });
const LINK = {
  latency: optional(DELAY),
  loss: optional(SHARE),
  duplication: optional(SHARE),
  corruption: optional(SHARE),
  fifo: optional(flag),
  bytesPerSecond: optional(AT_LEAST_ONE),
  queueBytesMax: optional(number()),
};
const LINKS = list(object({ ...LINK, from: optional(text), to: optional(text) }));
const DISK = {
  sync: optional(DELAY),
  flush: optional(DELAY),
  bytesPerSecond: optional(AT_LEAST_ONE),
  survival: optional(SHARE),
  tornWrites: optional(SHARE),
};

const OF_NODES = { nodes: texts };
const OF_LINKS = { links };
const FOR_A_TIME = { forMs: number() };
/** The fields of each fault type, apart from `type`, `atMs` and `everyMs`. */
const FAULT_FIELDS: {
  readonly [Type in Fault['type']]: FieldsOf<Omit<Extract<Fault, { type: Type }>, 'type' | 'atMs'>>;
} = {
  crash: { ...FOR_A_TIME, ...OF_NODES },
  pause: { ...FOR_A_TIME, ...OF_NODES },
  slow: { ...FOR_A_TIME, ...OF_NODES, stepMs: number(), bytesPerSecond: optional(AT_LEAST_ONE) },
  slowReceiver: { ...FOR_A_TIME, ...OF_NODES, bytesPerSecond: AT_LEAST_ONE },
  limitMemory: { ...FOR_A_TIME, ...OF_NODES, bytesMax: AT_LEAST_ONE },
  partition: { ...FOR_A_TIME, ...OF_LINKS },
  degrade: {
    ...{ ...FOR_A_TIME, ...OF_LINKS },
    ...{ loss: withDefault(SHARE, 0), extraMs: withDefault(number(), 0), bytesPerSecond: optional(AT_LEAST_ONE) },
  },
  hold: { ...FOR_A_TIME, ...OF_LINKS, share: withDefault(SHARE, 1) },
  disconnect: OF_LINKS,
  slowDisk: { ...FOR_A_TIME, ...OF_NODES, factor: AT_LEAST_ONE },
  stallDisk: { ...FOR_A_TIME, ...OF_NODES },
  fillDisk: { ...FOR_A_TIME, ...OF_NODES },
  rotDisk: OF_NODES,
  driftClock: { ...OF_NODES, driftPpm: number({ min: -900_000, max: 900_000 }) },
  jumpClock: { ...OF_NODES, byMs: number({ min: -Number.MAX_VALUE }) },
};

const ORDINAL = number({ min: 1, whole: true });
const SELECTOR = object({
  nth: withDefault(ORDINAL, 1),
  type: optional(text),
  from: optional(text),
  to: optional(text),
});
/** Reads a `MessageSelector`. A plain number selects the n-th of all messages. */
const MESSAGE: Read<MessageSelector> = (part) => (isRecord(part.value) ? SELECTOR(part) : { nth: ORDINAL(part) });
const MESSAGE_FAULT_FIELDS = {
  drop: {},
  delay: FOR_A_TIME,
  duplicate: { forMs: withDefault(number(), 0) },
  corrupt: { variant: withDefault(number({ whole: true }), 0) },
};
const FIELDS_BY_TYPE = { ...FAULT_FIELDS, ...MESSAGE_FAULT_FIELDS };
const FAULT_TYPE = oneOf(Object.keys(FIELDS_BY_TYPE) as AimedFault['type'][]);

/** The fields for each way to say when a fault starts. */
const STARTS = {
  atMs: { atMs: number(), everyMs: optional(AT_LEAST_ONE) },
  afterStep: { afterStep: ORDINAL },
  afterMessage: { afterMessage: MESSAGE },
};

const FAULT: Read<ListedFault> = (part) => {
  const type = field(part, 'type', FAULT_TYPE);
  const start = type in MESSAGE_FAULT_FIELDS ? { message: MESSAGE } : startOf(part);
  const fields: Readonly<Record<string, unknown>> = object({ type: FAULT_TYPE, ...start, ...FIELDS_BY_TYPE[type] })(
    part,
  );
  const { everyMs = null, ...fault } = fields;
  return { fault, everyMs } as unknown as ListedFault; // the fields were validated for this fault type
};

function startOf(part: JsonNode): (typeof STARTS)[keyof typeof STARTS] {
  const given = Object.entries(STARTS).filter(([name]) => isRecord(part.value) && name in part.value);
  if (given.length <= 1) return given[0]?.[1] ?? STARTS.atMs;
  const names = given.map(([name]) => `"${name}"`).join(' and ');
  throw new ScenarioError(`${where(part)}: a fault has only one start, found ${names}`);
}

/** Readers for the shared scenario fields, with their defaults. */
export const SETTING: FieldsOf<Omit<Setting, 'name'>> = {
  about: withDefault(text, ''),
  domains: withDefault(record(texts), {}),
  network: withDefault(object({ ...LINK, links: optional(LINKS) }), {}),
  disk: withDefault(object(DISK), {}),
  clocks: withDefault(someNumbers<ClockOptions>({ epochMs: 0, skewMs: 0, driftPpm: 0 }), {}),
  faults: withDefault(list(FAULT), []),
  swarm: withDefault(object(SWARM), null),
  without: withDefault(manyOf(ALL_FAULT_KINDS), []),
  durationMs: withDefault(AT_LEAST_ONE, 20_000),
  healsWithinMs: withDefault(AT_LEAST_ONE, 20_000),
};

/** Rejects a scenario whose repeated faults would not fit in memory. */
export function checkFaultCount({ faults, durationMs }: Pick<Setting, 'faults' | 'durationMs'>): void {
  let count = 0;
  for (const { fault, everyMs } of faults)
    count += everyMs === null ? 1 : Math.max(0, durationMs - fault.atMs) / everyMs;
  requireAtMost(count, FAULTS_MAX, 'faults for each seed', 'raise everyMs, or lower durationMs');
}

/** Validates the `scenario` export of a protocol module. */
export function settingOf(value: unknown, name: string): Setting {
  const setting = object(SETTING)({ value, path: 'scenario', lines: new Map() });
  checkFaultCount(setting);
  return { name, ...setting };
}

/**
 * Rejects unknown node, domain and role names when the scenario is loaded. Otherwise a misspelled name would be noticed
 * only when the fault that uses it starts, or never.
 */
export function checkNames({ domains, faults, network, swarm }: Setting, nodesAndRoles: readonly string[]): void {
  const known = new Set([...nodesAndRoles, ...Object.keys(domains), '*']);
  const check = (where: string, names: readonly string[]): void => {
    for (const name of names) {
      if (known.has(name)) continue;
      const all = [...known].join(', ');
      throw new ScenarioError(`${where}: unknown node, domain or role '${name}'; expected one of: ${all}`);
    }
  };
  for (const [domain, members] of Object.entries(domains)) check(`domains.${domain}`, members);
  for (const [index, { fault }] of faults.entries()) {
    const { from = '*', to = '*' } = ('atMs' in fault ? null : selectorOf(fault)) ?? {};
    check(`faults[${index}]`, [
      from,
      to,
      ...('nodes' in fault ? fault.nodes : 'links' in fault ? fault.links.flat() : []),
    ]);
  }
  check('swarm.crashing', swarm?.crashing ?? []);
  for (const [index, { from, to }] of (network.links ?? []).entries()) {
    check(`network.links[${index}]`, [from ?? '*', to ?? '*']);
  }
}
