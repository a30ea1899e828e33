import { address, type NodeId } from '../../kernel/address.ts';
import { assert } from '../../kernel/assert.ts';
import { isObject } from '../../kernel/is-object.ts';
import { Random } from '../../kernel/random.ts';
import type { TraceStep } from '../../kernel/traces/trace.ts';
import { grouped } from '../../runtimes/check/describe.ts';
import { type DirectedLink, type Fault, linksBetween, scheduleFault } from '../../runtimes/sim/faults.ts';
import type { Mishap } from '../../runtimes/sim/options.ts';
import { Simulation } from '../../runtimes/sim/simulation.ts';
import { ProcessFailure } from '../../runtimes/sim/world.ts';
import { writeJson } from '../external/exact-json.ts';
import { ExternalProcess, type Program } from '../external/index.ts';
import { App, Application, type Reply } from './application.ts';
import { checkDuration, checkedRequest, checkNetwork, checkSearch } from './check-arguments.ts';
import type { Cluster, Deadline, NetworkConditions, ObservedMessage, SearchOptions } from './cluster.ts';
import { DiskUsage } from './disk-usage.ts';
import type { ReachedPoint } from './fault-points/description.ts';
import { showJson } from './history.ts';
import { APP, type Body, type Lab, LabError, type LabTest, TestFailure } from './lab.ts';
import { describeMeasurement, keepHighest, type Measurement, seconds } from './measurement.ts';
import { OptionalParts } from './optional-parts.ts';
import { search } from './search.ts';
import { messagesInFlight, nodeStateOf } from './snapshot.ts';
import { programFailure, solutionNodes } from './solution.ts';
import { Traffic } from './traffic.ts';

/** Everything besides the test and the program that determines a run. */
export interface RunPlan {
  readonly seed: number;
  /** The value of `lab test --seed`, which changes every random draw, and what the lab's `variation` allows. */
  readonly gradingSeed?: number | undefined;
  /** Ids of the optional parts to leave out. */
  readonly omitted: ReadonlySet<string>;
  /** The exact messages to lose, duplicate or corrupt. Null to draw them at random. */
  readonly mishaps: readonly Mishap[] | null;
  /** Drives the run in place of the test's `run`. It also gets the cluster with the names that the test's code uses. */
  readonly script?: (cluster: SimulatedCluster, asSeenByTest: Cluster) => void;
}

const RELIABLE: Required<NetworkConditions> = {
  latency: { minMs: 1, meanMs: 2, maxMs: 5 },
  loss: 0,
  duplication: 0,
  corruption: 0,
};
const INSTANT = { minMs: 0, meanMs: 0, maxMs: 0 };

/** One run of a test. See `Cluster` for the methods that the test calls. */
export class SimulatedCluster implements Cluster {
  readonly seed: number;
  readonly random: Random;
  readonly simulation: Simulation;
  readonly application: Application;
  readonly optionalParts: OptionalParts;
  readonly measurements: Map<string, Measurement> = new Map();
  /** Number of states that searches have explored. */
  states = 0;
  /** The steps of a search's counterexample, which continue the simulation's trace. Null if no search has failed. */
  searchedSteps: readonly TraceStep[] | null = null;
  /** The fault point that the run has reached, or null. */
  faultPoint: ReachedPoint | null = null;
  /** The program's first warning, or null. */
  warning: string | null = null;
  readonly #lab: Lab;
  readonly #test: LabTest;
  readonly #program: Program;
  readonly #traffic: Traffic;
  readonly #diskUsage = new DiskUsage();
  /** The nodes whose timers are held. */
  readonly #held = new Set<NodeId>();
  readonly #walkSeed: number;
  #replyFailure: TestFailure | null = null;

