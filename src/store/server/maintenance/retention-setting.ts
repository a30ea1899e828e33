/**
 * Decides how much history a store keeps: the leader's option applies, or else the stored setting, or else `'all'`.
 *
 * A store has a setting only if it was founded at format 12 (`member/upgrade.ts`), or restored from the backup of such a
 * store. Its leader stores the default, or its own option. Any other store never gets a setting, at any format, because
 * its programs may rely on its history, and may pass the option only some of the time.
 */
import { equal } from '../../../kernel/data/equal.ts';
import { DAY_MS, SECOND_MS } from '../../../kernel/duration.ts';
import { FORMAT_0_11 } from '../../../kernel/version.ts';
import { until } from '../../api/calls/retry.ts';
import type { RetentionPolicy } from '../../api/member-status.ts';
import type { MemberContext } from '../keyspace/keyspace.ts';
import { isRecovering } from '../member/upgrade.ts';
import { submitCoreCommand } from './core-command.ts';

const DEFAULT_RETENTION: RetentionPolicy = { seconds: DAY_MS / SECOND_MS, revisionsMin: 10_000 };

const RETRY_INTERVAL_MS = 200;
const WAIT = { intervalMs: 1, timeoutMs: 5_000 };

export class RetentionSetting {
  readonly #context: MemberContext;
  readonly #option: RetentionPolicy | undefined;
  #stopRetries: (() => void) | null = null;
  /** Whether the command has been submitted since the last retry. */
  #isSubmitted = false;

  constructor(context: MemberContext, option: RetentionPolicy | undefined) {
    this.#context = context;
    this.#option = option;
  }

  /** Whether the store has a setting. */
  get exists(): boolean {
    return this.#setting !== undefined;
  }

  /** Whether a newly started member may have to store a setting, once it is leader and has executed its whole log. */
  get mayNeedStoring(): boolean {
    const { machine, learner } = this.#context.core;
    return (
      this.#option !== undefined || learner.membership.cluster === '' || (this.exists && machine.retention === null)
    );
  }

  /**
   * The policy that applies while this member is leader. Undefined if there is neither an option nor a stored setting.
   */
  get own(): RetentionPolicy | undefined {
    return this.#option ?? this.#setting;
  }

  /** The policy that applies now, as far as this member knows. */
  get current(): RetentionPolicy | undefined {
    return this.#context.core.isLeader ? this.own : (this.#setting ?? this.#option);
  }

  /**
   * On the leader, stores its own policy if the store has a different setting, and retries until that succeeds. Call it
   * whenever the core's leader or membership changes.
   */
  update(): void {
    const { environment, lifecycle } = this.#context;
    const unstored = this.#unstored;
    const isUnknown = isRecovering(this.#context);
    if (lifecycle.isClosing || (unstored === undefined && !isUnknown)) {
      this.#stopRetries?.();
      this.#stopRetries = null;
      this.#isSubmitted = false;
      return;
    }
    this.#stopRetries ??= environment.repeat(RETRY_INTERVAL_MS, () => {
      this.#isSubmitted = false;
      this.update();
    });
    if (unstored === undefined || isUnknown || this.#isSubmitted) return;
    this.#isSubmitted = true;
    submitCoreCommand(this.#context, { type: 'setRetention', policy: unstored });
  }

  /** Like `update`, but waits a limited time until this member's replica holds the setting that `current` shows. */
  async store(): Promise<void> {
    const { core, environment, lifecycle } = this.#context;
    const isStored = (): boolean =>
      core.learner.membership.cluster !== '' && (!this.exists || equal(this.current, core.machine.retention));
    this.update();
    await until(environment, isStored, { ...WAIT, isCancelled: () => lifecycle.isStopped });
    this.update();
  }

  /**
   * The stored policy, or the default for a new store that has not stored one yet. The first log slot marks a new store
   * as having a setting, so any leader stores it, even after a crash.
   */
  get #setting(): RetentionPolicy | undefined {
    const { machine, learner, catchUp } = this.#context.core;
    if (machine.retention !== null) return machine.retention;
    const { cluster, foundingFormat = 0 } = learner.membership;
    const isLoaded = cluster !== '' && catchUp.receiving === null;
    return isLoaded && foundingFormat >= FORMAT_0_11 ? DEFAULT_RETENTION : undefined;
  }

  /** The policy that this member must store, if any. */
  get #unstored(): RetentionPolicy | undefined {
    const { core } = this.#context;
    const isDue = core.isLeader && this.exists && !equal(this.own, core.machine.retention);
    return isDue ? this.own : undefined;
  }
}
