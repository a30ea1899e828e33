/** Entry point of the child process that runs one node of a solution for `lab run`, with one instance of its program. */
import { address, type NodeId } from '../../kernel/address.ts';
import { assert } from '../../kernel/assert.ts';
import { errorMessage } from '../../kernel/realms.ts';
import { APP, type Body, type NodeConfig } from '../../lab/course/lab.ts';
import { startUncheckedProgram } from '../../lab/external/child/start-program.ts';
import { writeJson } from '../../lab/external/exact-json.ts';
import { ExternalProcess, externalNode } from '../../lab/external/external-process.ts';
import { ProgramError, type ProgramErrorCode } from '../../lab/external/program.ts';
import { grouped } from '../../runtimes/check/counted.ts';
import type { Host } from '../../runtimes/host/host.ts';
import type { Endpoint } from '../../runtimes/host/net/endpoint.ts';
import { openNodeHost, serveParent, toParent } from '../processes/node-host.ts';

/** How to start a solution's program. */
export interface SolutionProgram {
  readonly command: string | readonly string[];
  readonly cwd: string;
  readonly stepTimeoutMs: number | undefined;
  readonly showsLogs: boolean;
}

interface RunCommand {
  readonly type: 'run';
  readonly node: NodeId;
  readonly config: NodeConfig;
  readonly program: SolutionProgram;
  readonly cluster: string;
  readonly directory: string;
  readonly listen: Endpoint;
  readonly peers: ReadonlyMap<NodeId, Endpoint>;
}

export type SolutionCommand = RunCommand | { readonly type: 'request'; readonly body: Body };

export type SolutionReport =
  | { readonly type: 'ready' | 'started' }
  | { readonly type: 'departure'; readonly to: string; readonly body: Body }
  | { readonly type: 'sample'; readonly sentMessages: number; readonly stateBytes: number }
  | { readonly type: 'log'; readonly text: string }
  /** A failure of the node. `code` is null if the cause is not the student's program, but for example a full disk. */
  | { readonly type: 'failed'; readonly code: ProgramErrorCode | null; readonly message: string };

const SAMPLE_INTERVAL_MS = 100;
/** Limit on queued events. Without it, a flood of messages would exhaust this process's memory. */
const QUEUED_EVENTS_MAX = 100_000;

const report: (report: SolutionReport) => void = toParent;

async function run({ node, config, program, cluster, directory, listen, peers }: RunCommand): Promise<Host> {
  const { command, cwd, stepTimeoutMs, showsLogs } = program;
  const onStderr = showsLogs ? (text: string) => report({ type: 'log', text }) : undefined;
  let hasWarned = false;
  const onWarning = (warning: string): void => {
    if (!hasWarned) report({ type: 'log', text: `warning: ${warning}` });
    hasWarned = true;
  };
  const host = await openNodeHost({
    ...{ node, cluster, directory, listen, peers },
    definition: externalNode(startUncheckedProgram(command, { cwd, stepTimeoutMs, onStderr }), config, { onWarning }),
    onDeparture: (to, message) => report({ type: 'departure', to, body: message as Body }),
    onOutput: () => {},
    onFatal: fail,
  });
  report({ type: 'started' });
  sampleRegularly(host);
  return host;
}

function sampleRegularly(host: Host): void {
  const solution = host.inspect('');
  assert(solution instanceof ExternalProcess, `${host.node} does not run the solution`);
  let reportedMessages = 0;
  const sample = (): void => {
    const { sentMessages } = host.metrics;
    const stateBytes = Buffer.byteLength(writeJson(solution.state, 'state'));
    report({ type: 'sample', sentMessages: sentMessages - reportedMessages, stateBytes });
    reportedMessages = sentMessages;
    if (host.queuedEvents <= QUEUED_EVENTS_MAX) return;
    const problem = `more than ${grouped(QUEUED_EVENTS_MAX)} events wait at node ${host.node}`;
    fail(new ProgramError('flood', `${problem}: look for messages that trigger each other without end`));
  };
  sample();
  setInterval(sample, SAMPLE_INTERVAL_MS);
}

/** Reports a failure to the parent, which then kills this process. */
function fail(error: unknown): void {
  const cause = error instanceof Error && error.cause instanceof ProgramError ? error.cause : error;
  report({ type: 'failed', code: cause instanceof ProgramError ? cause.code : null, message: errorMessage(cause) });
}

let running: Promise<Host> | null = null;
serveParent((command: SolutionCommand) => {
  if (command.type === 'run') {
    running = run(command);
    running.catch(fail);
  } else running?.then((host) => host.deliver('', command.body, address(APP))).catch(fail);
});
