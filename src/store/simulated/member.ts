/** Runs the real member and its services on a simulated machine. `server/start.ts` does the same on a real one. */

import { address, type NodeId } from '../../kernel/address.ts';
import { assert } from '../../kernel/assert.ts';
import type { NodeDefinition } from '../../kernel/process.ts';
import { FORMAT } from '../../runtimes/host/directory/format.ts';
import { Lifecycle } from '../server/lifecycle.ts';
import { RunningMember } from '../server/member/member.ts';
import { defineMemberNode } from '../server/member/node-definition.ts';
import type { MemberOptions } from '../server/member/options.ts';
import type { MemberNode } from '../server/node.ts';
import { createServices } from '../server/services/assemble.ts';
import { serveGrpc } from './grpc-transport.ts';
import type { Incarnation } from './incarnation.ts';
import { type HostedCode, type HostingMachine, hostingNode, IO } from './machine.ts';
import { serveNative } from './native-transport.ts';

/** The ports only appear in member lists and error messages. */
const CLIENT_PORT = 2379;
const PEER_PORT = 2380;

export function clientAddress(member: NodeId): string {
  return `${member}:${CLIENT_PORT}`;
}

export interface SimulatedMemberOptions {
  readonly name: NodeId;
  readonly members: readonly NodeId[];
  readonly createIncarnation: (incarnation: number) => Incarnation;
  /** Called when the member may have promise continuations to run before virtual time advances. */
  readonly wake: () => void;
}

export function simulatedMember({ name, members, createIncarnation, wake }: SimulatedMemberOptions): NodeDefinition {
  const cluster = new Map(members.map((member) => [member, { host: member, port: PEER_PORT }]));
  const options: MemberOptions = { name, directory: null, cluster, clientAddress: clientAddress(name) };
  return hostingNode(
    (machine) => startMember(options, machine, createIncarnation(machine.incarnation), wake),
    defineMemberNode(options, false),
  );
}

function startMember(
  options: MemberOptions,
  machine: HostingMachine,
  incarnation: Incarnation,
  wake: () => void,
): HostedCode {
  const lifecycle = new Lifecycle(options.name, (error) => {
    throw error;
  });
  const { environment, connections } = incarnation;
  const node = memberNode(machine, incarnation);
  const member = new RunningMember(options, { node, lifecycle, environment, disk: null });
  const { methods, native } = createServices(member);
  assert(native !== null, `member ${options.name} must serve the native protocol`);
  serveNative(connections, native);
  serveGrpc(connections, methods);
  incarnation.onExternalMessage = ({ to, from, message }) => member.onExternalMessage(to, from, message);
  return {
    onOutput: (process, output) => {
      if (process === IO) return incarnation.onOutput(process, output);
      wake();
      member.onOutput(process, output);
    },
    onCrash: () => incarnation.onCrash(),
  };
}

/**
 * Adapts a simulated machine to `MemberNode`. The methods for peer addresses, handshakes and versions are trivial,
 * because the simulated network routes by name and all members run the same version.
 */
function memberNode(machine: HostingMachine, incarnation: Incarnation): MemberNode {
  // Copy the node's process table, so that the code of a crashed member never sees the processes created by a later
  // boot.
  const processes = new Map(Array.from(machine.node.residents, ([name, { process }]) => [name, process]));
  const ignore = (): void => undefined;
  return {
    node: machine.id,
    processes: [...processes.keys()],
    queuedEvents: 0,
    runs: (name) => processes.has(name),
    inspect: (name) => {
      const process = processes.get(name);
      assert(process !== undefined, `member ${machine.id} must have a process "${name}"`);
      return process;
    },
    deliver: (process, message, from = address(machine.id, process)) => {
      if (!incarnation.isCrashed) machine.deliver(process, message, from);
    },
    setPeers: ignore,
    identify: ignore,
    formatOf: () => FORMAT,
    upgrade: ignore,
    pinsOf: () => {
      throw new Error('a simulated member cannot take backups');
    },
    reclaim: async () => undefined,
    record: ignore,
    close: async () => undefined,
  };
}
