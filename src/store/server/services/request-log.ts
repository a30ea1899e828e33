import { droppedLogLines, type Log, type LogFields } from '../../../runtimes/host/log.ts';
import { status } from '../../api/status-codes.ts';
import { parsePrincipal, UNAUTHENTICATED } from '../../machine/auth/principal.ts';
import type { CallRecord, Failure } from '../transport/call.ts';
import { type AuditLevel, escapeText } from './audit.ts';

export interface RequestLogOptions {
  readonly onLog?: Log | undefined;
  /** Default: `'off'`. */
  readonly audit?: AuditLevel | undefined;
  /** A request that takes longer is logged. Default: 300, as in etcd. */
  readonly slowRequestMs?: number | undefined;
}

type Warning = 'slowRequest' | 'largeRequest';

/** Rate limit of each warning: a burst, and then one line per interval. */
const BURST_LINES = 10;
const LINE_INTERVAL_MS = 5_000;

const STATUS_NAMES = Object.keys(status);
/** The statuses with which a request is refused before it has had an effect. */
const REFUSALS = ['INVALID_ARGUMENT', 'NOT_FOUND', 'FAILED_PRECONDITION', 'RESOURCE_EXHAUSTED', 'UNIMPLEMENTED'];

/**
 * Logs individual requests: slow, large and audited ones. Error texts are left out, because they can quote a request.
 */
export class RequestLog {
  readonly #onLog: Log;
  /** A token bucket for each warning, kept as the time at which it is full again. */
  readonly #limits = { slowRequest: { fullAtMs: 0, repeats: 0 }, largeRequest: { fullAtMs: 0, repeats: 0 } };

  constructor(onLog: Log) {
    this.#onLog = onLog;
  }

  warn(event: Warning, path: string, call: CallRecord, failure: Failure | null, ms: number): void {
    const limit = this.#limits[event];
    const nowMs = call.startMs + ms;
    if (limit.fullAtMs - nowMs > (BURST_LINES - 1) * LINE_INTERVAL_MS) {
      limit.repeats += 1;
      droppedLogLines.rateLimit += 1;
      return;
    }
    this.#write('warn', event, { ...describeCall(path, call, failure, ms), suppressed: limit.repeats || undefined });
    limit.fullAtMs = Math.max(limit.fullAtMs, nowMs) + LINE_INTERVAL_MS;
    limit.repeats = 0;
  }

  audit(path: string, call: CallRecord, failure: Failure | null, ms: number): void {
    this.#write('info', 'audit', { ...describeCall(path, call, failure, ms), ...call.audited });
  }

  #write(level: LogFields['level'], event: string, fields: object): void {
    const present = Object.entries(fields).filter(([, value]) => value !== undefined);
    const pairs = present.map(([name, value]) => `${name}=${JSON.stringify(value)}`);
    this.#onLog(`${event} ${pairs.join(' ')}`, { level, event, ...fields });
  }
}

function describeCall(path: string, call: CallRecord, failure: Failure | null, ms: number): object {
  return {
    method: path,
    user: call.principal === UNAUTHENTICATED ? '' : escapeText(parsePrincipal(call.principal).name),
    address: call.origin.address,
    requestBytes: call.receivedBytes,
    responseBytes: call.sentBytes,
    ms: Math.round(ms),
    ...(failure === null ? { outcome: 'ok' } : describeFailure(failure)),
  };
}

function describeFailure(failure: Failure): { outcome: 'ok' | 'refused' | 'unknown'; error: string } {
  const { code, outcome } = failure;
  const error = outcome?.type === 'refused' ? outcome.refusal.code : String(STATUS_NAMES[code]);
  if (outcome?.type === 'answerGone') return { outcome: 'ok', error };
  const isRefused = outcome === null ? REFUSALS.includes(error) : outcome.type !== 'unknown';
  return { outcome: isRefused ? 'refused' : 'unknown', error };
}
