import { type NodeId, nodeOf, processOf } from '../../kernel/address.ts';
import { guarded } from '../../kernel/determinism/guard.ts';
import type { Message } from '../../kernel/process.ts';
import { Random } from '../../kernel/random.ts';
import { framesOf, type StackFrame } from '../../kernel/thrown.ts';
import type { Trace } from '../../kernel/traces/trace.ts';
import type { AimedFault, StartedFault } from '../../runtimes/sim/aimed-faults.ts';
import type { Domains } from '../../runtimes/sim/domains.ts';
import { lastFaultEndsAtMs } from '../../runtimes/sim/faults.ts';
import { LastingFaults } from '../../runtimes/sim/lasting-faults.ts';
import type { Mishap, RunObserver } from '../../runtimes/sim/options.ts';
import { Simulation } from '../../runtimes/sim/simulation.ts';
import { LONGEST_FAULT_MS } from '../../runtimes/sim/swarm.ts';
import { InvariantViolation, ProcessFailure, type SimulatedWorld } from '../../runtimes/sim/world.ts';
import { AIMED_STEPS_MAX, type Aim, aimFaults, NO_AIM, RunProfile } from './aim.ts';
import { THROWN } from './causal-past.ts';
import { crashLimitsOf, type DrawnWorld, drawWorld } from './draw-world.ts';
import { isLasting, runLivenessPhase } from './liveness-phase.ts';
import { CLIENTS, checkedInput, type Input, type OperationResult, type Output, type Protocol } from './protocol.ts';
import { checkNames, type Setting, settingOf } from './setting.ts';

/** The system under test. Its configuration `D`, such as the number of nodes, may vary with the seed. */
export interface System<D = unknown> {
  readonly reaches: readonly string[];
  /** What reports call the goals whose names do not explain themselves. Default: none. */
  readonly goalTitles?: ReadonlyMap<string, string>;
  /** Generates the configuration for one seed, as plain data. */
  draw(random: Random): D;
  protocol(drawn: D): Protocol;
  /** Defaults for the faults that seeds aim at steps and messages, if the scenario has `swarm`. Default: no such faults. */
  readonly aiming?: { readonly faultsMax: number; readonly longestMs?: number; readonly untilMs?: number };
}

/**
 * Everything that determines one run, generated from a scenario and a seed. A plan is plain data, so it can be printed,
 * saved and shrunk.
 */
export interface Plan<D = unknown> extends DrawnWorld {
  readonly seed: number;
  /**
   * The seed for the simulator's own random choices during the run. It equals `seed`, from which the plan was
   * generated, unless shrinking has changed it.
   */
  readonly chance: number;
  readonly system: D;
  readonly domains: Domains;
  /** The workload, sorted by time. */
  readonly operations: readonly PlannedInput[];
  /**
   * Length of the fault phase. All faults then heal, and liveness properties must become true within `healsWithinMs`.
   */
  readonly durationMs: number;
  readonly healsWithinMs: number;
}

export type PlannedInput = Input & { readonly atMs: number };

export interface Failure {
  /** Name of the violated property. */
  readonly property: string;
  readonly what: string;
  readonly atMs: number;
  /** Whether the failure was detected at the end of the run, by a liveness property or a history checker. */
  readonly inTheEnd?: boolean;
  /** Stack frames, innermost first, if the failure is a thrown error. */
  readonly frames?: readonly StackFrame[];
}

export interface Outcome {
  readonly failure: Failure | null;
  readonly reached: ReadonlySet<string>;
  /** Number of operations attempted. `answered` counts those that got a response. */
  readonly operations: number;
  readonly answered: number;
  /** The outputs of the client node, or of all nodes if there is no client node. */
  readonly outputs: readonly Output[];
  readonly simulatedMs: number;
  readonly statistics: Simulation['statistics'];
  readonly mishaps: readonly Mishap[];
  /** The aimed faults that started. */
  readonly aimedFaults: readonly StartedFault[];
  readonly world: SimulatedWorld;
  /** Null unless the run was recorded. */
  readonly trace: Trace | null;
}

