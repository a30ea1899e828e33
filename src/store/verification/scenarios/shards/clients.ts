import { type Address, address, type NodeId, nodeOf, processOf } from '../../../../kernel/address.ts';
import { equal } from '../../../../kernel/data/equal.ts';
import { print } from '../../../../kernel/data/print.ts';
import { Part } from '../../../../kernel/process.ts';
import type { Call, CallOutcome, Query, Question } from '../../../../replication/sessions/session-messages.ts';
import { StoreRequest } from '../../../api/command_pb.ts';
import { rangesOf } from '../../../api/read-write-set.ts';
import { TRUSTED } from '../../../machine/auth/principal.ts';
import { toGatewayMessage } from '../../../machine/node.ts';
import type { StoreResult, Unfinished } from '../../../machine/outcome.ts';
import { GATEWAY } from '../../../machine/process-names.ts';
import { range } from '../../../machine/requests.ts';
import { isLeaseQuery, isReadOnly } from '../../../machine/validate.ts';
import { ROUTER } from '../../../sharding/map.ts';
import type { Job } from '../../../sharding/router/jobs.ts';
import type { Route } from '../../../sharding/router/router.ts';
import { type ClientMessage, type ClientRequest, nativeClientOf, StoreClients } from '../clients.ts';
import { keyOf } from '../requests.ts';
import type { Exchange, Revision } from './history.ts';
import type { Written } from './instrumented.ts';
import { isNativeJob, NATIVE_LISTENER, ROUTED_SESSION } from './native-listener.ts';

/**
 * Possible delays before a request is sent again to another node with the same request id, which tests deduplication.
 * The first attempt is often still running then. Null means that the request is sent once, without an id.
 */
const RETRY_DELAYS_MS = [null, null, 3, 30, 300, 600];

type RetryTimer = { readonly type: 'repeat'; readonly id: number; readonly afterMs: number };

/**
 * A request in flight through the routers: the nodes whose router received it, and how many of those replied
 * `unavailable`, meaning that they never started it.
 */
interface RoutedJob {
  readonly job: Job;
  readonly nodes: NodeId[];
  unavailable: number;
}

class Caller extends Part<Route | Call | Query | Question | CallOutcome, RetryTimer> {
  request(to: Address, message: Route | Call | Query | Question | CallOutcome): void {
    this.send(to, message);
  }

  scheduleRetry(repeat: RetryTimer): void {
    this.setTimer(repeat, repeat.afterMs);
  }
}

/**
 * Simulated clients that send every kind of request and record the full history. As a real member does, they send
 * requests to the core group, which holds all keys until the store is sharded. Once a node replies `moved`, they use
 * that node's shard router instead.
 */
export class ShardClients extends StoreClients {
  readonly exchanges: Map<number, Exchange> = new Map();
  /** Every request, including those that `exchanges` leaves out because they were not executed. */
  readonly sent: Pick<Exchange, 'request' | 'invokeAt'>[] = [];
  readonly written: Map<number, Revision> = new Map();
  /**
   * Revisions for which some replica has written all rows. Others may be incomplete, because a large command is applied
   * in several steps and the run can end between them.
   */
  readonly finished: Set<number> = new Set();
  readonly routed: Map<number, RoutedJob> = new Map();
  readonly moved: Set<NodeId> = new Set();
  /** Revisions seen in responses, in order of arrival. */
  readonly seen: number[] = [];
  /** The highest revision in any response. */
  knownRevision = 0;
  /** Number of duplicate responses, from two routers that handled the same request id. */
  answeredTwice = 0;
  partsWritten = 0;
  /** Highest revision for which a compaction has been requested. */
  compactionRequested = -1;
  readonly caller: Caller = new Caller();

  override onMessage(from: Address, message: ClientMessage | Written): void {
    if (message.type === 'written') this.onRows(message);
    else if (isCallOutcome(message) && isNativeJob(message.id))
      this.caller.request(address(nodeOf(from), NATIVE_LISTENER), message);
    else if (message.type === 'answered') this.onReply(from, message.id, message.reply as StoreResult | Unfinished);
    else if (message.type === 'unavailable') this.onUnavailable(message);
    else super.onMessage(from, message);
  }

