import type { Log } from '../../../runtimes/host/log.ts';
import type { Finding } from '../../health/finding.ts';

/**
 * A finding is logged only after this many consecutive checks report it, so that an election or a restart logs nothing.
 */
export const CHECKS_TO_LOG = 10;
/** A finding is logged again only after this many checks without it, so that a figure near its threshold logs once. */
export const CHECKS_TO_FORGET: Readonly<Record<Finding['level'], number>> = { problem: 60, note: 3_600 };
const CHECKS_TO_REFRESH = { pending: CHECKS_TO_LOG / 2, logged: 60 } as const;

const LOG_LEVELS = { problem: 'error', note: 'warn' } as const;

interface Logged {
  readonly finding: Finding;
  checksWithout: number;
}

/**
 * Logs each finding of a member once. The monitor checks once a second. A finding that has an event of its own is
 * logged without delay, because some of those are process warnings, which a short program must give too.
 */
export class FindingLog {
  readonly #onLog: Log;
  readonly #logged = new Map<string, Logged>();
  /** For each finding that is not logged yet, the number of checks in a row that have found it. */
  #pending = new Map<string, number>();
  #hadProblem = false;
  #checks = 0;

  constructor(onLog: Log) {
    this.#onLog = onLog;
  }

  /**
   * Whether to refresh the shards' state, which a member fetches only on demand: once before a finding is logged, and
   * then every minute while problems persist. Refreshes are rare because every member queries the same leader.
   */
  get isRefreshDue(): boolean {
    if (this.#pending.values().some((checks) => checks === CHECKS_TO_REFRESH.pending)) return true;
    return this.#hadProblem && this.#checks % CHECKS_TO_REFRESH.logged === 0;
  }

  check(findings: readonly Finding[]): void {
    this.#checks += 1;
    const current = new Map(findings.map((finding) => [identify(finding), finding]));
    const pending = new Map<string, number>();
    for (const [id, finding] of current) {
      if (this.#logged.has(id)) continue;
      const checks = (this.#pending.get(id) ?? 0) + 1;
      if (finding.log === undefined && checks < CHECKS_TO_LOG) pending.set(id, checks);
      else this.#log(id, finding);
    }
    this.#pending = pending;
    this.#forgetEnded(current);
    this.#logEndOfProblems(findings);
  }

  #log(id: string, finding: Finding): void {
    const { level, code, what, remedy, log } = finding;
    this.#logged.set(id, { finding, checksWithout: 0 });
    const sentences = remedy.replaceAll(/(?<![.:,])\n/g, '. ').replaceAll('\n', ' ');
    this.#onLog(`${what}. ${sentences}`, { level: LOG_LEVELS[level], event: 'finding', code, ...log });
  }

  #forgetEnded(current: ReadonlyMap<string, Finding>): void {
    const wasCorrupt = this.#hasLogged(isCorruption);
    for (const [id, logged] of this.#logged) {
      logged.checksWithout = current.has(id) ? 0 : logged.checksWithout + 1;
      // Forget a CORRUPT alarm at once: it does not flap, and its clearing is logged separately.
      const checksMax = isCorruption(logged.finding) ? 1 : CHECKS_TO_FORGET[logged.finding.level];
      if (logged.checksWithout >= checksMax) this.#logged.delete(id);
    }
    if (wasCorrupt && !this.#hasLogged(isCorruption))
      this.#onLog('CORRUPT alarm cleared', { level: 'info', event: 'corrupt', replicas: [] });
  }

  #logEndOfProblems(findings: readonly Finding[]): void {
    if (this.#hasLogged(isProblem)) this.#hadProblem = true;
    else if (this.#hadProblem && !findings.some(isProblem)) {
      this.#hadProblem = false;
      this.#onLog('all problems have ended', { level: 'info', event: 'problemsEnded' });
    }
  }

  #hasLogged(matches: (finding: Finding) => boolean): boolean {
    return this.#logged.values().some(({ finding }) => matches(finding));
  }
}

function identify({ level, code, log, members = [], subject = members.join() }: Finding): string {
  return JSON.stringify([level, code, log?.event, subject]);
}

function isProblem({ level }: Finding): boolean {
  return level === 'problem';
}

function isCorruption({ code }: Finding): boolean {
  return code === 'corrupt';
}
