import {
  choices,
  type JsonNode,
  number,
  object,
  type Read,
  ScenarioError,
  someNumbers,
  text,
  where,
  withDefault,
} from '../../../lab/scenarios/fields.ts';
import {
  FAULTS_MAX,
  GROUPS_MAX,
  MACHINES_MAX,
  requireAtMost,
  STORE_TIME_MS_MAX,
} from '../../../lab/scenarios/limits.ts';
import { DEFAULT_LIMITS, DEFAULT_TIMING, type Limits, type Timing } from '../../../replication/options.ts';
import type { Settings } from '../../sharding/placement/settings.ts';

/** The failures that operators of large clusters report for a cluster's first year, with their labels in reports. */
export const FAILURES = {
  overheating: 'rack overheats', // many racks go down at once, and recover one by one over days
  powerUnit: 'power unit fails', // all racks on the power unit go down
  rackMove: 'racks are moved', // all racks on one power unit are down while they are physically relocated
  rewiring: 'machine rewired', // machines go down in sequence
  rackFailure: 'rack fails',
  lossyRack: 'rack loses messages',
  connectivityLoss: 'maintenance partition', // a different set of racks is partitioned every minute
  routerReload: 'router reloads', // a network router restarts, which partitions its racks from the rest
  routerFailure: 'router fails',
  blip: '30-second blip',
  machineFailure: 'machine fails',
  diskFailure: 'disk fails', // the node loses all its data, and the machine rejoins as a new node
} as const;
export type FailureKind = keyof typeof FAILURES;
export const FAILURE_KINDS: readonly FailureKind[] = Object.keys(FAILURES) as FailureKind[];

export interface FailureField {
  /** Expected number of occurrences in 365 days. It may be fractional. */
  readonly count: number;
  /** Range from which the duration of each occurrence is sampled. */
  readonly minutes: readonly [min: number, max: number];
  /** Fraction of all machines or racks that is affected. */
  readonly share: number;
  /** Probability that a message to or from an affected rack is lost. */
  readonly loss: number;
}

export interface ClientField {
  /** Number of machines whose routers the clients use as gateways. */
  readonly gates: number;
  /** Number of affected groups that have a transaction in flight when an incident starts or ends. */
  readonly sample: number;
  readonly timeoutMs: number;
  /** Write latency above which a group counts as unavailable. */
  readonly slowMs: number;
}

type Placement = Pick<Settings, 'reportMs' | 'deadMs' | 'movesMax'>;

export interface YearScenario {
  readonly system: 'year';
  readonly name: string;
  readonly about: string;
  readonly days: number;
  readonly machines: number;
  readonly racks: number;
  readonly powerUnits: number;
  readonly groups: number;
  readonly replicas: number;
  readonly failures: Readonly<Record<FailureKind, FailureField>>;
  readonly clients: ClientField;
  readonly placement: Placement;
  /** Maximum simulated time for the store to re-replicate after an incident starts. */
  readonly settleSeconds: number;
  readonly timing: Partial<Timing>;
  readonly pulse: Partial<Timing>;
  readonly limits: Partial<Limits>;
}

const NUMBERS = choices();
/** Reads a duration in minutes, or a `[min, max]` range. */
const MINUTES: Read<FailureField['minutes']> = (part) => {
  const [min = 0, max = min, ...more] = NUMBERS(part);
  if (more.length === 0 && max >= min) return [min, max];
  throw new ScenarioError(`${where(part)}: expected a number or a [min, max] pair of minutes, with min <= max`);
};

const SHARE = withDefault(number({ max: 1 }), 0);
const NONE: FailureField = { count: 0, minutes: [0, 0], share: 0, loss: 0 };
const FAILURE = withDefault<FailureField>(
  object({ count: number(), minutes: MINUTES, share: SHARE, loss: SHARE }),
  NONE,
);

const AT_LEAST_ONE = number({ min: 1 });
const WHOLE = number({ min: 1, whole: true });
const MACHINES = number({ min: 1, max: MACHINES_MAX, whole: true });
const SCENARIO = object({
  system: text,
  about: withDefault(text, ''),
  days: number({ min: 1, max: 365 }),
  machines: MACHINES,
  racks: MACHINES,
  powerUnits: WHOLE,
  groups: number({ min: 1, max: GROUPS_MAX, whole: true }),
  replicas: number({ min: 1, max: 9, whole: true }),
  // The cast is safe: the object has a field for every kind of failure.
  failures: object(Object.fromEntries(FAILURE_KINDS.map((kind) => [kind, FAILURE]))) as Read<YearScenario['failures']>,
  clients: object({ gates: WHOLE, sample: WHOLE, timeoutMs: AT_LEAST_ONE, slowMs: AT_LEAST_ONE }),
  placement: object({ reportMs: number({ min: 10, whole: true }), deadMs: WHOLE, movesMax: WHOLE }),
  settleSeconds: number({ min: 1, max: STORE_TIME_MS_MAX / 1_000 }),
  timing: withDefault(someNumbers<Timing>(DEFAULT_TIMING, ['electionMs']), {}),
  pulse: withDefault(someNumbers<Timing>(DEFAULT_TIMING, ['electionMs']), {}),
  limits: withDefault(someNumbers<Limits>(DEFAULT_LIMITS, ['pageBytesMax']), {}),
});

/** Validates a scenario with `"system": "year"`. Throws `ScenarioError`. */
export function parseYear(part: JsonNode, name: string): YearScenario {
  const scenario = SCENARIO(part);
  if (scenario.replicas <= scenario.racks) return { ...scenario, system: 'year', name };
  throw new ScenarioError(
    `${where(part)}: "racks" must be at least "replicas" (got ${scenario.racks} and ${scenario.replicas})`,
  );
}

/** Rejects a year that would exceed a limit. Call it after overriding the number of machines or days. */
export function checkYearSize({ failures, machines, racks, groups, days }: YearScenario): void {
  requireAtMost(groups, GROUPS_MAX, 'groups', 'lower groups, or --machines, with which they grow');
  // Number of simulated faults that one occurrence of each kind of failure expands into, for the kinds with several.
  const faultsOfOne: Partial<Record<FailureKind, number>> = {
    overheating: failures.overheating.share * racks,
    rewiring: failures.rewiring.share * machines,
    connectivityLoss: failures.connectivityLoss.minutes[1],
  };
  let faults = 0;
  for (const kind of FAILURE_KINDS)
    faults += Math.ceil((failures[kind].count * days) / 365) * Math.max(1, faultsOfOne[kind] ?? 1);
  requireAtMost(faults, FAULTS_MAX, 'faults', 'lower the count or the minutes of its failures');
}

/** Scales a scenario to another number of machines, keeping the load and the failure rate per machine. */
export function resized(scenario: YearScenario, machines: number): YearScenario {
  const { failures, groups, racks } = scenario;
  const share = machines / scenario.machines;
  const scaled = (field: FailureField): FailureField => ({ ...field, count: field.count * share });
  return {
    ...scenario,
    machines,
    racks: Math.min(racks, machines),
    groups: Math.ceil(groups * share),
    failures: {
      ...failures,
      machineFailure: scaled(failures.machineFailure),
      diskFailure: scaled(failures.diskFailure),
    },
  };
}