/**
 * A long computation that yields progress messages. The caller passes true to `next` to continue, or false to cancel.
 */
export type Resumable<T> = Generator<string, T, boolean>;

/** Runs a resumable computation to completion. */
export function finish<T>(steps: Resumable<T>): T {
  let next = steps.next();
  while (!next.done) next = steps.next(true);
  return next.value;
}

/** Limits on the sets of aimed faults that one seed tries, and on their steps. */
const ATTEMPTS_MAX = 8;
const ATTEMPT_STEPS_MAX = 400;

/**
 * A runnable scenario. It turns seeds into plans and runs them. The same plan always gives exactly the same outcome.
 */
export class Trial<D = unknown> {
  readonly name: string;
  /** Coverage goals. At least one seed should reach each. */
  readonly reaches: readonly string[];
  readonly #setting: Setting;
  readonly #system: System<D>;
  #hasDryRun = false;

  constructor(setting: Setting, system: System<D>) {
    this.name = setting.name;
    this.reaches = system.reaches;
    this.#setting = setting;
    this.#system = system;
  }

  /**
   * Generates a seed's plan. Runs of a very short protocol are cheap, so several sets of aimed faults are tried, and the
   * plan gets the first set that violates a property.
   */
  plan(seed: number): Plan<D> {
    const { plan: timed, protocol } = this.#timedPlan(seed);
    let steps = 0;
    for (let attempt = 0; ; attempt += 1) {
      const aim = this.#aim(timed, protocol, attempt);
      if (aim.faults.length === 0) return timed;
      const plan = this.#withAim(timed, aim);
      if (!aim.isVeryShort || attempt + 1 === ATTEMPTS_MAX || steps >= ATTEMPT_STEPS_MAX) return plan;
      const { failure, statistics } = this.run(plan);
      if (failure !== null) return plan;
      steps += statistics.steps;
    }
  }

  #withAim(plan: Plan<D>, { faults, endsAtMs }: Aim): Plan<D> {
    // Aimed crashes count towards the crash limit, and so may displace scheduled ones.
    const crashes = faults.filter(({ type }) => type === 'crash').length;
    return {
      ...(crashes === 0 ? plan : this.#timedPlan(plan.seed, crashes).plan),
      aimedFaults: [...(plan.aimedFaults ?? []), ...faults],
      durationMs: Math.max(plan.durationMs, endsAtMs),
    };
  }

  /** Generates a seed's plan without the faults that the seed aims at steps and messages. */
  #timedPlan(seed: number, aimedCrashes = 0): { readonly plan: Plan<D>; readonly protocol: Protocol } {
    const random = new Random(seed).fork('plan');
    const { domains, durationMs, healsWithinMs } = this.#setting;
    const system = this.#system.draw(random.fork('system'));
    const protocol = this.#system.protocol(system);
    const world = drawWorld(this.#setting, protocol, random.fork('swarm'), aimedCrashes);
    const plan = {
      seed,
      chance: seed,
      system,
      ...world,
      domains,
      operations: drawOperations(protocol, durationMs, random.fork('operations')),
      durationMs: Math.max(durationMs, lastFaultEndsAtMs(world.faults)),
      healsWithinMs,
    };
    return { plan, protocol };
  }

