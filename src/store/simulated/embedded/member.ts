import { type Address, address, type NodeId, nodeOf, processOf } from '../../../kernel/address.ts';
import type { Message } from '../../../kernel/process.ts';
import { isError } from '../../../kernel/realms.ts';
import { formatEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import type { Program } from '../../../runtimes/programs/program.ts';
import { OWN_PROCESS } from '../../api/calls/pending-calls.ts';
import type { QueueAddress, QueueStream, ToWorker, WorkerHello } from '../../api/calls/queue-messages.ts';
import type { PurgeOutcome, PurgeTarget } from '../../api/purge.ts';
import { REQUEST_BYTES_DEFAULT } from '../../api/request-size.ts';
import type { WatchCreate, WatchResponse } from '../../api/watch_pb.ts';
import type { Backend, StoreStatus } from '../../client/backends/backend.ts';
import type { OnWatchOpen } from '../../client/backends/endpoint.ts';
import type { Clock } from '../../client/kv/clock.ts';
import { DirectoryError } from '../../client/kv/errors.ts';
import { isIdempotent, isReadOnly } from '../../machine/validate.ts';
import { ClosedTime } from '../../server/closed-time/closed-time.ts';
import { watchResponses } from '../../server/keyspace/watch-parts.ts';
import { Lifecycle } from '../../server/lifecycle.ts';
import { RunningMember } from '../../server/member/member.ts';
import { defineMemberNode } from '../../server/member/node-definition.ts';
import type { MemberOptions } from '../../server/member/options.ts';
import { queueHostOf } from '../../server/queues/queue-host.ts';
import { AIMED_DELAY_MS } from '../faults/plan.ts';
import type { Incarnation } from '../incarnation.ts';
import { type HostingMachine, IO } from '../machine.ts';
import { memberNode, serveClients } from '../member.ts';
import type { RunContext } from '../program-machine.ts';
import {
  contentOfFailure,
  contentOfRequest,
  contentOfResponse,
  contentOfWatch,
  contentOfWatchEvents,
  OK,
} from '../report/store-content.ts';
import type { Content } from '../report/transfer.ts';
import type { EmbeddedMessage } from '../run-record.ts';
import type { SimulatedDirectory } from './directory.ts';
import { type Instance, openInstanceStream } from './queue-stream.ts';

/** A message from one embedded member to another's peer port. `closed` signals that their connection has closed. */
export type PeerMessage =
  { readonly type: 'message'; readonly to: Address; readonly message: Message } | { readonly type: 'closed' };

/** The program that opens a store, and its machine. */
export interface Opener {
  readonly program: Program;
  readonly incarnation: Incarnation;
  readonly machine: HostingMachine;
  readonly context: Pick<RunContext, 'wake' | 'record' | 'plan'>;
}

/** The real member inside a simulated program, from `open()` until it is closed or the program ends. */
export class EmbeddedMember implements Backend {
  readonly isEmbedded = true;
  readonly clock: Clock;
  readonly requestBytesMax: number;
  readonly member: RunningMember;
  /** The member's cluster port. Undefined without a cluster, and once the member has stopped. */
  port: number | undefined;
  readonly #options: MemberOptions;
  readonly #directory: SimulatedDirectory;
  readonly #opener: Opener;
  readonly #timeoutMs: number;
  /** False while the processes boot, and once they have stopped. */
  #isRunning = false;

  constructor(options: MemberOptions, directory: SimulatedDirectory, opener: Opener, timeoutMs: number) {
    const { program, incarnation } = opener;
    this.clock = incarnation.clock;
    this.port = options.cluster?.get(options.name)?.port;
    this.requestBytesMax = options.requestLimits?.requestBytesMax ?? REQUEST_BYTES_DEFAULT;
    this.#options = options;
    this.#directory = directory;
    this.#opener = opener;
    this.#timeoutMs = timeoutMs;
    const keepsTime = options.cluster === null && options.directory !== null;
    const closedTime = keepsTime ? new ClosedTime(directory.clockRecords(incarnation), 'open') : undefined;
    const resumptionOf = (process: string) => closedTime?.resumptionOf(process);
    const defined: MemberOptions = options.cluster === null ? { ...options, kind: { type: 'embedded' } } : options;
    directory.open(defineMemberNode(defined, false, { resumptionOf }), {
      onOutput: (process, output) => this.#notify(() => this.member.onOutput(process, output)),
      onLogWritten: () => {
        if (this.#isRunning) this.member.onLogWritten();
      },
      onSend: (from, to, message) => {
        if (nodeOf(to) === options.name) this.receive(from, { type: 'message', to, message });
        else this.#send(from, nodeOf(to), { type: 'message', to, message });
      },
    });
    const lifecycle = new Lifecycle(options.name, (error) => program.loop.fail(error));
    this.member = new RunningMember(options, {
      node: memberNode(directory),
      lifecycle,
      environment: incarnation.environment,
      disk: null,
      closedTime,
    });
    if (this.port !== undefined) serveClients(this.member, incarnation, this.port);
    this.#isRunning = true;
    program.onEnd(() => this.#stop());
  }

  get takesTtls(): true | undefined {
    return this.member.takesTtls || undefined;
  }

  receive(from: Address, received: PeerMessage): void {
    if (received.type === 'closed') return this.#notify(() => this.member.onDisconnected(nodeOf(from)));
    const process = processOf(received.to);
    if (this.#directory.node.residents.has(process)) this.#directory.deliver(process, received.message, from);
    else this.#notify(() => this.member.onExternalMessage(process, from, received.message));
  }

  readonly call: Backend['call'] = async (request, signal) => {
    const { context, machine } = this.#opener;
    const respond = this.#recordRequest(contentOfRequest(request));
    if (!isReadOnly(request)) context.plan.onSend(machine.id, 'write');
    try {
      const response = await this.member.call(request, { client: OWN_PROCESS, signal, timeoutMs: this.#timeoutMs });
      respond(contentOfResponse(response));
      // Delay the response, so that a fault aimed at this commit is injected before the program can act on the result.
      if (!isIdempotent(request) && context.plan.onSend(machine.id, 'commit'))
        await this.clock.wait(2 * AIMED_DELAY_MS);
      return response;
    } catch (error) {
      respond(contentOfFailure(isError(error) ? error.message : String(error)));
      throw error;
    }
  };

  async *watch(request: WatchCreate, signal: AbortSignal, onOpen?: OnWatchOpen): AsyncGenerator<WatchResponse> {
    this.#recordRequest(contentOfWatch(request))(OK);
    for await (const response of watchResponses(this.member.watches, request, signal, onOpen)) {
      const { events } = response;
      if (events.length > 0) this.#record({ role: 'message', content: contentOfWatchEvents(events) });
      yield response;
    }
  }

  /** Without a cluster, the dispatcher runs in the worker's thread, as the member does. */
  openQueue(queue: QueueAddress, hello: WorkerHello, onMessage: (message: ToWorker) => void): QueueStream | null {
    if (this.#options.cluster === null) return null;
    const { context, machine } = this.#opener;
    const instance: Instance = {
      host: queueHostOf(this.member, this.clock),
      clock: this.clock,
      recordRequest: (content) => this.#recordRequest(content),
      recordMessage: (content) => this.#record({ role: 'message', content }),
      onSend: (type) => context.plan.onSend(machine.id, type),
    };
    return openInstanceStream(instance, queue, hello, onMessage);
  }

  async status(): Promise<StoreStatus> {
    await Promise.all([this.member.refresh(), this.member.estimateHistory()]);
    return { ...this.member.status() };
  }

  purge(target: PurgeTarget): Promise<PurgeOutcome> {
    return this.member.purge(target);
  }

  backupParts(): never {
    throw new DirectoryError('directoryUnusable', 'a simulated member cannot take backups: turn them off in this test');
  }

  async backup(): Promise<never> {
    throw new DirectoryError(
      'directoryUnusable',
      'a simulated machine has no files to hold a backup: turn backups off in this test',
    );
  }

  async close(): Promise<void> {
    await this.member.close().finally(this.clock.keepProcess());
    this.#stop();
  }

  /** Records a request in the trace, and returns the function that records its response. */
  #recordRequest(content: Content): (response: Content) => void {
    const request = { role: 'request', content } as const;
    this.#record(request);
    return (response) => this.#record({ role: 'response', content: response, request });
  }

  #record(message: EmbeddedMessage): void {
    const { program, machine, context } = this.#opener;
    if (program.isAlive) context.record({ type: 'embedded', machine: machine.id, message });
  }

  #notify(callback: () => void): void {
    if (!this.#isRunning) return;
    this.#opener.context.wake();
    this.#opener.program.call(callback);
  }

  #stop(): void {
    if (!this.#isRunning) return;
    this.#isRunning = false;
    this.#directory.close();
    if (this.port !== undefined) this.#opener.incarnation.connections.closePort(this.port);
    this.port = undefined;
    const { name, cluster } = this.#options;
    for (const peer of cluster?.keys() ?? []) if (peer !== name) this.#send(address(name), peer, { type: 'closed' });
  }

  #send(from: Address, peer: NodeId, message: PeerMessage): void {
    const { incarnation, machine } = this.#opener;
    const endpoint = this.#options.cluster?.get(peer);
    const target = endpoint && incarnation.locate(formatEndpoint(endpoint));
    const io = machine.node.residents.get(IO);
    if (!target || io === undefined) return;
    const external = { type: 'external', to: String(target.port), from, message };
    machine.send(io, address(target.machine, IO), external);
  }
}
