import { notExecuted } from '../../api/calls/errors.ts';
import type { Method } from '../../api/codec.ts';
import type { PurgeOutcome, PurgeTarget } from '../../api/purge.ts';
import { purgeService } from '../../api/purge_pb.ts';
import type { Clock } from '../kv/clock.ts';
import { isUnavailableOrUnknown, RefusedError, UnknownOutcomeError } from '../kv/errors.ts';
import type { Backend } from './backend.ts';

const POLL_MS_MIN = 20;
const POLL_MS_MAX = 500;

interface Remote extends Pick<Backend, 'clock' | 'status'> {
  request<Request, Reply>(
    method: Method<Request, Reply>,
    request: Request,
    isRead: boolean,
    signal?: AbortSignal,
  ): Promise<Reply>;
}

/**
 * Makes a member coordinate a purge, and polls until the purge has finished. If the member fails, another starts over.
 */
export async function purgeRemotely(
  remote: Remote,
  target: PurgeTarget,
  signal: AbortSignal | undefined,
): Promise<PurgeOutcome> {
  const request = { id: `${remote.clock.random()} ${remote.clock.now()}`, revision: target === 'all' ? 0 : target };
  const start = () =>
    remote.request(purgeService.start, request, false, signal).catch((error) => {
      // A member without a leader rejects a purge with `refused`, as it does a membership change. Report that as not
      // executed.
      throw error instanceof Error && 'code' in error && error.code === 'refused' ? notExecuted(error.message) : error;
    });
  try {
    await start();
  } catch (error) {
    if (error instanceof RefusedError && error.code === 'malformedRequest')
      return describeMissingMethod(remote, signal);
    throw error;
  }
  try {
    for (let pauseMs = POLL_MS_MIN; ; pauseMs = Math.min(POLL_MS_MAX, 1.5 * pauseMs)) {
      await pause(remote.clock, pauseMs);
      signal?.throwIfAborted();
      const { state, ...outcome } = await remote.request(purgeService.poll, request, true, signal);
      if (state === 'ended') return { type: 'purge', ...outcome };
      if (state === 'unknown') await start();
    }
  } catch (error) {
    throw isUnavailableOrUnknown(error) ? new UnknownOutcomeError(`the purge has begun, but ${error.why}`) : error;
  }
}

/** Sleeps in real time, because the members work in real time even if a test has faked the client's timers. */
function pause(clock: Clock, delayMs: number): Promise<void> {
  return new Promise((resolve) => (clock.afterUnfaked ?? clock.after).call(clock, delayMs, resolve));
}

async function describeMissingMethod(remote: Remote, signal: AbortSignal | undefined): Promise<PurgeOutcome> {
  const { name, version } = await remote.status(signal);
  const reason =
    version === undefined
      ? 'it runs etcd, and only Coterie can purge'
      : `it runs release ${version}, which cannot purge: upgrade all members`;
  return { type: 'purge', revision: 0, boundaries: [], failures: [{ member: name, reason }] };
}
