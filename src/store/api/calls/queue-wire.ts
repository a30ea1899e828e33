/**
 * The wire form of `queue-messages.ts`. Each message is encoded on its own and travels as bytes in the native protocol,
 * so its size is known before it is sent. Decoders ignore further elements of an array, which a later release may add.
 */
import { decode } from '../../../kernel/data/decode.ts';
import { encode } from '../../../kernel/data/encode.ts';
import { isCount } from '../../../kernel/data/plain.ts';
import { errorMessage, isBytes, isError } from '../../../kernel/realms.ts';
import { toByteString } from '../byte-string.ts';
import { TTL_MS_MAX } from '../lease-limit.ts';
import { prefixProblem } from '../namespace-prefix.ts';
import { nameIn, namePrefix } from '../queue-keys.ts';
import { REQUEST_BYTES_DEFAULT } from '../request-size.ts';
import { isUnavailableOrUnknown } from './errors.ts';
import type { Completion, QueueAddress, RunningJob, ToDispatcher, ToWorker, WorkerHello } from './queue-messages.ts';

/**
 * Maximum size of a message, which fits in a frame in both directions. A larger message ends its stream, and the worker
 * falls back to ordinary calls.
 */
export const QUEUE_MESSAGE_BYTES_MAX: number = REQUEST_BYTES_DEFAULT;
const WORKER_NAME_LENGTH_MAX = 512;

/** In a sharded store, names the member that leads the queue's shard. Only the client sees it, and not the worker. */
export interface ShardLeader {
  readonly type: 'shardLeader';
  readonly member: string;
}

/** `text` is the `why` of an error that has one, and otherwise its message. */
export type WireError = readonly [code: string, text: string];

type WireToWorker =
  | readonly [type: 'step', completed: number, jobs: readonly WireJob[], token: number, sentAtMs: number]
  | readonly [type: 'ping' | 'cancelled' | 'closed']
  | readonly [type: 'error' | 'end', error: WireError | null]
  | readonly [type: 'shardLeader', member: string];

type WireJob = readonly [id: string, progress: Uint8Array, body: Uint8Array | null];

export function encodeHello({ namespace, prefix }: QueueAddress, hello: WorkerHello): Uint8Array {
  const { rateLimit } = hello;
  return encode([
    namespace,
    prefix,
    hello.name,
    hello.revision,
    hello.concurrency,
    hello.attempts ?? null,
    hello.graceMs,
    hello.groupConcurrency ?? null,
    rateLimit ? [rateLimit.limit, rateLimit.windowMs] : null,
    hello.running.map(({ id, aloneMs }) => [id, aloneMs]),
    hello.hasLostLease,
    hello.outageMs,
    hello.sentAtMs,
  ]);
}

/**
 * Decodes a worker's hello message.
 * @throws Error  if the message is malformed
 */
export function decodeHello(bytes: Uint8Array): { readonly queue: QueueAddress; readonly hello: WorkerHello } {
  const [
    namespace,
    prefix,
    name,
    revision,
    concurrency,
    attempts,
    graceMs,
    groupConcurrency,
    rateLimit,
    running,
    hasLostLease,
    outageMs,
    sentAtMs,
  ] = checked(decode(bytes), isList, 'hello');
  return {
    queue: {
      namespace: Uint8Array.from(checked(namespace, isNamespace, 'namespace')),
      prefix: checked(prefix, isQueuePrefix, 'prefix'),
    },
    hello: {
      name: checked(name, isWorkerName, 'name'),
      revision: checked(revision, isPositive, 'revision'),
      concurrency: checked(concurrency, isPositive, 'concurrency'),
      attempts: attempts === null ? undefined : checked(attempts, isPositive, 'attempts'),
      graceMs: checked(graceMs, isDuration, 'graceMs'),
      groupConcurrency:
        groupConcurrency === null ? undefined : checked(groupConcurrency, isPositive, 'groupConcurrency'),
      rateLimit: rateLimit === null ? undefined : toRateLimit(rateLimit),
      running: checked(running, isList, 'running').map(toRunningJob),
      hasLostLease: checked(hasLostLease, isBoolean, 'hasLostLease'),
      outageMs: checked(outageMs, isDuration, 'outageMs'),
      sentAtMs: checked(sentAtMs, isTime, 'sentAtMs'),
    },
  };
}

function toRateLimit(wire: unknown): WorkerHello['rateLimit'] {
  const [limit, windowMs] = checked(wire, isList, 'rateLimit');
  return { limit: checked(limit, isPositive, 'limit'), windowMs: checked(windowMs, isTtl, 'windowMs') };
}

function toRunningJob(wire: unknown): RunningJob {
  const [id, aloneMs] = checked(wire, isList, 'running job');
  return { id: checked(id, isText, 'id'), aloneMs: checked(aloneMs, isDuration, 'aloneMs') };
}

export function encodeToDispatcher({ completions, freed, isPong, isClosing, sentAtMs }: ToDispatcher): Uint8Array {
  return encode([completions.map(fromCompletion), freed, isPong, isClosing, sentAtMs]);
}

/**
 * Decodes a worker's message.
 * @throws Error  if the message is malformed
 */
