import { setTimeout } from 'node:timers/promises';
import { UnavailableError } from '../../store/client/kv/errors.ts';
import type { Selection } from '../../store/client/kv/selection.ts';
import type { Namespace } from '../../store/facade/store.ts';
import type { Arguments } from '../arguments.ts';
import { parseConnectOptions, parseEndpoints } from '../flags/store-access.ts';
import type { Terminal } from '../terminal.ts';
import { diagnose } from './diagnosis.ts';

/** Delay before the first availability check, so that a quick command makes none. */
const FIRST_CHECK_MS = 500;
const CHECK_INTERVAL_MS = 2_000;
/**
 * Timeout for diagnosing an outage, which expires if members drop packets. The outage is then reported without a cause.
 */
const DIAGNOSIS_MS_MAX = 3_000;

/**
 * Reports on stderr when the store, or a shard that holds some of `keys`, becomes unavailable and when it recovers,
 * until the result is disposed. For long-running commands whose client retries forever.
 */
export function reportOutages(store: Namespace, keys: Selection, given: Arguments, terminal: Terminal): Disposable {
  const ended = new AbortController();
  const { signal } = ended;
  const report = (code: string, message: string): void => {
    if (!signal.aborted) terminal.warn(given.has('json') ? JSON.stringify({ code, message }) : `coterie: ${message}`);
  };
  const explain = async (problem: UnavailableError): Promise<string> => {
    if (given.has('data')) return problem.why;
    const [endpoints, options] = [parseEndpoints(given, terminal.env), parseConnectOptions(given, terminal.env)];
    const diagnosis = diagnose(problem, endpoints, options).catch(() => problem);
    const found = await Promise.race([diagnosis, setTimeout(DIAGNOSIS_MS_MAX, problem, { ref: false })]);
    return (found instanceof UnavailableError ? found : problem).why;
  };
  const monitor = async (): Promise<never> => {
    let isReported = false;
    let hadLeader = true;
    for (let waitMs = FIRST_CHECK_MS; ; waitMs = CHECK_INTERVAL_MS) {
      await setTimeout(waitMs, undefined, { signal, ref: false });
      const problem = await findProblem(store, keys, signal);
      signal.throwIfAborted();
      // Ignore the first check without a leader, because an ordinary election finishes before the next one.
      const mayBeElection = problem === NO_LEADER && hadLeader;
      hadLeader = problem !== NO_LEADER;
      if (mayBeElection || isReported === (problem !== null)) continue;
      isReported = problem !== null;
      if (problem === null) report('available', 'the store is available again');
      else report('unavailable', `waiting for the store: ${await explain(problem)}`);
    }
  };
  monitor().catch((error: unknown) => {
    if (!signal.aborted) throw error;
  });
  return { [Symbol.dispose]: () => ended.abort() };
}

const NO_LEADER = new UnavailableError('the member in use has no leader');

async function findProblem(store: Namespace, keys: Selection, signal: AbortSignal): Promise<UnavailableError | null> {
  try {
    const { leader, leaderlessGroups = 0 } = await store.status({ signal });
    if (leader === null) return NO_LEADER;
    // Probe the keys: the read fails only if it needs a group that is down, and names that group. Skip it on a healthy
    // store, where it would keep idle groups from quiescing.
    if (leaderlessGroups > 0) await store.count(keys, { signal });
    return null;
  } catch (error) {
    // The command itself reports any other error, such as a wrong password.
    return error instanceof UnavailableError ? error : null;
  }
}