  #aim(plan: Plan<D>, protocol: Protocol, attempt: number): Aim {
    const { swarm, without, durationMs } = this.#setting;
    if (swarm === null) return NO_AIM;
    const {
      faultsMax = 0,
      longestMs = swarm.longestMs ?? LONGEST_FAULT_MS,
      untilMs = durationMs,
    } = this.#system.aiming ?? {};
    const bounds = {
      nodes: [...protocol.nodes.keys()],
      without: [...without, ...protocol.without, ...(protocol.toleratesCorruption ? [] : ['corruptions' as const])],
      crashLimits: crashLimitsOf(this.#setting, protocol, protocol.crashLimits),
      faultsMax: swarm.aimedFaultsMax ?? faultsMax,
      longestMs,
      untilMs,
    };
    return aimFaults(plan.seed, attempt, bounds, (aimedFaults: readonly AimedFault[]) => {
      const profile = new RunProfile();
      const dryPlan = { ...plan, faults: [], aimedFaults, durationMs: untilMs };
      // Only the very first run can see a handler that changes a module variable just once.
      const options = { scenario: this.name, repeatSteps: !this.#hasDryRun };
      this.#hasDryRun = true;
      new Run({ ...this.protocol(plan), spec: {} }, dryPlan, options, profile).dryRun();
      return profile;
    });
  }

  titleOfGoal(goal: string): string {
    return this.#system.goalTitles?.get(goal) ?? goal;
  }

  /** Returns the network settings of a seed. It is cheaper than `plan`, which does dry runs. */
  network(seed: number): Plan['network'] {
    return this.#timedPlan(seed).plan.network;
  }

  protocol(plan: Plan<D>): Protocol {
    return this.#system.protocol(plan.system);
  }

  run(plan: Plan<D>, options: Omit<RunOptions, 'scenario'> = {}): Outcome {
    return runPlan(this.protocol(plan), plan, { scenario: this.name, ...options });
  }
}

/** A protocol that terminates is simulated for this multiple of its fault-free running time. */
const DURATION_FACTOR = 6;
/** Step limit of the fault-free dry run. A protocol that is still active after it gets the default duration. */
const DRY_RUN_STEPS_MAX = 10_000;
/** Default for `swarm.aimedFaultsMax`. */
const AIMED_FAULTS_MAX = 3;

/**
 * Creates a runnable scenario for a protocol whose configuration does not depend on the seed.
 * @param given  the scenario, or null for the default, which injects every fault category that the protocol tolerates,
 *   for a duration derived from how long the protocol runs without faults
 */
export function protocolTrial(protocol: Protocol, given: Setting | null): Trial {
  const setting = given ?? defaultSetting(protocol);
  checkNames(setting, [...protocol.nodes.keys(), ...Object.keys(protocol.roles)]);
  const { goals = {}, eventually = {} } = protocol.spec;
  const reaches = Object.keys({ ...goals, ...eventually });
  // The default scenario may be shorter than a timeout that only a fault triggers, so aimed faults may extend it.
  const { durationMs } = settingOf({}, protocol.name);
  const aiming = { faultsMax: AIMED_FAULTS_MAX, ...(given === null && { longestMs: durationMs, untilMs: durationMs }) };
  return new Trial(setting, { reaches, draw: () => null, protocol: () => protocol, aiming });
}

function defaultSetting(protocol: Protocol): Setting {
  const setting = settingOf({ swarm: {} }, protocol.name);
  if (protocol.inputs.length > 0 || protocol.workload !== null) return setting;
  const simulation = new Simulation({ seed: 1, nodes: protocol.nodes, repeatSteps: true });
  const failure = catchFailure(() => {
    const end = simulation.run({ steps: DRY_RUN_STEPS_MAX });
    return end === 'idle'
      ? null
      : { property: 'ends', what: 'the protocol does not terminate', atMs: simulation.nowMs };
  });
  const durationMs = Math.max(10, Math.ceil(DURATION_FACTOR * simulation.nowMs));
  if (failure !== null || durationMs > setting.durationMs) return setting;
  return { ...setting, durationMs, swarm: { longestMs: durationMs / 4 } };
}

function drawOperations({ inputs, workload, name }: Protocol, durationMs: number, random: Random): PlannedInput[] {
  const drawn = guarded(() => workload?.(random.fork('workload'), durationMs) ?? []).map((input) =>
    checkedInput(input, name),
  );
  return [...inputs, ...drawn]
    .map((input) => ({ ...input, atMs: input.atMs ?? random.between(0, durationMs) }))
    .sort((a, b) => a.atMs - b.atMs);
}

export interface RunOptions {
  readonly scenario: string;
  readonly record?: boolean;
  /** See `SimulationOptions.repeatSteps`. Default: false. */
  readonly repeatSteps?: boolean;
  /** Called after each step of the fault phase, with the share of that phase that has passed. */
  readonly onProgress?: (fraction: number) => void;
}

/**
 * Runs a plan: injects faults under the workload, runs the liveness phase if the protocol has one, heals all faults and
 * checks recovery, and checks the history.
 */
export function runPlan(protocol: Protocol, plan: Plan, options: RunOptions): Outcome {
  return new Run(protocol, plan, options).run();
}

class Run {
  readonly #protocol: Protocol;
  readonly #plan: Plan;
  readonly #isRecorded: boolean;
  readonly #onProgress: RunOptions['onProgress'];
  readonly #outputs: Output[] = [];
  readonly #simulation: Simulation;
  readonly #lastingFaults: LastingFaults;

