import { address, type NodeId } from '../../kernel/address.ts';
import type { NodeDefinition } from '../../kernel/process.ts';
import type { Replay } from '../../kernel/traces/replay.ts';
import { CLIENTS, nodesInTrace, type Protocol } from '../../lab/scenarios/protocol.ts';
import { TracedWorld } from '../../lab/scenarios/traced-world.ts';
import type { Lesson } from '../../protocols/entry.ts';
import type { Budgets, ProcessModelOptions } from '../../runtimes/check/process/options.ts';
import { type ProcessModel, processModel } from '../../runtimes/check/process/process-model.ts';
import type { CheckedWorld } from '../../runtimes/check/process/world.ts';
import type { FaultKind } from '../../runtimes/sim/swarm.ts';

/** The exports of a protocol module. The CLI validates them before the page loads the module. */
export interface ProtocolModule {
  readonly nodes: ReadonlyMap<NodeId, NodeDefinition> | Readonly<Record<NodeId, NodeDefinition>>;
  readonly spec?: Partial<ProcessModelOptions<unknown>>;
  readonly inputs?: NonNullable<ProcessModelOptions<unknown>['inputs']>;
  readonly check?: Partial<ProcessModelOptions<unknown>>;
  readonly faults?: readonly string[];
  /** Whether this is a catalogue entry at a chosen size, whose `check` may let few nodes crash only to save states. */
  readonly isResized?: boolean;
  readonly mistake?: string;
  readonly lesson?: Lesson;
  readonly about?: { readonly what: string; readonly paper: string; readonly year: number };
}

export type StudioModel = ProcessModel<unknown>;

/**
 * Returns model options with the given fault budgets and no state-space reduction, so that every event is available.
 */
function optionsOf(
  module: ProtocolModule,
  budgets: ProcessModelOptions<unknown>['budgets'],
): ProcessModelOptions<unknown> {
  const { nodes, spec, inputs = [], check } = module;
  const { symmetric: _, obsolete: __, prune: ___, ...options } = { inputs, ...spec, ...check };
  const all = nodes instanceof Map ? nodes : new Map(Object.entries(nodes));
  return { ...options, nodes: all, reduce: false, ...(budgets && { budgets }) };
}

const ANY = Number.POSITIVE_INFINITY;
const EVERYTHING = { crashes: ANY, drops: ANY, duplicates: ANY, partitions: ANY };

/** The kinds of fault that the user can inject by hand. */
export const STUDIO_FAULTS = Object.keys(EVERYTHING) as readonly (keyof Budgets)[];

/** Raises the budgets to at least one fault of each kind that the user can inject by hand. */
export function withEachFault(budgets: Budgets): Budgets {
  return { ...budgets, ...Object.fromEntries(STUDIO_FAULTS.map((kind) => [kind, budgets[kind] || 1])) };
}

/** The properties of a protocol, in the shape common to the model checker and the simulator. */
export interface StudioSpec {
  readonly invariants?: Readonly<Record<string, (world: TracedWorld) => string | null>>;
  readonly steps?: Readonly<Record<string, (before: TracedWorld, after: TracedWorld) => string | null>>;
  readonly goals?: Readonly<Record<string, (world: TracedWorld) => boolean>>;
  readonly eventually?: Readonly<Record<string, (world: TracedWorld) => boolean>>;
}

/** A protocol as the studio runs it: its nodes, its transition model and its properties. */
export interface System {
  readonly nodes: ReadonlyMap<NodeId, NodeDefinition>;
  /** The model for manual stepping. It allows every event and an unlimited number of faults. */
  readonly model: StudioModel;
  /** The default budgets for checking from a step: the faults that the protocol must tolerate. */
  readonly budgets: Budgets;
  /** The most faults that a run may have if its violations are to count as bugs of the protocol. */
  readonly tolerated: Budgets;
  /** Creates the model for checking from a given state. It has all properties. */
  readonly searchModel: (from: Replay, budgets: Budgets) => StudioModel;
  /** Creates the model that `coterie check` uses, with the module's reductions. Null if the system has none. */
  readonly reducedModel: ((budgets: Budgets) => StudioModel) | null;
  /** Returns a fresh specification on each call, because some properties are stateful. */
  readonly spec: () => StudioSpec;
  /** Whether steps have real timestamps. Otherwise timestamps count actions. */
  readonly isTimed: boolean;
}

