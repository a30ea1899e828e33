import { type Address, address, type NodeId } from '../../../kernel/address.ts';
import { Process } from '../../../kernel/process.ts';
import type { KeyValueInput } from '../../../lab/histories/index.ts';
import { CLIENTS, type OperationResult } from '../../../lab/scenarios/protocol.ts';
import type { Ballot } from '../../../replication/ballot.ts';
import type { ReplicaOutput } from '../../../replication/messages.ts';
import type { Call, CallOutcome, Query, SessionClientMessage } from '../../../replication/sessions/session-messages.ts';
import type { SimulatedWorld } from '../../../runtimes/sim/world.ts';
import { StoreRequest, type StoreResponse } from '../../api/command_pb.ts';
import { GATEWAY, REPLICA } from '../../machine/process-names.ts';
import { isReadOnly } from '../../machine/validate.ts';
import { ALL_ACCOUNTS, balancesIn, checkTotalBalance, transfer } from './accounts.ts';
import { toOutput, toRequest } from './requests.ts';

/** An operation for a client to run after its previous operation has finished. */
export type ClientRequest = {
  readonly type: 'ask';
  readonly client: string;
  readonly node: NodeId;
  readonly what: ClientOperation;
  /** Whether to retry until the operation succeeds. */
  readonly insists?: boolean;
};

export type ClientOperation =
  | { readonly type: 'get' | 'delete'; readonly key: string }
  | { readonly type: 'put'; readonly key: string; readonly value: string }
  /**
   * A compare-and-set. The client expects the last value known to have been written to the key, so that the comparison
   * often succeeds.
   */
  | { readonly type: 'compareAndSet'; readonly key: string; readonly value: string }
  /** Reads the balances, then moves money in a transaction that is conditional on that read. */
  | { readonly type: 'transfer'; readonly from: number; readonly to: number; readonly amount: number }
  | { readonly type: 'audit' }
  /** An arbitrary request. Its response is checked after the run, against the whole history. */
  | { readonly type: 'request'; readonly request: StoreRequest };

/** The result of one client operation: an entry in the history. */
export interface Attempt extends OperationResult {
  readonly client: string;
  /** The single-key operation, or null for any other request. */
  readonly input: KeyValueInput | null;
  readonly invokeAt: number;
  /** Whether the outcome is indeterminate: the operation may have taken effect, or may still do so. */
  readonly isUnknown: boolean;
  readonly output: unknown;
  /** Revision in the response, or 0 if there was none. */
  readonly revision: number;
}

interface Pending extends Pick<Attempt, 'client' | 'input' | 'invokeAt'> {
  /**
   * The workload request that started this operation. Null for the transaction that follows a transfer's read of the
   * balances, because no client waits for that transaction.
   */
  readonly clientRequest: ClientRequest | null;
  readonly node: NodeId;
  /** Highest revision that any client had seen when the request was sent. The response must not have a lower one. */
  readonly revisionBefore: number;
}

export interface ClientsOptions {
  /** The nodes among which a client chooses when it retries elsewhere. */
  readonly nodes: readonly NodeId[];
  readonly accounts: number;
  readonly timeoutMs: number;
  /** Minimum length of a value. Shorter values are padded. */
  readonly valueBytes: number;
  /** Maximum number of operations queued for a busy client. Further operations are dropped. */
  readonly backlogMax: number;
  /**
   * If set, requests use Coterie's native client protocol instead of a member's gateway. One native client is simulated
   * for each listed member. It connects to that member first, and knows all the others.
   */
  readonly native?: readonly NodeId[];
  /** Whether a write that is retried at other routers has a stamp; see `sharding/txn/horizon.ts`. Default: false. */
  readonly usesStamps?: boolean;
}

/** Returns the node of the native client that connects to the given member first. */
export function nativeClientOf(member: NodeId): NodeId {
  return `to-${member}`;
}

export type ClientMessage = ClientRequest | SessionClientMessage | CallOutcome | ReplicaOutput;

