/**
 * Entry point of the child process that runs one node for `coterie run`. It takes commands and sends reports over IPC.
 */
import { address, type NodeId, processOf } from '../../kernel/address.ts';
import { clone } from '../../kernel/data/clone.ts';
import { print } from '../../kernel/data/print.ts';
import { type AnyProcess, type Boot, type Message, processesOf } from '../../kernel/process.ts';
import { printable } from '../../kernel/text/printable.ts';
import type { StackFrame } from '../../kernel/thrown.ts';
import { changesOf } from '../../runtimes/check/describe.ts';
import type { Host } from '../../runtimes/host/host.ts';
import type { Endpoint } from '../../runtimes/host/net/endpoint.ts';
import type { Exec } from '../flags/exec.ts';
import { ExternalNodes } from '../modules/external-nodes.ts';
import { protocolNamed } from '../modules/protocol-named.ts';
import { userFrames } from '../output/thrown.ts';
import { openNodeHost, serveParent, toParent } from './node-host.ts';

export type NodeCommand =
  | {
      readonly type: 'run';
      readonly subject: string;
      readonly node: NodeId;
      readonly directory: string;
      readonly endpoints: ReadonlyMap<NodeId, Endpoint>;
      readonly exec: Exec | null;
    }
  | { readonly type: 'give'; readonly to: string; readonly message: Message };

export type NodeReport =
  /** The child process has finished importing its code and is ready for the `run` command. */
  | { readonly type: 'ready' }
  /** The state of each protocol process (state machine) on this node, by name, and a description of what changed. */
  | {
      readonly type: 'changed';
      readonly changes: readonly string[];
      readonly fields: ReadonlyMap<string, object>;
    }
  | { readonly type: 'output'; readonly output: unknown }
  | { readonly type: 'failed'; readonly why: string; readonly frames: readonly StackFrame[] };

const POLL_INTERVAL_MS = 50;

const report: (report: NodeReport) => void = toParent;

async function run({
  subject,
  node,
  directory,
  endpoints,
  exec,
}: Extract<NodeCommand, { type: 'run' }>): Promise<Host> {
  const external = new ExternalNodes(exec, (line) => console.error(printable(`${node}: ${line}`)), true);
  const { nodes } = external.connect(await protocolNamed(subject));
  const definition = nodes.get(node);
  const listen = endpoints.get(node);
  if (definition === undefined || listen === undefined)
    throw new Error(
      `cannot start node '${node}': the protocol ${subject} does not define it, or it has no listen address`,
    );
  let processes: ReadonlyMap<string, AnyProcess> = new Map();
  const host = await openNodeHost({
    ...{ node, directory, listen, peers: endpoints },
    cluster: [...endpoints.keys()].join(','),
    definition: Object.assign(
      (boot: Boot) => {
        processes = processesOf(definition, boot);
        return processes;
      },
      { spawn: definition.spawn },
    ),
    onOutput: (_process, output) => report({ type: 'output', output }),
    onFatal: fail,
  });
  let seen = new Map<string, AnyProcess>();
  setInterval(() => {
    const changes = [...processes].flatMap(([name, state]) => {
      const of = name === '' ? '' : `${name}: `;
      const before = seen.get(name);
      const changes = before === undefined ? [`is ${print(state)}`] : changesOf(before, state);
      return changes.map((change) => of + change);
    });
    if (changes.length === 0) return;
    seen = new Map([...processes].map(([name, state]) => [name, clone(state)]));
    report({ type: 'changed', changes, fields: seen });
  }, POLL_INTERVAL_MS);
  return host;
}

function fail(error: Error): void {
  report({ type: 'failed', why: error.message, frames: userFrames(error) });
  process.exitCode = 1;
  process.disconnect?.();
}

let running: Promise<Host> | null = null;
serveParent((command: NodeCommand) => {
  if (command.type === 'run') {
    running = run(command);
    running.catch(fail);
  } else void running?.then((host) => host.deliver(processOf(address(command.to)), command.message));
});
