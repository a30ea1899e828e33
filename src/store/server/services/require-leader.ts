/**
 * Ends calls at a member without a leader, as etcd does.
 *
 * The `hasleader` metadata, which etcd's Go client sets with `WithRequireLeader`, asks for an error instead of a wait at
 * a member that may be cut off from the cluster. Such a call is refused if the member has no leader when it arrives,
 * except for a watch just after the leader was lost. Such a stream also ends if the member stays without a leader.
 *
 * A request that has started may be a write, and "no leader" would tell its client that it had no effect. It times out
 * instead, however far off the client's deadline is, so that the client can try another member.
 */
import { describeHoldUp, describeStall } from '../../api/calls/member-warnings.ts';
import { watchService } from '../../api/watch_pb.ts';
import type { Member } from '../api.ts';
import type { Interceptor } from '../transport/call.ts';
import { Failure, NO_LEADER, timedOut } from './failure.ts';
import type { InFlightCall } from './in-flight-calls.ts';

/** Streams end when two consecutive checks find no leader, so that they survive an ordinary election. */
const CHECK_INTERVAL_MS = 1_500;

/**
 * A watch is still accepted for this long after the member lost its leader. Clients of a killed leader reconnect at
 * once, in the middle of the election, and give up if they are refused. etcd takes this long to notice the loss.
 */
const WATCH_GRACE_MS = 1_000;

/** A request times out after 6 to 7.5 s without a leader. etcd's request timeout is 7 s. */
const TIMEOUT_CHECKS = 5;
const TIMED_OUT = timedOut('the member has no leader; check that a majority of the members is running and connected');

/**
 * How long a member may be isolated before it rejects calls at once. This is a call's default timeout, so the first
 * waiting calls have failed by then.
 */
const CUT_OFF_MS_MAX = 5_000;

interface OpenCalls {
  readonly inFlight: Iterable<InFlightCall>;
  readonly streamsRequiringLeader: ReadonlySet<InFlightCall>;
}

export function requiresLeader(headers: ReadonlyMap<string, string>): boolean {
  return headers.get('hasleader') === 'true';
}

export function requireLeaderInterceptor(
  member: Pick<Member, 'hasLeader' | 'leaderLostAtMs' | 'environment'>,
): Interceptor {
  const isInGracePeriod = (path: string): boolean =>
    path === watchService.watch.path && member.environment.now() - member.leaderLostAtMs < WATCH_GRACE_MS;
  return (path, next) => (call) => {
    if (requiresLeader(call.headers) && !member.hasLeader && !isInGracePeriod(path)) call.end(NO_LEADER);
    else next(call);
  };
}

/**
 * Returns the failure for a call that needs a leader, if a disk stall has isolated the member for more than a short
 * time. Otherwise a client or proxy that balances its calls over all members would keep timing out here.
 */
export function refusalWhileCutOff({ name, cutOffMs, heldUpMs }: Member): Failure | null {
  if (cutOffMs < CUT_OFF_MS_MAX) return null;
  const why = describeStall({ member: name, stalledMs: heldUpMs, isCutOff: true });
  return new Failure(NO_LEADER.code, NO_LEADER.details, { type: 'notExecuted', why, isCutOff: true });
}

/** Ends calls while the member has no leader. Returns a function that stops the checks. */
export function endCallsWithoutLeader(member: Member, { inFlight, streamsRequiringLeader }: OpenCalls): () => void {
  let hadLeader = true;
  /** For each request, the number of consecutive checks at which it was waiting and there was no leader. */
  let waited = new Map<InFlightCall, number>();
  return member.environment.repeat(CHECK_INTERVAL_MS, () => {
    const { hasLeader } = member;
    if (!hasLeader && !hadLeader) for (const stream of streamsRequiringLeader) stream.fail(NO_LEADER);
    hadLeader = hasLeader;
    const waiting = hasLeader ? [] : [...inFlight].filter(({ waitsForLeader }) => waitsForLeader);
    waited = new Map(waiting.map((call) => [call, (waited.get(call) ?? 0) + 1]));
    for (const [call, checks] of waited) if (checks >= TIMEOUT_CHECKS) call.fail(timeoutOf(member));
  });
}

function timeoutOf({ name, heldUpMs }: Member): Failure {
  return heldUpMs > 0 ? timedOut(`the member has no leader, and ${describeHoldUp(name, heldUpMs)}`) : TIMED_OUT;
}
