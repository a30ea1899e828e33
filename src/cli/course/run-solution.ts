/** `lab run`: runs a solution as real processes, checks the history, and saves and prints the result. */
import { resolve } from 'node:path';
import { printable } from '../../kernel/text/printable.ts';
import type { Lab } from '../../lab/course/lab.ts';
import type { RealRun } from '../../lab/course/real-run/definition.ts';
import { driveRun, type RunOptions, type RunRecord } from '../../lab/course/real-run/driver.ts';
import { judgeRun, type RunVerdict } from '../../lab/course/real-run/verdict.ts';
import { scratchDirectory } from '../../lab/course/scratch-directory.ts';
import { historyPage } from '../../lab/histories/index.ts';
import type { Arguments } from '../arguments.ts';
import { EXIT, type ExitCode, UsageError } from '../command.ts';
import { parseStepTimeout } from '../flags/exec.ts';
import { printWarning, toJsonLine } from '../output/json.ts';
import { reserveEndpoints } from '../processes/reserve-endpoints.ts';
import type { Terminal } from '../terminal.ts';
import { SECOND_MS } from '../values/duration.ts';
import { saveFailureFile } from './failure-files.ts';
import { findSolution, type Solution } from './find-solution.ts';
import { describeEvent, describeRun, type RunReport, runToJson } from './run-report.ts';
import { SolutionProcesses } from './solution-processes.ts';

export const SECONDS_DEFAULT = 10;
/** Default reply timeout. It exceeds the deadline in every lab handout, because a real machine may be busy. */
export const REPLY_TIMEOUT_SECONDS_DEFAULT = 20;
/** Allowed duration of a run. It is limited because the whole history stays in memory. */
const DURATION = { bareMs: SECOND_MS, minMs: 1, maxMs: 300 * SECOND_MS };
const KILLS = { min: 0, max: 50 };
const REPLY_TIMEOUT = { bareMs: SECOND_MS, minMs: 1, maxMs: 86_400 * SECOND_MS };

const EXIT_OF: Readonly<Record<RunVerdict['result'], ExitCode>> = {
  passed: EXIT.ok,
  failed: EXIT.violated,
  interrupted: EXIT.cutShort,
  undecided: EXIT.cutShort,
};

type Limits = Pick<RunOptions, 'durationMs' | 'kills' | 'replyTimeoutMs'>;

export async function runSolution(given: Arguments, terminal: Terminal): Promise<ExitCode> {
  const limits = {
    durationMs: given.duration('seconds', DURATION) ?? SECONDS_DEFAULT * SECOND_MS,
    kills: given.number('kills', KILLS) ?? 0,
    replyTimeoutMs: given.duration('reply-timeout', REPLY_TIMEOUT) ?? REPLY_TIMEOUT_SECONDS_DEFAULT * SECOND_MS,
  };
  const [directory = '.'] = given.from(0);
  const solution = await findSolution(given, directory);
  const { lab } = solution;
  const plan = planOf(lab, limits.kills);
  const record = await buildAndRun(given, terminal, solution, plan, limits).finally(() => terminal.progress(null));
  terminal.progress('checking the history');
  const verdict = judgeRun(lab, record);
  terminal.progress(null);
  const files = saveHistory(directory, record, verdict, (why) => printWarning(given, terminal, why));
  const report = { lab, plan, record, verdict, files };
  await terminal.write(given.has('json') ? toJsonLine(runToJson(report)) : describeRun(report));
  return EXIT_OF[verdict.result];
}

function planOf({ name, realRun }: Lab, kills: number): RealRun {
  if (realRun === undefined)
    throw new UsageError(
      `the lab ${name} has no field 'realRun', which names the nodes and the load of a real run: its author can add one (see docs/lab/real-runs.md), and 'coterie lab test' works without it`,
    );
  if (kills > 0 && realRun.nextKill === undefined)
    throw new UsageError(`no node may crash in the lab ${name}: remove --kills`);
  return realRun;
}

async function buildAndRun(
  given: Arguments,
  terminal: Terminal,
  { lab, directory, build }: Solution,
  plan: RealRun,
  limits: Limits,
): Promise<RunRecord> {
  const [cwd, stepTimeoutMs] = [resolve(directory), parseStepTimeout(given)];
  terminal.progress('building the solution');
  using executable = build();
  // Handle Ctrl-C only from here on: the build above blocks the event loop, so a handler could not run during it.
  const interrupted = terminal.interrupted();
  using scratch = scratchDirectory('coterie-run-');
  using reserved = await reserveEndpoints(Object.keys(plan.nodes));
  const deployment = {
    lab,
    plan,
    program: { command: executable.command, cwd, stepTimeoutMs, showsLogs: given.has('logs') },
    directory: scratch,
    endpoints: reserved.endpoints,
    onLog: (node: string, text: string) => {
      terminal.progress(null);
      for (const line of text.trimEnd().split(/\r?\n/)) terminal.warn(printable(`${node}: ${line}`));
    },
  };
  terminal.progress('starting the nodes');
  return await driveRun(lab, plan, {
    ...limits,
    interrupted,
    createNodes: (listener) => new SolutionProcesses(deployment, listener),
    onEvent: (event) => {
      terminal.progress(null);
      if (!given.has('json')) void terminal.write(describeEvent(event));
      terminal.progress(event.event === 'replied' ? 'running; Ctrl-C stops' : 'waiting for replies; Ctrl-C stops');
    },
  });
}

/**
 * Saves the history and timeline of a failed or undecided run. Other runs leave the existing files, because a real run
 * cannot be reproduced.
 */
function saveHistory(
  directory: string,
  { operations }: RunRecord,
  { result, failures, history }: RunVerdict,
  warn: (why: string) => void,
): RunReport['files'] {
  const isKept = (result === 'failed' || result === 'undecided') && operations.length > 0;
  if (!isKept) return { history: null, timeline: null };
  // Omit the page after other kinds of failure, because it would show a check mark for the linearizable history.
  const hasPage = failures.length === 0 || history.verdict === 'violated';
  const page = hasPage ? historyPage({ title: 'lab run', ...history }) : null;
  return {
    history: saveFailureFile(directory, 'run.jsonl', operations.map(toJsonLine).join(''), warn),
    timeline: saveFailureFile(directory, 'run.html', page, warn),
  };
}
