import { isDeepStrictEqual } from 'node:util';
import { renewed } from '../../../kernel/data/renewed.ts';
import { Histogram } from '../../../runtimes/host/histogram.ts';
import type { StoreRefusal, StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import { kvService } from '../../api/kv_pb.ts';
import { leaseService } from '../../api/lease_pb.ts';
import type { AlarmRequest } from '../../api/maintenance_pb.ts';
import { nativeService } from '../../api/native_pb.ts';
import { status } from '../../api/status-codes.ts';
import { UNAUTHENTICATED } from '../../machine/auth/principal.ts';
import type { StoreResult, Unfinished } from '../../machine/outcome.ts';
import { isReadOnly } from '../../machine/validate.ts';
import type { Environment } from '../environment.ts';
import { type CallMeter, CallRecord, Failure, type Interceptor, type Origin } from '../transport/call.ts';
import { isAudited, redact } from './audit.ts';
import { errorFailure, refusalFailure } from './failure.ts';
import { RequestLog, type RequestLogOptions } from './request-log.ts';

/** Prometheus's default histogram buckets, which etcd also uses for call durations. */
const BUCKET_SECONDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];
/**
 * A native call with no response after this long is counted as failed, even if the client's retry succeeded on another
 * member.
 */
const NATIVE_TIMEOUT_MS = 10_000;

/** Native and request-reply calls are counted under the equivalent gRPC method of etcd. */
const METHODS: Partial<Record<StoreRequest['type'], { readonly path: string }>> = {
  ...kvService,
  ...leaseService,
  delete: kvService.deleteRange,
  leases: leaseService.leaseLeases,
};

const SLOW_REQUEST_MS = 300;
const LARGE_REQUEST_BYTES = 2 ** 20;
/**
 * Methods that last as long as their client wants, or wait for another client. They are never logged as slow or large.
 */
const LONG_LIVED = /\/(Watch|LeaseKeepAlive|Observe|Lock|Campaign)$/;

/** The series of `etcd_server_request_duration_seconds` for one type of request, by the label `success`. */
type TypeDurations = Readonly<Record<'true' | 'false', Histogram>>;

/** Returns the label `type` of `etcd_server_request_duration_seconds`, or null for a method that etcd leaves out. */
function requestType(path: string): string | null {
  const method = path.slice(path.lastIndexOf('/') + 1);
  if (method === 'Compact') return 'Compaction';
  if (/^(User|Role)/.test(method)) return `Auth${method}`;
  return /^(Range|Put|DeleteRange|Txn|LeaseGrant|LeaseRevoke|Alarm|Auth\w+)$/.test(method) ? method : null;
}

/** Counts and logs the calls of one method, on every transport. */
export class MethodCounts implements CallMeter {
  started = 0;
  /** Number of completed calls, indexed by gRPC status code. */
  readonly handled: number[] = Object.values(status).map(() => 0);
  readonly durations: Histogram = new Histogram(BUCKET_SECONDS);
  receivedBytes = 0;
  sentBytes = 0;
  readonly #all: CallCounts;
  readonly #path: string;
  readonly #type: string | null;
  readonly #isAudited: boolean;
  readonly #isLongLived: boolean;
  readonly #slowMs: number;

  constructor(all: CallCounts, path: string, { audit = 'off', slowRequestMs = SLOW_REQUEST_MS }: RequestLogOptions) {
    this.#all = all;
    this.#path = path;
    this.#type = requestType(path);
    this.#isAudited = isAudited(path, audit);
    this.#isLongLived = LONG_LIVED.test(path);
    this.#slowMs = slowRequestMs;
  }

  begin(call: CallRecord): void {
    this.started += 1;
    call.meter = this;
    call.startMs = this.#all.environment.realNow();
  }

  /** Counts and logs a call whose sender was not authenticated. */
  reject(address: string, refusal: StoreRefusal, request?: object): void {
    const call = new CallRecord({ address, principal: UNAUTHENTICATED });
    this.begin(call);
    if (request !== undefined) this.onRequest(call, request);
    endWithResult(call, refusal);
  }