  override onTimer(timer: 'giveUp' | ClientRequest | RetryTimer): void {
    if (timer === 'giveUp' || timer.type === 'ask') return super.onTimer(timer);
    const routed = this.routed.get(timer.id);
    const others = this.options.nodes.filter((node) => !routed?.nodes.includes(node));
    if (routed === undefined || others.length === 0) return;
    this.route(timer.id, this.choose(others), routed.job);
    this.caller.scheduleRetry({ ...timer, afterMs: 4 * timer.afterMs });
  }

  /**
   * Sends a generated request. The workload cannot know real revisions in advance, so it uses negative ones: -n stands
   * for the revision of the n-th most recent response.
   */
  protected override transmit(id: number, node: NodeId, drawn: StoreRequest): void {
    const request =
      'revision' in drawn && drawn.revision < 0 ? { ...drawn, revision: this.seen.at(drawn.revision) ?? 1 } : drawn;
    this.sent.push({ request, invokeAt: this.now() });
    this.exchanges.set(id, { request, invokeAt: this.now(), completeAt: Number.POSITIVE_INFINITY, response: null });
    if (request.type === 'compact') this.compactionRequested = Math.max(this.compactionRequested, request.revision);
    const message = toGatewayMessage(request);
    if (message.type === 'refused') throw new Error(`the workload generated an invalid request: ${message.message}`);
    if (this.moved.has(node)) this.sendToRouter(id, node, request);
    else this.caller.request(this.gatewayOf(node), { ...message, id, timeoutMs: this.options.timeoutMs });
    if (this.moved.has(node) && request.type === 'txn' && isReadOnly(request)) this.getEachKey(node, request);
  }

  /**
   * Also reads the keys of a read-only transaction with concurrent gets, which the router batches. The first get to arrive
   * usually has a read revision to itself, so each is sent twice.
   */
  private getEachKey(node: NodeId, request: StoreRequest): void {
    const ranges = rangesOf(request);
    for (const { key } of [...ranges, ...ranges]) this.call(node, null, 'gets', null, range(key));
  }

  private sendToRouter(id: number, node: NodeId, request: StoreRequest): void {
    this.moved.add(node);
    // A compaction is not deduplicated, so it is never sent through a session, which would retry it.
    if (this.options.native !== undefined && request.type !== 'compact') return this.sendNatively(id, node, request);
    const job = { type: 'request', request, principal: TRUSTED } as const;
    const isDeduplicated = !isReadOnly(request) && !isLeaseQuery(request) && request.type !== 'compact';
    const afterMs = isDeduplicated ? this.choose(RETRY_DELAYS_MS) : null;
    if (afterMs === null) return this.route(id, node, job);
    const [oldest = id] = this.pending.keys();
    const stamp = this.options.usesStamps && { stamp: this.knownRevision };
    const requestId = { client: this.self, sequence: id, acknowledged: oldest - 1, ...stamp };
    this.route(id, node, { ...job, requestId });
    this.caller.scheduleRetry({ type: 'repeat', id, afterMs });
  }

  private sendNatively(id: number, node: NodeId, request: StoreRequest): void {
    const { timeoutMs } = this.options;
    this.caller.request(
      address(nativeClientOf(node), ROUTED_SESSION),
      isReadOnly(request) || isLeaseQuery(request)
        ? { type: 'query', id, query: request, consistency: 'linearizable', timeoutMs }
        : { type: 'call', id, body: StoreRequest.encode(request), timeoutMs },
    );
  }

  /** Maps the machine of a native client to the member that it prefers, and a member to itself. */
  private memberOf(node: NodeId): NodeId {
    return this.options.native?.find((member) => nativeClientOf(member) === node) ?? node;
  }