/** Extra wait beyond the request timeout before a client gives up. A gateway that crashes never reports an outcome. */
const GRACE_MS = 1_000;

/** Delay before a rejected request is retried. Rejections are almost instant, so an immediate retry would spin. */
const RETRY_DELAY_MS = 50;

/**
 * One process that runs all simulated clients of a store. Each client sends one request at a time. Responses are
 * checked as they arrive, and are output as a history for the checkers.
 */
export class StoreClients extends Process<ClientMessage, 'giveUp' | ClientRequest, never, Attempt> {
  readonly options: ClientsOptions;
  backlog: Map<string, ClientRequest[]> = new Map();
  /** Clients with a request in flight. */
  busy: Set<string> = new Set();
  /** Requests in flight by id, oldest first, which is also the order in which they time out. */
  pending: Map<number, Pending> = new Map();
  /** Number of operations with an indeterminate outcome. */
  unknown = 0;
  /** Clients that have completed a liveness probe: a request with `insists` set, which is retried until it succeeds. */
  probesAnswered: Set<string> = new Set();
  /** Last value known to have been written to each key. */
  lastWritten: Map<string, string> = new Map();
  revision = 0;
  /** The first violation of each property. */
  violations: Map<'linearizable' | 'balances' | 'revisions', string> = new Map();
  nextId = 1;

  constructor(options: ClientsOptions) {
    super();
    this.options = options;
  }

  override onMessage(_from: Address, message: ClientMessage): void {
    switch (message.type) {
      case 'ask':
        return this.onClientRequest(message);
      case 'answered':
      case 'unavailable':
      case 'unknownOutcome':
        return this.onOutcome(message);
      case 'leading':
        return this.announceLeader(message.ballot);
      default:
        return;
    }
  }

  /**
   * Tells the simulated native clients who the new leader is. In production, the member that a client is connected to
   * sends this notification.
   */
  private announceLeader({ node, round }: Ballot): void {
    for (const member of this.options.native ?? []) {
      this.send(address(nativeClientOf(member), GATEWAY), {
        type: 'leaderFound',
        leader: address(node, REPLICA),
        round,
      });
    }
  }

  override onTimer(timer: 'giveUp' | ClientRequest): void {
    if (timer !== 'giveUp') return this.start(timer);
    for (const [id, { invokeAt }] of this.pending) {
      if (this.now() < invokeAt + this.giveUpAfterMs) break;
      this.onOutcome({ type: 'unknownOutcome', id });
    }
    this.armTimeout();
  }

  private get giveUpAfterMs(): number {
    return this.options.timeoutMs + GRACE_MS;
  }

  private armTimeout(): void {
    for (const { invokeAt } of this.pending.values()) {
      return this.setTimer('giveUp', Math.max(0, invokeAt + this.giveUpAfterMs - this.now()));
    }
  }

  private onClientRequest(clientRequest: ClientRequest): void {
    if (!this.busy.has(clientRequest.client)) return this.start(clientRequest);
    const backlog = this.backlog.get(clientRequest.client) ?? [];
    if (backlog.length >= this.options.backlogMax) return;
    backlog.push(clientRequest);
    this.backlog.set(clientRequest.client, backlog);
  }

  private start(clientRequest: ClientRequest): void {
    const { client, node, what } = clientRequest;
    this.busy.add(client);
    if (what.type === 'transfer' || what.type === 'audit')
      return this.call(node, clientRequest, client, null, ALL_ACCOUNTS);
    if (what.type === 'request') return this.call(node, clientRequest, client, null, what.request);
    const input = what.type === 'compareAndSet' ? { ...what, expected: this.lastWritten.get(what.key) ?? '0' } : what;
    this.call(node, clientRequest, client, input, toRequest(input, this.options.valueBytes));
  }

  protected call(
    node: NodeId,
    clientRequest: ClientRequest | null,
    client: string,
    input: KeyValueInput | null,
    request: StoreRequest,
  ): void {
    const id = this.nextId;
    this.nextId += 1;
    this.pending.set(id, { node, clientRequest, client, input, invokeAt: this.now(), revisionBefore: this.revision });
    if (this.pending.size === 1) this.armTimeout();
    this.transmit(id, node, request);
  }