  constructor(protocol: Protocol, plan: Plan, options: RunOptions, observer?: RunObserver) {
    const { scenario, record = false, repeatSteps = false } = options;
    const { nodes, clients, spec, roles, diskSpaceInputs, name, checks } = protocol;
    const { eventually = {}, goals = {}, ...always } = spec;
    const { chance, network, disk, clocks, domains, durationMs, aimedFaults = [] } = plan;
    const lasting = plan.faults.filter((fault) => protocol.livenessPhase !== undefined && isLasting(fault, durationMs));
    const faults = plan.faults.filter((fault) => !lasting.includes(fault));
    this.#protocol = protocol;
    this.#plan = plan;
    this.#isRecorded = record;
    this.#onProgress = options.onProgress;
    this.#simulation = new Simulation({
      seed: chance,
      nodes,
      ...(clients === null ? {} : { clients: new Map([[CLIENTS, clients]]) }),
      ...(diskSpaceInputs === null
        ? {}
        : { onRoom: (node: NodeId, hasSpace: boolean) => this.#deliver(...diskSpaceInputs(node, hasSpace)) }),
      ...{ network, disk, clocks, faults, domains, roles, record, repeatSteps, ...checks },
      ...{ aimedFaults, aimedUntilMs: durationMs, ...(observer && { observer }) },
      spec: { ...always, goals: { ...goals, ...eventually } },
      subject: name,
      about: { scenario, plan },
      onOutput: (output, { from, atMs }) => {
        if (consumes?.(from, output)) return;
        if (clients === null || from === CLIENTS) this.#outputs.push({ from, atMs, output });
        else this.#simulation.deliver(CLIENTS, '', output as Message, from);
      },
    });
    const consumes = protocol.attach?.(this.#simulation);
    this.#lastingFaults = new LastingFaults(this.#simulation);
    for (const fault of lasting) this.#lastingFaults.schedule(fault);
    for (const input of plan.operations) this.#simulation.at(input.atMs, () => this.#deliver(input));
  }

  run(): Outcome {
    const simulation = this.#simulation;
    const failure = catchFailure(
      () => this.#runWithFaults() ?? this.#requireProgress() ?? this.#heal() ?? this.#checkHistory(),
    );
    const outputs = this.#outputs;
    const hasClients = this.#protocol.clients !== null;
    return {
      failure,
      reached: simulation.reached,
      operations: hasClients ? outputs.length : this.#plan.operations.length,
      answered: hasClients
        ? outputs.filter(({ output }) => (output as OperationResult).isAnswered).length
        : outputs.length,
      outputs,
      simulatedMs: simulation.nowMs,
      statistics: simulation.statistics,
      mishaps: simulation.mishaps,
      aimedFaults: simulation.aimedFaults,
      world: simulation,
      trace: this.#isRecorded ? labelTrace(simulation.trace, this.#plan, failure) : null,
    };
  }

  /** Runs the start of the fault phase for its observer. A process that throws only ends it: the real run reports that. */
  dryRun(): void {
    catchFailure(() => {
      this.#simulation.run({ untilMs: this.#plan.durationMs, steps: AIMED_STEPS_MAX });
      return null;
    });
  }

  #deliver(...inputs: Input[]): void {
    for (const input of inputs) {
      const { to, message, from } = input;
      if (this.#protocol.dropsInput?.(input, this.#simulation)) continue;
      this.#simulation.deliver(nodeOf(to), processOf(to), message, from);
    }
  }

  #runWithFaults(): null {
    const untilMs = this.#plan.durationMs;
    const report = (): boolean => {
      this.#onProgress?.(this.#simulation.nowMs / untilMs);
      return false;
    };
    this.#simulation.run({ untilMs, ...(this.#onProgress && { until: report }) });
    this.#onProgress?.(1);
    return null;
  }