/** Returns the budgets for manual stepping. Corruptions are offered only where they are expected. */
function manualBudgets(hasCorruptions: boolean): Budgets {
  return hasCorruptions ? { ...EVERYTHING, corruptions: ANY } : EVERYTHING;
}

/**
 * Returns the untimed system that the model checker explores.
 * @param hasCorruptions  whether to allow corruptions even if the module does not ask for them
 */
export function checkedSystem(module: ProtocolModule, hasCorruptions = false): System {
  const isOptedIn = module.faults?.includes('corruptions') || (module.check?.budgets?.corruptions ?? 0) > 0;
  const options = optionsOf(module, manualBudgets(hasCorruptions || isOptedIn));
  const searchModel = (_: Replay, budgets: Budgets): StudioModel => processModel(optionsOf(module, budgets));
  const reducedModel = (budgets: Budgets): StudioModel =>
    processModel({ inputs: module.inputs ?? [], ...module.spec, ...module.check, nodes: options.nodes, budgets });
  const budgets = module.check?.budgets ?? {};
  const { timers: _, ...checkedFaults } = budgets;
  const unlimited = (module.faults ?? STUDIO_FAULTS).filter((kind) => kind in manualBudgets(true));
  return {
    nodes: options.nodes,
    model: processModel(module.isResized === true ? { ...options, crashing: [...options.nodes.keys()] } : options),
    budgets,
    tolerated: { ...checkedFaults, ...Object.fromEntries(unlimited.map((kind) => [kind, ANY])) },
    searchModel,
    reducedModel,
    spec: () => options,
    isTimed: false,
  };
}

/** Returns the timed system that the simulator and real members run, in which each node has a clock and a disk. */
export function simulatedSystem(protocol: () => Protocol): System {
  const { clients, without, toleratesCorruption = false, nodes: served } = protocol();
  const nodes = nodesInTrace(protocol());
  const listener = clients === null ? {} : { listener: address(CLIENTS) };
  // Faults are injected only into servers. Clients exist to observe the system.
  const faulty = { crashing: [...served.keys()], cuts: [...served.keys()].map((node) => [node]) };
  const options: ProcessModelOptions<unknown> = { nodes, clocks: 'byTimers', reduce: false, ...faulty, ...listener };
  const budgets = { ...budgetsOf(without), ...(toleratesCorruption && { corruptions: 1 }) };
  return {
    nodes,
    model: processModel({ ...options, merge: false, budgets: manualBudgets(toleratesCorruption) }),
    budgets,
    tolerated: budgets,
    searchModel: (from, budgets) => processModel({ ...options, ...atOnce(protocol, from), budgets }),
    reducedModel: null,
    spec: () => protocol().spec,
    isTimed: true,
  };
}

/**
 * Returns the fault limits for model checking from a step of a simulated or real run: one crash, one drop and one
 * duplicate, except for the kinds in `without`. Timers are disabled, because firing one would move its node's clock
 * unrealistically far ahead of the others.
 */
function budgetsOf(without: readonly FaultKind[]): NonNullable<ProcessModelOptions<unknown>['budgets']> {
  const oneIf = (kind: FaultKind): number => (without.includes(kind) ? 0 : 1);
  return { timers: 0, crashes: oneIf('crashes'), drops: oneIf('drops'), duplicates: oneIf('duplicates') };
}

/**
 * Wraps the protocol's properties so that each evaluation uses a fresh instance of them. Some properties remember
 * earlier states, and a search jumps between unrelated runs, so a shared instance would compare states from different
 * runs.
 */
function atOnce(protocol: () => Protocol, from: Replay): Pick<ProcessModelOptions<unknown>, 'invariants' | 'steps'> {
  const shown = (world: CheckedWorld<unknown>): TracedWorld =>
    new TracedWorld({
      nowMs: from.nowMs,
      clockMs: (node) => from.clockMs(node),
      processes: () => world.processes(),
      process: (at) => world.process(at),
      during: (use) => use(),
    });
  const { invariants = {}, steps = {} } = protocol().spec;
  return {
    invariants: mapped(invariants, (name) => (world) => protocol().spec.invariants?.[name]?.(shown(world)) ?? null),
    steps: mapped(
      steps,
      (name) => (before, after) => protocol().spec.steps?.[name]?.(shown(before), shown(after)) ?? null,
    ),
  };
}

function mapped<T>(named: object, make: (name: string) => T): Readonly<Record<string, T>> {
  return Object.fromEntries(Object.keys(named).map((name) => [name, make(name)]));
}
