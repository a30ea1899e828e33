import type { Log } from '../../../runtimes/host/log.ts';
import { until } from '../../api/calls/retry.ts';
import type { Member } from '../api.ts';
import type { Keyspace, MemberContext } from '../keyspace/keyspace.ts';

/** How long a write waits for the alarm to be committed, and again for it to be applied locally. */
const ALARM_TIMEOUT_MS = 1_000;

interface Parts extends MemberContext {
  readonly member: Pick<Member, 'call' | 'status'>;
  readonly keyspace: Keyspace;
}

/**
 * Enforces the storage quota with etcd's NOSPACE alarm.
 *
 * The member never refuses a write itself, because it cannot tell a new write from the retry of one that was executed.
 * It puts the alarm into the log ahead of the write, and the state machine refuses the write if it is new.
 */
export class Quota {
  readonly #parts: Parts;
  readonly #limitBytes: number | undefined;
  readonly #onLog: Log | undefined;
  /** The pending operation that raises the NOSPACE alarm, or null. All writes that wait for the alarm share it. */
  #raising: Promise<void> | null = null;

  constructor(parts: Parts, limitBytes: number | undefined, onLog: Log | undefined) {
    this.#parts = parts;
    this.#limitBytes = limitBytes;
    this.#onLog = onLog;
  }

  /** True if the quota is exceeded and no alarm is active. A write that adds data must then wait for `raiseAlarm`. */
  get needsAlarm(): boolean {
    const { keyspace, core } = this.#parts;
    return this.#limitBytes !== undefined && keyspace.bytes > this.#limitBytes && core.machine.alarms.length === 0;
  }

  /** Raises the alarm, unless a running compaction frees enough space first. Never rejects. */
  raiseAlarm(): Promise<void> {
    this.#raising ??= this.#raise()
      .catch(() => {}) // if raising the alarm fails, the next write tries again
      .finally(() => {
        this.#raising = null;
      });
    return this.#raising;
  }

  async #raise(): Promise<void> {
    const { member, keyspace, environment, lifecycle } = this.#parts;
    const isResolved = (): boolean => !this.needsAlarm;
    await keyspace.waitForFreedSpace(isResolved);
    if (isResolved()) return;
    await member.call(
      { type: 'setAlarm', member: member.status().memberId, raised: true },
      { timeoutMs: ALARM_TIMEOUT_MS },
    );
    // On a follower, the `setAlarm` call can return before the alarm is applied locally, so wait for that too.
    await until(environment, isResolved, { timeoutMs: ALARM_TIMEOUT_MS, isCancelled: () => lifecycle.isClosing });
    const { bytes } = keyspace;
    this.#onLog?.(
      `raises NOSPACE: the store holds ${bytes} bytes, and the quota is ${this.#limitBytes}. ` +
        "Writes are refused: delete keys and run 'coterie compact --all', or raise the quota; then run 'coterie alarm disarm'",
      { level: 'error', event: 'overQuota', bytes },
    );
  }
}