  #requireProgress(): Failure | null {
    const phase = this.#protocol.livenessPhase;
    if (phase === undefined) return null;
    const what = runLivenessPhase(phase, this.#simulation, this.#lastingFaults, (input) => this.#deliver(input));
    return what === null ? null : { property: phase.property, what, atMs: this.#simulation.nowMs, inTheEnd: true };
  }

  /**
   * Heals all faults except random message loss and duplication, then waits `healsWithinMs` for the liveness
   * properties.
   */
  #heal(): Failure | null {
    const simulation = this.#simulation;
    const { healsWithinMs } = this.#plan;
    this.#lastingFaults.heal();
    simulation.heal();
    const mishapsBefore = simulation.mishaps.length;
    for (const input of this.#protocol.whenHealed) this.#deliver(input);
    const missing = (): string[] =>
      Object.keys(this.#protocol.spec.eventually ?? {}).filter((goal) => !simulation.reached.has(goal));
    simulation.run({ untilMs: simulation.nowMs + healsWithinMs, until: () => missing().length === 0 });
    const [property] = missing();
    if (property === undefined) return null;
    const random = this.#plan.network.corruption ? 'loss, duplication and corruption' : 'loss and duplication';
    const what =
      simulation.mishaps.length === mishapsBefore
        ? `not reached within ${healsWithinMs} ms after all faults healed`
        : `not reached within ${healsWithinMs} ms, during which the only faults were random message ${random}`;
    return { property, what, atMs: simulation.nowMs, inTheEnd: true };
  }

  #checkHistory(): Failure | null {
    const simulation = this.#simulation;
    for (const [property, checker] of Object.entries(this.#protocol.checkers)) {
      const what = guarded(() => checker(this.#outputs, simulation));
      if (what !== null) return { property, what, atMs: simulation.nowMs, inTheEnd: true };
    }
    return null;
  }
}

/** Adds the seed and any failure to the trace header. */
function labelTrace({ header, steps }: Trace, { seed }: Plan, failure: Failure | null): Trace {
  const reason = failure === null ? {} : { reason: `${failure.property}: ${failure.what}` };
  return { header: { ...header, seed, ...reason }, steps };
}

/**
 * Calls `run` and returns its failure, converting a thrown violation or process error into a `Failure`. Null if it
 * passed.
 */
export function catchFailure(run: () => Failure | null): Failure | null {
  try {
    return run();
  } catch (error) {
    if (error instanceof InvariantViolation) return { property: error.invariant, ...detailsOf(error) };
    if (error instanceof ProcessFailure) return { property: THROWN, ...detailsOf(error) };
    throw error;
  }
}

function detailsOf({ what, finding: { atMs }, cause }: InvariantViolation | ProcessFailure): Omit<Failure, 'property'> {
  const frames = framesOf(cause);
  return frames.length === 0 ? { what, atMs } : { what, atMs, frames };
}