  onRequest(call: CallRecord, request: unknown): void {
    if (this.#type === 'Txn') call.isRead = isReadOnly(request as StoreRequest);
    else if (this.#type === 'Alarm') call.isRead = (request as AlarmRequest).action === 'get';
    if (this.#isAudited && !call.isRead) call.audited = { request: redact(request) };
  }

  onResponse(call: CallRecord, response: unknown): void {
    if (call.audited !== null) call.audited.response = redact(response);
  }

  end(call: CallRecord, failure: Failure | null): void {
    const { environment, log } = this.#all;
    const code = failure?.code ?? status.OK;
    const ms = environment.realNow() - call.startMs;
    this.handled[code] = (this.handled[code] ?? 0) + 1;
    this.durations.observe(ms);
    if (this.#type !== null) {
      const durations = this.#all.forType(call.isRead && this.#type === 'Txn' ? 'ReadonlyTxn' : this.#type);
      // As in etcd, a write that the state machine refuses counts as a success.
      const isSuccess =
        failure === null || (failure.outcome?.type === 'refused' && !call.isRead && this.#type !== 'Range');
      (isSuccess ? durations.true : durations.false).observe(ms);
    }
    if (this.#isAudited && !call.isRead) log?.audit(this.#path, call, failure, ms);
    if (this.#isLongLived) return;
    if (call.receivedBytes + call.sentBytes >= LARGE_REQUEST_BYTES)
      log?.warn('largeRequest', this.#path, call, failure, ms);
    else if (ms > this.#slowMs) log?.warn('slowRequest', this.#path, call, failure, ms);
  }
}

/** The call metrics of a member, over all protocols. */
export class CallCounts {
  readonly byPath: Map<string, MethodCounts> = new Map();
  readonly byType: Map<string, TypeDurations> = new Map();
  /** Number of writes that no leader accepted or answered in time. */
  failedWrites = 0;
  /** Number of native clients' writes that have no response yet. */
  pendingNativeWrites = 0;
  readonly environment: Environment;
  readonly log: RequestLog | undefined;
  readonly #options: RequestLogOptions;

  constructor(environment: Environment, options: RequestLogOptions = {}) {
    this.environment = environment;
    this.log = options.onLog && new RequestLog(options.onLog);
    this.#options = options;
  }

  get auditsWrites(): boolean {
    return this.#options.audit === 'writes';
  }

  /**
   * Returns a method's metrics, creating them on first use. Pass only registered paths, or clients could grow the map
   * without limit. `NumericTxn` counts as `Txn`, as it does on the native protocol.
   */
  forPath(path: string): MethodCounts {
    if (path === nativeService.numericTxn.path) return this.forPath(kvService.txn.path);
    let counts = this.byPath.get(path);
    if (counts === undefined) {
      counts = new MethodCounts(this, path, this.#options);
      this.byPath.set(path, counts);
    }
    return counts;
  }

  forType(type: string): TypeDurations {
    let durations = this.byType.get(type);
    if (durations === undefined) {
      durations = { true: Histogram.doubling(0.001, 14), false: Histogram.doubling(0.001, 14) };
      this.byType.set(type, durations);
    }
    return durations;
  }

  forRequest({ type }: Pick<StoreRequest, 'type'>): MethodCounts {
    return this.forPath(METHODS[type]?.path ?? `/coterie.Store/${type}`);
  }

  /** Counts a request now, and its status and duration when `pending` settles. Its size is that of its keys and values. */
  track(request: StoreRequest, pending: Promise<StoreResponse>, origin: Origin): void {
    const counts = this.forRequest(request);
    const call = new CallRecord(origin);
    call.principal = origin.principal;
    call.receivedBytes = dataBytes(request);
    counts.begin(call);
    counts.onRequest(call, request);
    pending.then(
      (response) => {
        call.sentBytes = dataBytes(response);
        endWithResult(call, response);
      },
      (error) => counts.end(call, errorFailure(error, true)),
    );
  }

  total(field: 'started' | 'receivedBytes' | 'sentBytes'): number {
    return this.byPath.values().reduce((sum, counts) => sum + counts[field], 0);
  }
}

/** Counts and logs the calls of every method. It goes first, so that it sees calls that fail authentication too. */
export function metricsInterceptor(calls: CallCounts): Interceptor {
  return (path, next) => (call) => {
    calls.forPath(path).begin(call);
    next(call);
  };
}

function endWithResult(call: CallRecord, result: StoreResult | Unfinished): void {
  if (result.type !== 'refused') call.meter?.onResponse(call, result);
  call.meter?.end(call, result.type === 'refused' ? refusalFailure(result) : null);
}

function dataBytes(message: StoreRequest | StoreResponse): number {
  if ('kvs' in message) return message.kvs.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  if ('key' in message) return message.key.length + ('value' in message ? message.value.length : 0);
  if (message.type !== 'txn') return 0;
  const parts = 'responses' in message ? message.responses : [...message.success, ...message.failure];
  return parts.reduce((sum, part) => sum + dataBytes(part), 0);
}

class NativeCallRecord extends CallRecord {
  session = 0;
  isRetried = false;
}

/**
 * Measures the pending writes or reads of one native connection, keyed by sequence number or read id. A retry of a
 * pending call is not counted again.
 */
export class PendingNativeCalls {
  readonly #all: CallCounts;
  readonly #kind: 'writes' | 'reads';
  readonly #origin: Origin;
  #pending = new Map<number, NativeCallRecord>();

  constructor(all: CallCounts, kind: 'writes' | 'reads', origin: Origin) {
    this.#all = all;
    this.#kind = kind;
    this.#origin = origin;
  }

  begin(session: number, number: number, request: StoreRequest, bytes: number, principal: string): void {
    const counts = this.#all.forRequest(request);
    const call = new NativeCallRecord(this.#origin);
    call.session = session;
    call.principal = principal;
    call.receivedBytes = bytes;
    counts.receivedBytes += bytes;
    counts.onRequest(call, request);
    const earlier = this.#pending.get(number);
    if (earlier !== undefined) {
      earlier.isRetried = true;
      if (earlier.session === session && isDeepStrictEqual(earlier.audited, call.audited)) return;
      // End the earlier call, so that a reused sequence number cannot hide a write from the audit log.
      this.fail(earlier.session, number, status.CANCELLED);
    }
    if (this.#kind === 'writes') this.#all.pendingNativeWrites += 1;
    this.#pending = renewed(this.#pending, counts.started).set(number, call);
    counts.begin(call);
  }

  end(session: number, number: number, result: StoreResult | Unfinished, bytes: number): void {
    const call = this.#take(session, number);
    if (call === null) return;
    call.countSent(bytes);
    endWithResult(call, result);
  }

  /** @param isDefinite  whether one transmission of the call is known to have had no effect */
  fail(session: number, number: number, code: status, isDefinite = false): void {
    const call = this.#take(session, number);
    if (call === null) return;
    if (this.#kind === 'writes') this.#all.failedWrites += 1;
    const type = isDefinite && !call.isRetried ? 'notExecuted' : 'unknown';
    call.meter?.end(call, new Failure(code, '', { type, why: '' }));
  }

  expire(): void {
    for (const [number, { session, startMs }] of this.#pending) {
      if (this.#all.environment.realNow() - startMs < NATIVE_TIMEOUT_MS) return;
      this.fail(session, number, status.DEADLINE_EXCEEDED);
    }
  }

  cancel(): void {
    for (const [number, { session }] of this.#pending) this.fail(session, number, status.CANCELLED);
  }

  #take(session: number, number: number): NativeCallRecord | null {
    const call = this.#pending.get(number);
    if (call?.session !== session) return null;
    this.#pending.delete(number);
    if (this.#kind === 'writes') this.#all.pendingNativeWrites -= 1;
    return call;
  }
}
