import { type Address, address, type NodeId } from '../../kernel/address.ts';
import { print } from '../../kernel/data/print.ts';
import { isObject } from '../../kernel/is-object.ts';
import type { Message, NodeDefinition } from '../../kernel/process.ts';
import type { Random } from '../../kernel/random.ts';
import { errorMessage } from '../../kernel/realms.ts';
import type { Spec } from '../../kernel/spec.ts';
import { checkFields, checkProperties } from '../../runtimes/check/known-fields.ts';
import type { Roles } from '../../runtimes/sim/domains.ts';
import type { Fault } from '../../runtimes/sim/faults.ts';
import type { SimulationOptions } from '../../runtimes/sim/options.ts';
import type { Simulation } from '../../runtimes/sim/simulation.ts';
import { ALL_FAULT_KINDS, FAULT_KINDS, type FaultKind } from '../../runtimes/sim/swarm.ts';
import type { SimulatedSpec, SimulatedWorld } from '../../runtimes/sim/world.ts';
import type { CrashLimits } from './crash-limits.ts';
import { checkExports } from './exports.ts';
import { isTexts, ScenarioError } from './fields.ts';
import type { LivenessPhase } from './liveness-phase.ts';

/** A message from outside the system. If `atMs` is omitted, each seed picks a random time. */
export interface Input {
  readonly to: Address;
  readonly from?: Address;
  readonly message: Message;
  readonly atMs?: number;
}

export interface Output {
  readonly from: Address;
  readonly atMs: number;
  readonly output: unknown;
}

/** Generates the client requests of one run. */
export type Workload = (random: Random, durationMs: number) => readonly Input[];

/** Checks all outputs after a run, for example for linearizability. Returns null, or a description of the violation. */
export type HistoryChecker = (outputs: readonly Output[], world: SimulatedWorld) => string | null;

/** The node that hosts all simulated clients. */
export const CLIENTS: NodeId = 'clients';

/** The output that the client process emits when an operation completes or fails. */
export interface OperationResult {
  readonly isAnswered: boolean;
}

/** A protocol to simulate. The model checker uses the same `nodes`, `spec` and `inputs`. */
export interface Protocol<S extends SimulatedSpec = SimulatedSpec> {
  /** The path of the protocol's module, used in messages and to load the protocol again for a replay. */
  readonly name: string;
  readonly nodes: ReadonlyMap<NodeId, NodeDefinition>;
  /**
   * The client node, which is exempt from faults and receives the outputs of all other nodes as messages. Its own
   * outputs form the history that `checkers` examine. Null if the protocol has no separate client node.
   */
  readonly clients: NodeDefinition | null;
  /**
   * The properties to check: invariants on each state, `steps` on each transition, `goals` that at least one run should
   * reach, and liveness properties (`eventually`) that every run must reach.
   */
  readonly spec: S & { readonly eventually?: NonNullable<SimulatedSpec['goals']> };
  /** Inputs that are delivered once in every run. */
  readonly inputs: readonly Input[];
  readonly workload: Workload | null;
  /** Returns whether to drop an input, because it is a fault that the system cannot survive in its current state. */
  readonly dropsInput?: (input: Input, world: SimulatedWorld) => boolean;
  /** Generates protocol-specific faults, which are added to the scenario's faults. */
  readonly drawFaults?: (random: Random, durationMs: number) => readonly Fault[];
  /**
   * Starts clients that run outside any process, as a server's asynchronous code does. Returns a function that is
   * offered every output, and returns true for those that it consumes.
   */
  readonly attach?: (simulation: Simulation) => (from: Address, output: unknown) => boolean;
  /** Requires progress while some faults stay in force, before all are healed. Default: no such phase. */
  readonly livenessPhase?: LivenessPhase;
  /** Inputs delivered after all faults have healed, to probe whether the system has recovered. */
  readonly whenHealed: readonly Input[];
  /** History checkers by property name. */
  readonly checkers: Readonly<Record<string, HistoryChecker>>;
  /** Roles, such as `leader`, that faults can name as targets. */
  readonly roles: Roles;
  /**
   * Returns the inputs that notify a node that its disk is full or has space again. Null if the protocol does not
   * handle full disks, in which case its writes stall.
   */
  readonly diskSpaceInputs: ((node: NodeId, hasSpace: boolean) => readonly Input[]) | null;
  /** Maximum relative drift between two clocks that the protocol tolerates, in parts per million. */
  readonly driftPpm: number;
  /** Fault categories that the protocol does not claim to tolerate. They are not injected. */
  readonly without: readonly FaultKind[];
  /** Whether the protocol claims to detect corrupted messages. Seeds generate corruptions only if it does. */
  readonly toleratesCorruption?: boolean;
  /** The limits that the module's `check` export sets on crashes. Aimed crashes keep to them. */
  readonly crashLimits?: Partial<CrashLimits>;
  /** How often and how strictly the simulator checks the run. */
  readonly checks: Pick<SimulationOptions, 'checkEverySteps' | 'paranoid' | 'relays' | 'repeatSteps'>;
  /** The module's `scenario` export, with the fields of a scenario file. Null selects the default scenario. */
  readonly scenario: unknown;
}

