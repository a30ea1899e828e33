/** Calls the application's credentials provider, and makes it available to other threads. */
import { once } from 'node:events';
import { MessageChannel, type MessagePort } from 'node:worker_threads';
import { realNow, unfakedSleep } from '../../../runtimes/host/time.ts';

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken: string | undefined;
  /** Expiry time by the wall clock, or undefined if it is unknown. */
  readonly expiresAtMs?: number | undefined;
}

/** Credentials, or a failure message that contains no secret. */
export type CredentialsResult = Credentials | { readonly failure: string };

/**
 * A credentials provider that never rejects. Outside the application's thread, it is a port from `serveCredentials`.
 */
export type CredentialsSource = (() => Promise<CredentialsResult>) | MessagePort;

/** Matches printable ASCII. A credential with any other character cannot be sent in a header. */
export const PRINTABLE_LINE: RegExp = /^[ -~]+$/;
const TIMEOUT_MS_MIN = 10_000;
const TIMEOUT_MS_MAX = 320_000;

/**
 * Wraps a credentials provider so that only one call runs at a time, with a timeout that keeps no process alive. The
 * timeout doubles after it expires. Otherwise a slow provider would never succeed, and its overlapping calls would keep
 * the process alive.
 * @param name  the option or flag, for messages
 */
export function toCredentialsSource(provide: () => unknown, name: string): CredentialsSource {
  let running: Promise<CredentialsResult> | null = null;
  let timeoutMs = TIMEOUT_MS_MIN;
  const call = async (): Promise<CredentialsResult> => {
    try {
      return toResult(await provide(), name);
    } catch (error) {
      return {
        failure: `${name} failed${describeKind(error)}. Its message is not shown, because it may hold a secret`,
      };
    }
  };
  const callInTime = async (): Promise<CredentialsResult> => {
    const startedAtMs = realNow();
    const result = await Promise.race([call(), unfakedSleep(timeoutMs)]);
    const failure = `${name} gave no credentials within ${timeoutMs / 1000} s`;
    if (result === undefined) timeoutMs = Math.min(2 * timeoutMs, TIMEOUT_MS_MAX);
    else if (realNow() - startedAtMs < TIMEOUT_MS_MIN) timeoutMs = TIMEOUT_MS_MIN;
    return result ?? { failure };
  };
  return () => {
    running ??= callInTime().finally(() => {
      running = null;
    });
    return running;
  };
}

export async function fetchCredentials(source: CredentialsSource): Promise<CredentialsResult> {
  if (typeof source === 'function') return await source();
  const { port1, port2 } = new MessageChannel();
  source.postMessage(port2, [port2]);
  const [result] = await once(port1, 'message');
  port1.close();
  return result;
}

/** Returns a port to transfer to a thread. It closes when that thread ends, and keeps no process alive. */
export function serveCredentials(source: CredentialsSource): MessagePort {
  const { port1, port2 } = new MessageChannel();
  port1.on('message', async (replies: MessagePort) => replies.postMessage(await fetchCredentials(source))).unref();
  return port2;
}

function toResult(given: unknown, name: string): CredentialsResult {
  const fields: Readonly<Record<string, unknown>> = Object(given);
  const { expiration = null } = fields;
  const [accessKeyId, secretAccessKey, sessionToken] = ['accessKeyId', 'secretAccessKey', 'sessionToken']
    .map((field) => fields[field] ?? '')
    .map((value) => (typeof value === 'string' ? value.trim() : null));
  const refuse = (rule: string): CredentialsResult => ({ failure: `the result of ${name} must have ${rule}` });
  if (!isLine(accessKeyId) || !isLine(secretAccessKey))
    return refuse('an accessKeyId and a secretAccessKey, each one line of printable ASCII characters');
  if (sessionToken !== '' && !isLine(sessionToken))
    return refuse('no sessionToken, or one line of printable ASCII characters');
  const expiresAtMs: number | undefined = Object(expiration).getTime?.();
  if (expiration !== null && !Number.isFinite(expiresAtMs)) return refuse('no expiration, or a valid Date');
  return { accessKeyId, secretAccessKey, sessionToken: sessionToken || undefined, expiresAtMs };
}

function isLine(value: unknown): value is string {
  return typeof value === 'string' && PRINTABLE_LINE.test(value);
}

/** Returns an error's class name and system code for a message. Values that do not look like either are omitted. */
function describeKind(error: unknown): string {
  const { name, code }: Readonly<Record<string, unknown>> = Object(error);
  const words = [name, code].filter(
    (word) => typeof word === 'string' && /^(?:[A-Za-z]{1,40}(?:Error|Exception)|E[A-Z_]{3,14})$/.test(word),
  );
  return words.length === 0 ? '' : ` (${words.join(', ')})`;
}