export function decodeToDispatcher(bytes: Uint8Array): ToDispatcher {
  const [completions, freed, isPong, isClosing, sentAtMs] = checked(decode(bytes), isList, 'message');
  return {
    completions: checked(completions, isList, 'completions').map(toCompletion),
    freed: checked(freed, isList, 'freed').map((id) => checked(id, isText, 'id')),
    isPong: checked(isPong, isBoolean, 'isPong'),
    isClosing: checked(isClosing, isBoolean, 'isClosing'),
    sentAtMs: checked(sentAtMs, isTime, 'sentAtMs'),
  };
}

function fromCompletion({ id, token, group, isNewer, isNamed, outcome, keepMs }: Completion): unknown[] {
  return [id, token, group, isNewer, isNamed, outcome === null ? null : Buffer.from(outcome), keepMs];
}

function toCompletion(wire: unknown): Completion {
  const [id, token, group, isNewer, isNamed, outcome, keepMs] = checked(wire, isList, 'completion');
  return {
    id: checked(id, isText, 'id'),
    // A token of 0 would match a missing key, so a claim that does not exist would look like the worker's own.
    token: checked(token, isPositive, 'token'),
    group: group === null ? null : checked(group, isText, 'group'),
    isNewer: checked(isNewer, isBoolean, 'isNewer'),
    isNamed: checked(isNamed, isBoolean, 'isNamed'),
    outcome: outcome === null ? null : fromUtf8(checked(outcome, isBytes, 'outcome')),
    keepMs: checked(keepMs, outcome === null ? isDuration : isTtl, 'keepMs'),
  };
}

export function encodeToWorker(message: ToWorker | ShardLeader): Uint8Array {
  return encode(fromToWorker(message));
}

function fromToWorker(message: ToWorker | ShardLeader): WireToWorker {
  switch (message.type) {
    case 'step': {
      const jobs = message.jobs.map(
        ({ id, progress, body }): WireJob => [id, Buffer.from(progress), body === null ? null : Buffer.from(body)],
      );
      return ['step', message.completed, jobs, message.token, message.sentAtMs];
    }
    case 'ping':
    case 'cancelled':
    case 'closed':
      return [message.type];
    case 'error':
    case 'end':
      return [message.type, message.error === null ? null : fromError(message.error)];
    case 'shardLeader':
      return [message.type, message.member];
    default:
      return message satisfies never;
  }
}

function fromError(error: unknown): WireError {
  if (isUnavailableOrUnknown(error)) return [error.code, error.why];
  const code = isError(error) && 'code' in error && typeof error.code === 'string' ? error.code : '';
  return [code, errorMessage(error)];
}

/** Decodes a dispatcher's message. Like all messages from a member, it is not validated. */
export function decodeToWorker(bytes: Uint8Array, toError: (error: WireError) => Error): ToWorker | ShardLeader {
  const wire = decode(bytes) as WireToWorker;
  switch (wire[0]) {
    case 'step': {
      const jobs = wire[2].map(([id, progress, body]) => ({
        id,
        progress: fromUtf8(progress),
        body: body && fromUtf8(body),
      }));
      return { type: 'step', completed: wire[1], jobs, token: wire[3], sentAtMs: wire[4] };
    }
    case 'ping':
    case 'cancelled':
    case 'closed':
      return { type: wire[0] };
    case 'error':
    case 'end':
      return { type: wire[0], error: wire[1] && toError(wire[1]) };
    case 'shardLeader':
      return { type: wire[0], member: wire[1] };
    default:
      return wire satisfies never;
  }
}

/** Stored values travel as bytes, because the kernel's codec is slow for long strings. */
function fromUtf8({ buffer, byteOffset, length }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, length).toString();
}

function checked<Value>(value: unknown, isValid: (value: unknown) => value is Value, field: string): Value {
  if (isValid(value)) return value;
  throw new Error(`native client sent a malformed message on a queue's stream: invalid ${field}`);
}

function isList(value: unknown): value is readonly unknown[] {
  return Array.isArray(value);
}

function isBoolean(value: unknown): value is boolean {
  return typeof value === 'boolean';
}

function isText(value: unknown): value is string {
  return typeof value === 'string' && value.isWellFormed();
}

function isPositive(value: unknown): value is number {
  return isCount(value) && value > 0;
}

function isTime(value: unknown): value is number {
  return Number.isFinite(value);
}

function isDuration(value: unknown): value is number {
  return isTime(value) && value >= 0;
}

function isTtl(value: unknown): value is number {
  return isTime(value) && value > 0 && value <= TTL_MS_MAX;
}

function isNamespace(value: unknown): value is Uint8Array {
  return isBytes(value) && (value.length === 0 || prefixProblem(toByteString(value)) === null);
}

function isQueuePrefix(value: unknown): value is string {
  const name = isText(value) ? nameIn('queue', value) : null;
  return name !== null && value === namePrefix('queue', name);
}

function isWorkerName(value: unknown): value is string {
  return isText(value) && value !== '' && value.length <= WORKER_NAME_LENGTH_MAX && !value.includes('/');
}
