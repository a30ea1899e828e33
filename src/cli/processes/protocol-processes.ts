import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { type Address, address, type NodeId, nodeOf } from '../../kernel/address.ts';
import { print } from '../../kernel/data/print.ts';
import { type AnyProcess, type NodeDefinition, processesOf } from '../../kernel/process.ts';
import { type Goal, type Spec, World } from '../../kernel/spec.ts';
import { MemoryStorage } from '../../kernel/storage/memory-storage.ts';
import { printable } from '../../kernel/text/printable.ts';
import type { Protocol } from '../../lab/scenarios/protocol.ts';
import type { PlannedInput } from '../../lab/scenarios/trial.ts';
import type { Endpoint } from '../../runtimes/host/net/endpoint.ts';
import { sleep } from '../../runtimes/host/time.ts';
import type { Exec } from '../flags/exec.ts';
import { toJsonLine } from '../output/json.ts';
import { NodeFailure } from '../output/thrown.ts';
import type { Terminal } from '../terminal.ts';
import { forkNode } from './fork-node.ts';
import type { NodeCommand, NodeReport } from './node-process.ts';

const NODE_PROCESS = fileURLToPath(import.meta.url).replace(/protocol-processes(\.[jt]s)$/, 'node-process$1');
/** Delay before a killed node is restarted. */
const RESTART_DELAY_MS = 3_000;

/**
 * The last reported state of each node. The reports come from different instants, so this is not a consistent snapshot:
 * it can detect only stable properties, which stay true once reached.
 */
class ReportedWorld extends World {
  readonly #processes = new Map<Address, AnyProcess>();
  readonly #nodes: ReadonlyMap<NodeId, NodeDefinition>;

  constructor(nodes: ReadonlyMap<NodeId, NodeDefinition>) {
    super();
    this.#nodes = nodes;
  }

  /** Stores a node's report. IPC drops prototypes, so the fields are copied onto newly constructed processes. */
  note(node: NodeId, fields: ReadonlyMap<string, object>): void {
    const definition = this.#nodes.get(node);
    if (definition === undefined) return;
    const made = processesOf(definition, { node, life: 1, storage: () => new MemoryStorage() });
    for (const [name, process] of made)
      this.#processes.set(address(node, name), Object.assign(process, fields.get(name)));
  }

  processes(): Iterable<readonly [Address, AnyProcess]> {
    const command = [...this.#nodes.keys()];
    return [...this.#processes].sort(([a], [b]) => command.indexOf(nodeOf(a)) - command.indexOf(nodeOf(b)));
  }

  process(at: Address): AnyProcess | undefined {
    return this.#processes.get(at);
  }
}

interface Deployment {
  readonly subject: string;
  readonly directory: string;
  readonly endpoints: ReadonlyMap<NodeId, Endpoint>;
  readonly exec: Exec | null;
}

/** Runs each node of a protocol in a child process, and restarts nodes that are killed. */
export class ProtocolProcesses {
  /** Rejects when a node fails with an error. */
  readonly failure: Promise<never>;
  readonly #fail: (error: Error) => void;
  readonly #deployment: Deployment;
  readonly #terminal: Terminal;
  readonly #isJson: boolean;
  readonly #world: ReportedWorld;
  readonly #goals: Map<string, Goal>;
  readonly #running = new Map<NodeId, ChildProcess>();
  #isStopping = false;
  #startedMs = 0;

  constructor(protocol: Protocol<Spec>, deployment: Deployment, terminal: Terminal, isJson: boolean) {
    const { goals = {}, eventually = {} } = protocol.spec;
    this.#goals = new Map(Object.entries({ ...goals, ...eventually }));
    this.#world = new ReportedWorld(protocol.nodes);
    const { promise, reject } = Promise.withResolvers<never>();
    this.failure = promise;
    this.#fail = reject;
    this.#deployment = deployment;
    this.#terminal = terminal;
    this.#isJson = isJson;
  }

  async start(): Promise<void> {
    this.#startedMs = performance.now();
    const nodes = [...this.#deployment.endpoints.keys()];
    // Load all nodes before starting any, so that they begin to listen at about the same time.
    await Promise.all(nodes.map((node) => this.#load(node)));
    for (const node of nodes) this.#start(node);
  }

  /** Delivers each external input at its planned time. */
  async deliverInputs(inputs: readonly PlannedInput[], signal: AbortSignal): Promise<void> {
    const startedMs = performance.now();
    for (const { to, message, atMs } of inputs) {
      await sleep(startedMs + atMs - performance.now(), signal);
      this.#send(nodeOf(to), { type: 'give', to, message });
    }
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(
      [...this.#running.values()].map(async (child) => {
        const exited = once(child, 'exit');
        child.kill('SIGKILL');
        await exited;
      }),
    );
  }

  /** Forks the node's process, and resolves when its modules are loaded. */
  #load(node: NodeId): Promise<void> {
    const child = forkNode(NODE_PROCESS);
    this.#running.set(node, child);
    const { promise, resolve } = Promise.withResolvers<void>();
    child.on('message', (report: NodeReport) => {
      if (report.type === 'ready') resolve();
      this.#onReport(node, report);
    });
    child.once('exit', (_code, signal) => {
      this.#running.delete(node);
      if (!this.#isStopping && signal !== null) void this.#restart(node, signal);
    });
    return promise;
  }

  #start(node: NodeId): void {
    const { subject, directory, endpoints, exec } = this.#deployment;
    const pid = this.#running.get(node)?.pid;
    this.#print(node, { event: 'starts', pid }, `starts, with pid ${pid}`);
    this.#send(node, { type: 'run', subject, node, directory: join(directory, node), endpoints, exec });
  }

  async #restart(node: NodeId, signal: NodeJS.Signals): Promise<void> {
    this.#print(node, { event: 'killed', signal }, `is killed by ${signal}`);
    await setTimeout(RESTART_DELAY_MS, undefined, { ref: false });
    if (this.#isStopping) return;
    await this.#load(node);
    this.#start(node);
  }

  #send(node: NodeId, command: NodeCommand): void {
    this.#running.get(node)?.send(command);
  }

  #onReport(node: NodeId, report: NodeReport): void {
    if (report.type === 'failed') this.#fail(new NodeFailure(`${node} failed: ${report.why}`, report.frames));
    if (report.type === 'output')
      this.#print(node, { event: 'output', output: report.output }, `outputs ${print(report.output)}`);
    if (report.type === 'changed') {
      for (const change of report.changes) this.#print(node, { event: 'changed', change }, change);
      this.#world.note(node, report.fields);
      // One predicate may be both a goal and a liveness property. Text output prints it once, and JSON output once per
      // name.
      const printed = new Set<Goal>();
      for (const [goal, isReached] of this.#goals) {
        if (!isReached(this.#world)) continue;
        this.#goals.delete(goal);
        if (printed.has(isReached) && !this.#isJson) continue;
        printed.add(isReached);
        this.#print('all', { event: 'reached', goal }, `'${goal}' is reached`);
      }
    }
  }

  #print(node: NodeId, event: Readonly<Record<string, unknown>>, text: string): void {
    const atMs = Math.round(performance.now() - this.#startedMs);
    const line = `${(atMs / 1_000).toFixed(2).padStart(7)} s  ${printable(node)}: ${printable(text)}\n`;
    void this.#terminal.write(this.#isJson ? toJsonLine({ node, atMs, ...event }) : line);
  }
}
