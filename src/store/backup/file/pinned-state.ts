import type { RetentionPolicy } from '../../api/member-status.ts';
import type { Page } from '../../machine/portable-state.ts';

/** A consistent snapshot of the whole store. Dispose of it to release its storage. */
export interface PinnedState extends Disposable {
  readonly revision: number;
  /** Upper bound on the value of the cluster's replicated clock at the time of the snapshot. */
  readonly timeMs: number;
  /** The retention setting, which no page has. Null for a store without one. */
  readonly retention: RetentionPolicy | null;
  /** The contents of a backup. They can be read once. */
  readonly pages: AsyncIterable<Page>;
  /** Reads the same data with all of its history, and with the rows in revision order. Each call yields the same rows. */
  history(): AsyncIterable<Page>;
  /** Reads the same data without any history, and with the rows in no order. */
  latest(): AsyncIterable<Page>;
}