  private route(id: number, node: NodeId, job: Job): void {
    const routed = this.routed.get(id) ?? { job, nodes: [], unavailable: 0 };
    this.routed.set(id, routed);
    routed.nodes.push(node);
    this.caller.request(address(node, ROUTER), { type: 'route', id, job, timeoutMs: this.options.timeoutMs });
  }

  /** Records a response in the history, even if its client has already timed out. */
  private onReply(from: Address, id: number, reply: StoreResult | Unfinished): void {
    const node = this.memberOf(nodeOf(from));
    const exchange = this.exchanges.get(id);
    if (exchange === undefined) return;
    const { request, response } = exchange;
    if (reply.type === 'unfinished') return this.route(id, node, { type: 'tell', request, outcome: reply.outcome });
    if (response !== null) return this.onSecondReply(response, reply);
    const code = reply.type === 'refused' ? reply.code : null;
    if (code === 'moved' && processOf(from) !== GATEWAY) return this.onFenced(id);
    if (code === 'moved') return this.pending.has(id) ? this.sendToRouter(id, node, request) : undefined;
    this.exchanges.set(id, { ...exchange, completeAt: this.now(), response: reply });
    if (reply.type !== 'refused' && reply.revision > 0) {
      this.seen.push(reply.revision);
      this.knownRevision = Math.max(this.knownRevision, reply.revision);
    }
    this.onOutcome(code === 'noSpace' ? { type: 'unavailable', id, reason: code } : { type: 'answered', id, reply });
  }

  /**
   * Handles a router's reply `moved`: another router has given the request up and fenced its id, so no copy of it may
   * ever be executed. The request is removed from the history, and the history checker reports any rows that it writes.
   */
  private onFenced(id: number): void {
    this.exchanges.delete(id);
    if (this.pending.has(id)) this.onOutcome({ type: 'unavailable', id, reason: 'noLeader' });
  }

  private onSecondReply(first: StoreResult, second: StoreResult): void {
    this.answeredTwice += 1;
    if (first.type === 'answerGone' || second.type === 'answerGone' || equal(first, second)) return;
    this.recordViolation(
      'linearizable',
      `one request id got two different responses: ${print(first)} and ${print(second)}`,
    );
  }

  /**
   * Handles an `unavailable` reply. If no router started the request, it must have had no effect, so it is removed from
   * the history. If it wrote rows anyway, the history checker finds no request for them and reports a violation.
   */
  private onUnavailable(outcome: CallOutcome): void {
    const { id } = outcome;
    const routed = this.routed.get(id);
    if (routed !== undefined) routed.unavailable += 1;
    const mayBeExecuted =
      routed !== undefined && (routed.job.type === 'tell' || routed.unavailable < routed.nodes.length);
    if (mayBeExecuted || !this.pending.has(id)) return;
    this.exchanges.delete(id);
    this.onOutcome(outcome);
  }

  protected override onOutcome(outcome: CallOutcome): void {
    this.routed.delete(outcome.id);
    super.onOutcome(outcome);
  }

  private onRows({ rows, watermark, isPart }: Written): void {
    if (isPart && this.moved.size > 0) this.partsWritten += 1;
    for (const row of rows) {
      const revision: Revision = this.written.get(row.modRevision) ?? { atMs: this.now(), rows: new Map() };
      const known = revision.rows.get(keyOf(row)) ?? row;
      if (!equal(known, row))
        this.recordViolation(
          'revisions',
          `one revision wrote two different rows for a key: ${print(known)} and ${print(row)}`,
        );
      if (row.modRevision <= watermark)
        this.recordViolation(
          'revisions',
          `${keyOf(row)} was written at revision ${row.modRevision}, not above its group's watermark ${watermark}`,
        );
      if (!isPart) this.finished.add(row.modRevision);
      this.written.set(row.modRevision, revision);
      revision.rows.set(keyOf(row), row);
    }
  }
}

function isCallOutcome(message: ClientMessage): message is CallOutcome {
  return message.type === 'answered' || message.type === 'unavailable' || message.type === 'unknownOutcome';
}