  constructor(lab: Lab, test: LabTest, program: Program, { seed, gradingSeed, omitted, mishaps }: RunPlan) {
    this.seed = seed;
    this.random = new Random(`${test.name}/${seed}${gradingSeed === undefined ? '' : `/${gradingSeed}`}`);
    this.#walkSeed = gradingSeed === undefined ? seed : this.random.fork('walks').next();
    this.optionalParts = new OptionalParts(omitted);
    this.#lab = lab;
    this.#test = test;
    this.#program = program;
    this.#traffic = new Traffic(lab, test);
    this.simulation = new Simulation({
      seed: this.random.integer(2 ** 32),
      nodes: solutionNodes(test, this.#traffic.metered(program), (warning) => {
        this.warning ??= warning;
      }),
      clients: new Map([[APP, () => new App()]]),
      network: { ...RELIABLE, ...(mishaps && { mishaps }) },
      disk: { sync: INSTANT },
      observer: this.#traffic,
      onOutput: (output, { from }) => {
        if (from === APP) this.#replyFailure ??= this.application.onReply(output as Reply);
      },
      // The program is in another process, so it can neither modify our messages nor reach our clock.
      paranoid: false,
      checkDeterminism: false,
      record: true,
      subject: `lab:${lab.name}/${test.name}`,
    });
    this.application = new Application(lab, this.simulation);
  }

  get nowMs(): number {
    return this.simulation.nowMs;
  }

  get messages(): readonly ObservedMessage[] {
    return this.#traffic.messages;
  }

  get completed(): number {
    return this.application.completed;
  }

  submit(node: NodeId, requests: readonly Body[], gapMs = 0): void {
    for (const { id, item: body } of this.optionalParts.add(`request ${node}`, requests.map(checkedRequest))) {
      const onSent = (): void => void this.optionalParts.startTimes.set(id, this.nowMs);
      this.application.enqueue(this.#known(node), { body, isQuery: false, gapMs, onSent });
    }
  }

  begin(node: NodeId, request: Body): void {
    this.application.enqueue(this.#known(node), { body: checkedRequest(request), isQuery: false, gapMs: 0 });
  }

  perform(node: NodeId, request: Body, withinMs: Deadline): Body {
    return this.#call(node, checkedRequest(request), false, withinMs);
  }

  query(node: NodeId, request: Body, withinMs: Deadline): Body {
    return this.#call(node, checkedRequest(request), true, withinMs);
  }

  #call(node: NodeId, body: Body, isQuery: boolean, withinMs: Deadline): Body {
    const replies: Body[] = [];
    this.application.enqueue(this.#known(node), { body, isQuery, gapMs: 0, onReply: (reply) => replies.push(reply) });
    this.finish(withinMs, [node]);
    const [reply] = replies;
    assert(reply !== undefined, `${node} is idle, but has not replied`);
    return reply;
  }

  finish(deadline: Deadline, nodes: readonly NodeId[] = Object.keys(this.#test.nodes)): void {
    const withinMs = isObject<Exclude<Deadline, number>>(deadline) ? deadline.ms : deadline;
    checkDuration(withinMs);
    const startMs = this.nowMs;
    const isDone = (): boolean => !nodes.some((node) => this.isBusy(node));
    while (!isDone()) {
      const waiting = [...this.application.pending].filter(([node]) => nodes.includes(node));
      const [oldest] = waiting.sort(([, a], [, b]) => a.sentAtMs - b.sentAtMs);
      const sinceMs = oldest === undefined ? this.nowMs : Math.max(startMs, oldest[1].sentAtMs);
      if (this.runUntil(isDone, Math.max(0, sinceMs + withinMs - this.nowMs)) || oldest === undefined) continue;
      const [node, request] = oldest;
      if (this.application.pending.get(node) !== request) continue;
      const sent = `${showJson(request.body)}, sent at ${milliseconds(request.sentAtMs)}`;
      const because = typeof deadline === 'number' ? '' : ` (${deadline.because})`;
      const waited = `it must reply within ${seconds(withinMs)}${because}, counted from ${milliseconds(sinceMs)}`;
      this.fail('progress', `${node} did not reply to ${sent}: ${waited}`);
    }
  }

  stopSubmitting(): void {
    this.application.clearQueues();
  }

  isBusy(node: NodeId): boolean {
    return this.application.isBusy(node);
  }

  runFor(ms: number): void {
    this.runUntil(() => false, ms);
  }

  runUntil(condition: () => boolean, withinMs: number): boolean {
    checkDuration(withinMs);
    const failure = (): TestFailure | null => this.#traffic.failure ?? this.#replyFailure;
    const end = convertingErrors(() =>
      this.simulation.run({ untilMs: this.nowMs + withinMs, until: () => failure() !== null || condition() }),
    );
    const found = failure();
    if (found !== null) throw found;
    return end === 'condition';
  }

  crash(...nodes: readonly NodeId[]): void {
    for (const node of nodes) if (this.isUp(node)) this.simulation.crash(node);
  }

  restart(...nodes: readonly NodeId[]): void {
    for (const node of nodes) if (!this.isUp(node)) convertingErrors(() => this.simulation.restart(node));
  }

  isUp(node: NodeId): boolean {
    return this.simulation.isUp(this.#known(node));
  }

  partition(...groups: readonly (readonly NodeId[])[]): void {
    this.cut(linksBetween(...groups));
  }

  isolate(...nodes: readonly NodeId[]): void {
    const others = Object.keys(this.#test.nodes).filter((node) => !nodes.includes(node));
    this.partition(nodes, others);
  }

  cut(links: readonly DirectedLink[]): void {
    for (const node of links.flat()) this.#known(node);
    this.simulation.partition(links);
  }

  heal(): void {
    this.simulation.heal();
  }

  setNetwork(conditions: NetworkConditions): void {
    checkNetwork(conditions);
    this.simulation.configureNetwork({ ...RELIABLE, ...conditions });
  }

  inject(faults: readonly Fault[]): void {
    for (const { id, item } of this.optionalParts.add('fault', faults)) {
      const atMs = this.nowMs + item.atMs;
      this.optionalParts.startTimes.set(id, atMs);
      scheduleFault(this.simulation, { ...item, atMs });
    }
  }

  redeliver(messages: readonly ObservedMessage[], afterMs = 0): void {
    checkDuration(afterMs);
    for (const { id, item } of this.optionalParts.add('copy', messages)) {
      const sent = this.#traffic.sent[this.messages.lastIndexOf(item)];
      if (sent === undefined) throw new LabError('redeliver needs elements of cluster.messages, not copies of them');
      this.optionalParts.startTimes.set(id, this.nowMs);
      this.simulation.redeliver(sent, afterMs, `the network has kept a copy since ${milliseconds(item.atMs)}`);
    }
  }

  holdTimers(...nodes: readonly NodeId[]): void {
    for (const node of nodes) {
      if (!this.#held.has(node)) this.simulation.holdTimers(this.#known(node), true);
      this.#held.add(node);
    }
  }

  releaseTimers(...nodes: readonly NodeId[]): void {
    for (const node of nodes) if (this.#held.delete(node)) this.simulation.holdTimers(node, false);
  }

  stateBytes(node: NodeId): number {
    const process = this.simulation.process(address(this.#known(node)));
    if (!(process instanceof ExternalProcess))
      throw new LabError(`stateBytes needs a running node, but ${node} is down`);
    return Buffer.byteLength(writeJson(process.state, 'state'));
  }

  diskBytes(node: NodeId): number {
    return this.#diskUsage.bytes(this.#known(node), this.simulation.trace.steps);
  }

  requireAtMost(what: string, value: number, limit: number): void {
    keepHighest(this.measurements, what, { value, limit });
    if (value <= limit) return;
    this.fail('cost', `${describeMeasurement(what, { value, limit })}. ${this.#traffic.describeTypes()}`);
  }

  fail(property: string, message: string): never {
    throw new TestFailure(property, message);
  }

  search(options: SearchOptions): void {
    checkSearch(options);
    // Replies and requests take a few microseconds. The checker cannot represent one that is still on its way.
    while (this.runUntil(this.#hasNewStep(), SETTLE_MS));
    const violation = this.application.firstViolation();
    if (violation !== null) throw violation.failure;
    for (const node of Object.keys(options.requests ?? {})) this.#known(node);
    const definitions = solutionNodes(this.#test, this.#program);
    const start = {
      lab: this.#lab,
      test: this.#test,
      definitions,
      nodes: new Map([...definitions.keys()].map((node) => [node, nodeStateOf(this.simulation, node)])),
      inFlight: messagesInFlight(this.#traffic.sent, this.simulation.trace.steps),
      events: this.application.events,
      nowMs: this.nowMs,
      seed: this.#walkSeed,
    };
    const { states, found } = search(start, options);
    this.states += states;
    if (found === null) return;
    this.searchedSteps = found.steps;
    throw found.failure;
  }

  #hasNewStep(): () => boolean {
    const { steps } = this.simulation.statistics;
    return () => this.simulation.statistics.steps > steps;
  }

  #known(node: NodeId): NodeId {
    if (Object.hasOwn(this.#test.nodes, node)) return node;
    const known = Object.keys(this.#test.nodes).join(', ');
    throw new LabError(`it uses the unknown node '${node}'; expected one of: ${known}`);
  }
}

/** Longer than a delivery within a node or to the application, and shorter than any between nodes. */
const SETTLE_MS = 0.005;

function convertingErrors<T>(run: () => T): T {
  try {
    return run();
  } catch (error) {
    throw programFailure(error instanceof ProcessFailure ? error.cause : error);
  }
}

function milliseconds(ms: number): string {
  return `${grouped(Math.round(ms))} ms`;
}
