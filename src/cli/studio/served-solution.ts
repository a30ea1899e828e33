/** Handles the studio page's requests to run the lab solution named on the command line. */
import { createHash } from 'node:crypto';
import type { NodeId } from '../../kernel/address.ts';
import { assert } from '../../kernel/assert.ts';
import type { NodeDefinition } from '../../kernel/process.ts';
import type { Trace } from '../../kernel/traces/trace.ts';
import type { Executable } from '../../lab/course/build.ts';
import { explanationOf, findFailure } from '../../lab/course/explanation.ts';
import { recordInitialTrace } from '../../lab/course/initial-trace.ts';
import { type Lab, LabError, type LabTest } from '../../lab/course/lab.ts';
import { executeSteps, findChangedStep, resumeProcess } from '../../lab/course/resume.ts';
import { repliesReceived, search } from '../../lab/course/search.ts';
import { solutionNodes } from '../../lab/course/solution.ts';
import { clientEventsOf } from '../../lab/course/traced-history.ts';
import { type ProgramOptions, type RunningProgram, startProgram } from '../../lab/external/child/index.ts';
import { NEVER_BOOTED, type NodeState } from '../../runtimes/check/process/node-state.ts';
import type {
  ExecuteRequest,
  ExecuteResponse,
  SearchRequest,
  SearchResponse,
  SolutionCall,
  SolutionInfo,
} from '../../studio/lab/solution.ts';
import { readSolutionFiles } from './solution-files.ts';

export interface SolutionOptions extends ProgramOptions {
  readonly cwd: string;
  readonly build: () => Executable;
  readonly lab: Lab;
  readonly test: LabTest;
  /** The trace of a failed test, or null to start from the initial state. */
  readonly trace: Trace | null;
  readonly gradingSeed?: number | undefined;
}

/** One version of the solution's files, and the program that was started from it. */
interface Started {
  readonly info: SolutionInfo;
  readonly executable: Executable;
  readonly program: RunningProgram;
  readonly nodes: ReadonlyMap<NodeId, NodeDefinition>;
}

export class ServedSolution implements Disposable {
  readonly #options: SolutionOptions;
  #started: Started | null = null;
  #trace: Trace | null;

  constructor(options: SolutionOptions) {
    this.#options = options;
    this.#trace = options.trace;
  }

  /** The trace that the page opens. Without a failed test, it is the initial state from the latest `open`. */
  get trace(): Trace {
    assert(this.#trace !== null, 'the solution has not been opened');
    return this.#trace;
  }

  /**
   * Handles one request from the page.
   *
   * @throws LabError if the request fails, with a message for the user
   */
  call(call: SolutionCall): SolutionInfo | ExecuteResponse | SearchResponse {
    switch (call.type) {
      case 'open':
        return this.open();
      case 'execute':
        return this.#execute(this.#current(call.version), call.request);
      case 'search':
        return this.#search(this.#current(call.version), call.request);
      default:
        call satisfies never;
        throw new LabError('the type of a call must be open, execute or search');
    }
  }

  /** Builds and starts the program, again if its files have changed, and compares its steps with those of the trace. */
  open(): SolutionInfo {
    const { cwd, build, test } = this.#options;
    const files = readSolutionFiles(cwd);
    const version = versionOf(files);
    if (this.#started?.info.version === version) return this.#started.info;
    this[Symbol.dispose]();
    const executable = build();
    const program = startProgram(executable.command, { ...this.#options, restartLine: executable.restartLine });
    const nodes = solutionNodes(test, program);
    try {
      const roles = new Map(Object.entries(test.nodes).map(([node, { role }]) => [node, role]));
      const info = { version, files, roles, warning: this.#updateTrace(program, nodes) };
      this.#started = { executable, program, nodes, info };
      return info;
    } catch (error) {
      program[Symbol.dispose]();
      executable[Symbol.dispose]();
      throw error;
    }
  }

  [Symbol.dispose](): void {
    this.#started?.program[Symbol.dispose]();
    this.#started?.executable[Symbol.dispose]();
    this.#started = null;
  }

  /** Records the initial state, or compares the program with the failed test's trace. Returns a warning, or null. */
  #updateTrace(program: RunningProgram, nodes: Started['nodes']): string | null {
    const { lab, test, trace, gradingSeed } = this.#options;
    if (trace !== null) return warningFor(nodes, trace);
    const initial = recordInitialTrace(lab, test, program, gradingSeed);
    this.#trace = initial.trace;
    return initial.warning;
  }

  #current(version: string): Started {
    const started = this.#started;
    if (started?.info.version === version && versionOf(readSolutionFiles(this.#options.cwd)) === version)
      return started;
    throw new LabError('The solution has been edited since this page was loaded. Reload the page to run the new code.');
  }

  #execute({ nodes }: Started, { steps: planned, fields, before }: ExecuteRequest): ExecuteResponse {
    const { lab, test } = this.#options;
    const steps = executeSteps(nodes, planned, fields).flatMap((step) => [step, ...repliesReceived(step)]);
    return { steps, failure: findFailure(lab, test, clientEventsOf(steps, [], before), steps, before.steps) };
  }

  #search({ nodes: definitions }: Started, request: SearchRequest): SearchResponse {
    const { lab, test } = this.#options;
    const { inFlight, events, options, links, seed } = request;
    const nodes = new Map<NodeId, NodeState>();
    for (const [node, { up, fields, timers, local, records }] of request.nodes) {
      const processes = new Map(up ? [['', resumeProcess(definitions, node, fields)] as const] : []);
      const untimed = timers.map((timer) => ({ ...timer, dueMs: 0 }));
      nodes.set(node, { ...NEVER_BOOTED, lives: null, up, processes, timers: untimed, local, records });
    }
    const delivers = (from: NodeId, to: NodeId): boolean => links?.some(([a, b]) => a === from && b === to) ?? true;
    const start = { lab, test, definitions, nodes, inFlight, events, nowMs: 0, seed };
    const { states, found } = search(start, { ...options, delivers });
    return { states, steps: found?.steps ?? null };
  }
}

function versionOf(files: SolutionInfo['files']): string {
  return createHash('sha256').update(JSON.stringify(files)).digest('hex');
}

function warningFor(nodes: ReadonlyMap<NodeId, NodeDefinition>, trace: Trace): string | null {
  const steps = explanationOf(trace)?.endsInHang === true ? trace.steps.slice(0, -1) : trace.steps;
  const changed = findChangedStep(nodes, { ...trace, steps });
  if (changed === null) return null;
  const { step, error } = changed;
  if (error?.code === 'spawn') throw new LabError(`the solution does not start: ${error.message}`);
  const now = error === null ? 'now has another result.' : `now fails: ${error.message}\n`;
  return `The solution has changed since this trace was saved: step ${step} ${now} The recorded steps show the old code, and the events that you choose run the new code. Run the test again for a new trace.`.replace(
    '\n ',
    '\n',
  );
}