  protected transmit(id: number, node: NodeId, request: StoreRequest): void {
    const { timeoutMs } = this.options;
    const message: Call | Query = isReadOnly(request)
      ? { type: 'query', id, query: request, consistency: 'linearizable', timeoutMs }
      : { type: 'call', id, body: StoreRequest.encode(request), timeoutMs };
    this.send(this.gatewayOf(node), message);
  }

  protected gatewayOf(node: NodeId): Address {
    return address(this.options.native === undefined ? node : nativeClientOf(node), GATEWAY);
  }

  protected onOutcome(outcome: CallOutcome): void {
    const pending = this.pending.get(outcome.id);
    if (pending === undefined) return;
    this.pending.delete(outcome.id);
    if (outcome.type === 'answered') this.onResponse(pending, outcome.reply as StoreResponse);
    else if (pending.clientRequest !== null) this.onFailure(pending, outcome.type === 'unknownOutcome');
    const { clientRequest, client } = pending;
    if (clientRequest === null) return;
    const isRefused = outcome.type === 'unavailable' && outcome.reason !== 'noLeader';
    if (clientRequest.insists && isRefused) return this.setTimer(clientRequest, RETRY_DELAY_MS);
    this.busy.delete(client);
    const next = this.backlog.get(client)?.shift();
    if (clientRequest.insists && outcome.type !== 'answered') this.start(clientRequest);
    else if (next !== undefined) this.start(next);
  }

  private onFailure({ client, input, invokeAt }: Pending, isUnknown: boolean): void {
    this.output({ client, input, invokeAt, isAnswered: false, isUnknown, output: undefined, revision: 0 });
    if (isUnknown) this.unknown += 1;
  }

  private onResponse(
    { clientRequest, node, client, input, invokeAt, revisionBefore }: Pending,
    response: StoreResponse,
  ): void {
    if (clientRequest?.insists) this.probesAnswered.add(client);
    if (clientRequest?.what.type === 'request')
      return this.output({ client, input, invokeAt, isAnswered: true, isUnknown: false, output: null, revision: 0 });
    if (response.type === 'refused')
      return this.recordViolation('linearizable', `a request was refused: ${response.message}`);
    const { revision } = response;
    if (revision < revisionBefore)
      this.recordViolation(
        'revisions',
        `stale response: revision ${revision}, though ${revisionBefore} was returned before the request began`,
      );
    this.revision = Math.max(this.revision, revision);
    if (clientRequest === null) return;
    const output = input === null ? null : toOutput(response, this.options.valueBytes);
    this.output({ client, input, invokeAt, isAnswered: true, isUnknown: false, output, revision });
    if (input === null) this.onBalances(node, clientRequest.what, response);
    else this.onWritten(input, response);
  }

  private onWritten(input: KeyValueInput, response: StoreResponse): void {
    const isWritten = response.type === 'put' || (response.type === 'txn' && response.succeeded);
    if (isWritten && 'value' in input) this.lastWritten.set(input.key, String(input.value));
  }

  /** Checks the total balance, and starts the write phase if the operation is a transfer. */
  private onBalances(node: NodeId, what: ClientOperation, response: StoreResponse): void {
    const balances = balancesIn(response);
    const violations = checkTotalBalance(balances, this.options.accounts);
    if (violations !== null) this.recordViolation('balances', violations);
    if (what.type === 'transfer') this.call(node, null, '', null, transfer(what, balances));
  }

  protected recordViolation(property: 'linearizable' | 'balances' | 'revisions', what: string): void {
    if (!this.violations.has(property)) this.violations.set(property, what);
  }
}

export function theClients(world: SimulatedWorld): StoreClients {
  const process = world.process(address(CLIENTS));
  if (process instanceof StoreClients) return process;
  throw new Error(
    `internal error: node '${CLIENTS}' must run the simulated store's clients, but that process is missing`,
  );
}
