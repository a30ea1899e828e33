import { equal } from '../../../kernel/data/equal.ts';
import { compact } from '../../machine/requests.ts';
import type { Member } from '../api.ts';
import type { Keyspace, MemberContext } from '../keyspace/keyspace.ts';
import { isRecovering } from '../member/upgrade.ts';
import { Retention } from './retention.ts';
import type { RetentionFile } from './retention-file.ts';
import type { RetentionSetting } from './retention-setting.ts';

/** The delay between checks starts here and doubles up to the policy's interval, so that a short run compacts too. */
const FIRST_CHECK_MS = 100;
const SAVE_INTERVAL_MS_MIN = 1_000;

interface Parts extends MemberContext {
  readonly member: Pick<Member, 'call'>;
  readonly keyspace: Keyspace;
}

/** Periodically compacts old history. Only the leader compacts, but followers track revisions too, in case they are elected. */
export class AutoCompaction {
  readonly #parts: Parts;
  readonly #setting: RetentionSetting;
  /** Null for a member without a data directory. */
  readonly #file: RetentionFile | null;
  #lastRetention = new Retention('all');
  #cancelTimer: () => void;
  #isChecking = false;
  #saved = { atMs: Number.NEGATIVE_INFINITY, revision: 0 };

  constructor(parts: Parts, setting: RetentionSetting, file: RetentionFile | null) {
    this.#parts = parts;
    this.#setting = setting;
    this.#file = file;
    this.#cancelTimer = this.#schedule(FIRST_CHECK_MS);
  }

  close(): void {
    const { environment, keyspace } = this.#parts;
    this.#cancelTimer();
    this.#retention.record(environment.now(), keyspace.stats().revision);
    this.#saved.revision = 0; // saves even without a write, because the wall clock may have been corrected
    this.#save();
  }

  /**
   * Compacts if the retention policy requires it. Returns whether a compaction was due, even if this member could not
   * run it.
   */
  async compactIfDue(): Promise<boolean> {
    const { member, keyspace, core, environment, lifecycle } = this.#parts;
    if (this.#isChecking) return false;
    this.#isChecking = true;
    const retention = this.#retention;
    const revision = await keyspace.findCompactionRevision(retention);
    this.#isChecking = false;
    if (lifecycle.isClosing) return false;
    if (environment.now() - this.#saved.atMs >= SAVE_INTERVAL_MS_MIN) this.#save();
    // The slots that a new leader has yet to execute may change the setting.
    const isCurrent = core.isLeader && !isRecovering(this.#parts) && retention === this.#retention;
    if (revision !== null && isCurrent) await member.call(compact(revision)).catch(() => {}); // a failed compaction is retried at the next periodic check
    return revision !== null;
  }

  /** The `Retention` for the current setting. After a policy change, it is rebuilt from the saved samples. */
  get #retention(): Retention {
    const policy = this.#setting.own ?? 'all';
    if (equal(policy, this.#lastRetention.policy)) return this.#lastRetention;
    this.#lastRetention = new Retention(policy);
    const file = this.#file;
    const saved = file?.read() ?? null;
    if (file !== null && saved !== null)
      this.#lastRetention.restore(saved, this.#parts.environment.now(), file.wallClockMs());
    return this.#lastRetention;
  }

  #schedule(wantedMs: number): () => void {
    const delayMs = Math.max(1, Math.min(wantedMs, this.#retention.checkIntervalMs));
    return this.#parts.environment.setTimer(delayMs, () => {
      this.#cancelTimer = this.#scheduleAfterIdle(2 * delayMs);
      this.#setting.update(); // a restore may have overwritten the setting that was stored from the leader's option
      void this.compactIfDue();
    });
  }

  /**
   * Schedules the next check. If no compaction can become due without a write, the delay starts only at the node's next
   * event.
   */
  #scheduleAfterIdle(wantedMs: number): () => void {
    const { core, keyspace, node } = this.#parts;
    const isSettled = !core.machine.isSharded && this.#retention.isSettled(keyspace.stats());
    if (!isSettled || node.activity === undefined) return this.#schedule(wantedMs);
    return node.activity.beforeNextEvent(() => {
      this.#cancelTimer = this.#schedule(wantedMs);
    });
  }

  #save(): void {
    if (this.#file === null) return;
    const atMs = this.#parts.environment.now();
    const saved = this.#retention.save(atMs, this.#file.wallClockMs());
    const revision = saved.samples.at(-1)?.revision;
    if (revision === undefined || revision === this.#saved.revision) return;
    this.#file.write(saved);
    this.#saved = { atMs, revision };
  }
}
