import type { RetentionPolicy } from '../../api/member-status.ts';
import type { Page } from '../../machine/portable-state.ts';

/** A consistent snapshot of the whole store. Dispose of it to release its storage. */
export interface PinnedState extends Disposable {
  readonly revision: number;
  /** The replicated time of the snapshot. */
  readonly timeMs: number;
  /**
   * Whether any key has had a deadline, in which case reserved lease ids are deadlines relative to `timeMs`. Always
   * false in a sharded store.
   */
  readonly hasDeadlines: boolean;
  /** The retention setting, which is not included in `pages`. Null for a store without one. */
  readonly retention: RetentionPolicy | null;
  /** The contents of a backup. They can be read once. */
  readonly pages: AsyncIterable<Page>;
  /** Reads the same data with all of its history, and with the rows in revision order. Each call yields the same rows. */
  history(): AsyncIterable<Page>;
  /** Reads the same data without any history, and with the rows in no order. */
  latest(): AsyncIterable<Page>;
}
