import type { ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { NodeId } from '../../kernel/address.ts';
import { assert } from '../../kernel/assert.ts';
import { checkDestination } from '../../lab/course/history.ts';
import { type Body, type Lab, LabError } from '../../lab/course/lab.ts';
import type { RealRun } from '../../lab/course/real-run/definition.ts';
import type { NodeListener, RealNodes } from '../../lab/course/real-run/driver.ts';
import type { ScratchDirectory } from '../../lab/course/scratch-directory.ts';
import { programFailure } from '../../lab/course/solution.ts';
import { ProgramError } from '../../lab/external/program.ts';
import type { Endpoint } from '../../runtimes/host/net/endpoint.ts';
import { CommandFailure } from '../command.ts';
import { forkNode } from '../processes/fork-node.ts';
import { endProcessTree, markEnvironment } from '../processes/process-tree.ts';
import type { SolutionCommand, SolutionProgram, SolutionReport } from './solution-process.ts';

const SOLUTION_PROCESS = fileURLToPath(import.meta.url).replace(/solution-processes(\.[jt]s)$/, 'solution-process$1');

interface Deployment {
  readonly lab: Lab;
  readonly plan: RealRun;
  readonly program: SolutionProgram;
  readonly directory: ScratchDirectory;
  readonly endpoints: ReadonlyMap<NodeId, Endpoint>;
  readonly onLog: (node: NodeId, text: string) => void;
}

/** A node's process, from its start until it is killed. */
interface Incarnation {
  readonly node: NodeId;
  readonly child: ChildProcess;
  /** Marker in the process's environment, by which its descendants are found. */
  readonly marker: string;
  readonly ready: PromiseWithResolvers<void>;
  readonly started: PromiseWithResolvers<void>;
  readonly exited: PromiseWithResolvers<void>;
  /** Resolves when the process and its descendants have ended. Null until it is killed. */
  killed: Promise<void> | null;
}

/** Runs each node of a solution in a child process, with a TCP port and a write-ahead log. */
export class SolutionProcesses implements RealNodes {
  readonly #deployment: Deployment;
  readonly #listener: NodeListener;
  readonly #incarnations = new Map<NodeId, Incarnation>();
  /** Cluster name. It is unique, so that the nodes of two runs reject each other if one run reuses the other's port. */
  readonly #cluster = randomUUID();

  constructor(deployment: Deployment, listener: NodeListener) {
    this.#deployment = deployment;
    this.#listener = listener;
  }

  async start(nodes: readonly NodeId[]): Promise<void> {
    const incarnations = nodes.map((node) => this.#fork(node));
    // Load all nodes before starting any, so that they begin to listen at about the same time.
    await Promise.all(incarnations.map(({ ready }) => ready.promise));
    for (const { node } of incarnations) this.#send(node, this.#runCommand(node));
    await Promise.all(incarnations.map(({ started }) => started.promise));
  }

  async kill(nodes: readonly NodeId[]): Promise<void> {
    const incarnations = nodes.flatMap((node) => this.#incarnations.get(node) ?? []);
    for (const incarnation of incarnations) incarnation.killed ??= killWithDescendants(incarnation);
    await Promise.all(incarnations.map(({ killed }) => killed));
  }

  deliver(node: NodeId, body: Body): void {
    this.#send(node, { type: 'request', body });
  }

  #fork(node: NodeId): Incarnation {
    const { directory } = this.#deployment;
    const marker = randomUUID();
    const child = forkNode(SOLUTION_PROCESS, {
      // Put TMPDIR inside the run's directory, because a killed process cannot remove its temporary files.
      env: markEnvironment({ ...process.env, TMPDIR: directory.path }, marker),
      // Detach, or Ctrl-C would kill the nodes and look like their failure. Not on Windows, where detaching opens a
      // console.
      detached: process.platform !== 'win32',
      stdin: directory.keepAlive,
    });
    const incarnation: Incarnation = {
      ...{ node, child, marker, killed: null },
      ready: Promise.withResolvers(),
      started: Promise.withResolvers(),
      exited: Promise.withResolvers(),
    };
    const onEnd = (how: string): void => {
      incarnation.exited.resolve();
      if (incarnation.killed === null)
        this.#listener.onFailure(new CommandFailure(`cannot finish the run: the process of node ${node} ${how}`));
    };
    child.on('message', (report: SolutionReport) => this.#onReport(incarnation, report));
    child.on('error', (error) => onEnd(`failed: ${error.message}`));
    child.on('exit', (code, signal) => onEnd(code === null ? `was killed by ${signal}` : `exited with code ${code}`));
    this.#incarnations.set(node, incarnation);
    return incarnation;
  }

  /**
   * Builds a node's `run` command. Nodes that must not message each other are not made peers, so such a message is
   * reported to `onDeparture` instead of being delivered.
   */
  #runCommand(node: NodeId): SolutionCommand {
    const { lab, plan, program, directory, endpoints } = this.#deployment;
    const [config, listen] = [plan.nodes[node], endpoints.get(node)];
    assert(config !== undefined && listen !== undefined, `the run has no node ${node}`);
    const maySend = (from: NodeId, to: NodeId): boolean => checkDestination(lab, plan, from, to) === null;
    const peers = new Map([...endpoints].filter(([peer]) => maySend(node, peer) || maySend(peer, node)));
    const cluster = this.#cluster;
    return { type: 'run', node, config, program, cluster, directory: join(directory.path, node), listen, peers };
  }

  /** Sends a command to a node. A send error is ignored, because the process's exit is reported instead. */
  #send(node: NodeId, command: SolutionCommand): void {
    this.#incarnations.get(node)?.child.send(command, () => {});
  }

  #onReport({ node, ready, started }: Incarnation, report: SolutionReport): void {
    switch (report.type) {
      case 'ready':
        return ready.resolve();
      case 'started':
        return started.resolve();
      case 'departure':
        return this.#listener.onDeparture(node, report.to, report.body);
      case 'sample':
        return this.#listener.onSample(node, report.sentMessages, report.stateBytes);
      case 'log':
        return this.#deployment.onLog(node, report.text);
      case 'failed':
        return this.#listener.onFailure(errorOf(node, report));
      default:
        return report satisfies never;
    }
  }
}

/**
 * Kills a node and then its descendants. The node dies first, as in a crash, so that it cannot report its program's
 * exit as a failure.
 */
async function killWithDescendants({ child, marker, exited }: Incarnation): Promise<void> {
  child.kill('SIGKILL');
  await exited.promise;
  await endProcessTree({ child, isGroupLeader: false, marker }, 0);
}

function errorOf(node: NodeId, { code, message }: Extract<SolutionReport, { type: 'failed' }>): Error {
  if (code === null) return new CommandFailure(`cannot run node ${node} on this machine: ${message}`);
  return code === 'spawn' ? new LabError(message) : programFailure(new ProgramError(code, message));
}