/** Returns all nodes that can appear in a trace of the protocol, including the client node. */
export function nodesInTrace({ nodes, clients }: Protocol): ReadonlyMap<NodeId, NodeDefinition> {
  return clients === null ? nodes : new Map([...nodes, [CLIENTS, clients]]);
}

const KINDS: readonly string[] = ['invariants', 'steps', 'goals', 'eventually'];

type Exports = Readonly<Record<string, unknown>>;

/** Builds a protocol from a module's exports. Throws `ScenarioError`. */
export function protocolOf(exports: Exports, name: string): Protocol<Spec> {
  checkExports(exports, name);
  const judge = optional(exports, 'judge', isFunction<HistoryChecker>, 'a function', name);
  const faults: readonly unknown[] = optional(exports, 'faults', Array.isArray, 'a list', name) ?? FAULT_KINDS;
  return {
    name,
    nodes: nodesIn(exports['nodes'], name),
    spec: checkedSpec(optional(exports, 'spec', isObject, 'an object', name) ?? {}, name),
    inputs: (optional(exports, 'inputs', Array.isArray, 'a list', name) ?? []).map((input) =>
      checkedInput(input, name),
    ),
    workload: optional(exports, 'workload', isFunction<Workload>, 'a function', name) ?? null,
    checkers: judge === undefined ? {} : { judge },
    clients: null,
    whenHealed: [],
    checks: {},
    without: untoleratedFaults(faults, name),
    toleratesCorruption: faults.includes('corruptions'),
    crashLimits: crashLimitsOf(exports['check']),
    roles: optional(exports, 'roles', isObject<Roles>, 'an object', name) ?? {},
    diskSpaceInputs: null,
    driftPpm: optional(exports, 'driftPpm', isNumber, 'a number', name) ?? 0,
    scenario: exports['scenario'] ?? null,
  };
}

/**
 * Builds a protocol with the overrides in the module's `larger` export: a configuration for simulation and real runs
 * that is too large to model-check.
 * @param entry  if the module is a variant of a protocol in the built-in catalogue, the exports of that original
 *   protocol. If the variant replaces `nodes` but inherits `larger`, then `larger` is ignored, because applying it
 *   would replace the variant's nodes with the original's.
 */
export function largerProtocolOf(exports: Exports, entry: Exports | null, name: string): Protocol<Spec> {
  const isOther = entry !== null && exports['nodes'] !== entry['nodes'] && exports['larger'] === entry['larger'];
  return protocolOf({ ...exports, ...(isOther ? {} : (exports['larger'] as Exports | undefined)) }, name);
}

function untoleratedFaults(faults: readonly unknown[], name: string): FaultKind[] {
  const unknown = faults.find((fault) => !ALL_FAULT_KINDS.some((kind) => kind === fault));
  if (unknown === undefined) return FAULT_KINDS.filter((kind) => !faults.includes(kind));
  throw new ScenarioError(`${name}: 'faults' may only contain ${ALL_FAULT_KINDS.join(', ')}: found ${print(unknown)}`);
}

/** Reads `crashing` and a positive `budgets.crashes` from the checker's options, which the checker validates. */
function crashLimitsOf(check: unknown): Partial<CrashLimits> {
  const { crashing, budgets } = isObject<{ crashing?: unknown; budgets?: { crashes?: unknown } }>(check) ? check : {};
  const crashes = budgets?.crashes;
  return { ...(isTexts(crashing) && { crashing }), ...(isNumber(crashes) && crashes > 0 && { crashesMax: crashes }) };
}

function checkedSpec(spec: Spec, name: string): Spec {
  try {
    checkFields("'spec'", spec, KINDS);
    checkProperties('spec.', { ...spec });
    return spec;
  } catch (error) {
    throw new ScenarioError(`${name}: ${errorMessage(error)}`);
  }
}

function nodesIn(value: unknown, name: string): ReadonlyMap<NodeId, NodeDefinition> {
  const entries = value instanceof Map ? [...value] : isObject<Exports>(value) ? Object.entries(value) : [];
  if (entries.length === 0) {
    const example = 'export const nodes = { server: () => new Server() }';
    throw new ScenarioError(`${name} exports no nodes: write, for example, \`${example}\``);
  }
  for (const [node, definition] of entries) {
    address(node);
    if (typeof definition === 'function') continue;
    throw new ScenarioError(
      `${name}: node '${node}' must be a function that creates its processes: found ${print(definition)}`,
    );
  }
  return new Map(entries);
}

/** Validates an item from a workload or from `inputs`. Throws `ScenarioError`. */
export function checkedInput(value: unknown, name: string): Input {
  const { to, message } = isObject<Partial<Input>>(value) ? value : {};
  if (typeof to === 'string' && typeof message?.type === 'string') return value as Input;
  throw new ScenarioError(`${name}: an input must be {to: address, message: {type, …}}, found ${print(value)}`);
}

function optional<T>(
  exports: Exports,
  field: string,
  is: (value: unknown) => value is T,
  expected: string,
  name: string,
): T | undefined {
  const value = exports[field];
  if (value === undefined || is(value)) return value;
  throw new ScenarioError(`${name}: '${field}' must be ${expected}, found ${print(value)}`);
}

function isNumber(value: unknown): value is number {
  return typeof value === 'number';
}

function isFunction<F>(value: unknown): value is F {
  return typeof value === 'function';
}
