/** The states of a held job, and the transitions between them. */
import { assert } from '../../../../../kernel/assert.ts';
import type { JobError } from '../../../../client/kv/errors.ts';
import type { AttemptOutcome } from './attempt-outcome.ts';

type StateName =
  | 'running'
  /**
   * The worker's lease is lost, so another worker may have the job. The handler may still try to finish the attempt,
   * and the store's compare decides.
   */
  | 'leaseLost'
  /** The attempt timed out. The worker no longer waits for the handler, and must store a failure. */
  | 'timedOut'
  /** The worker is closing. It no longer waits for the handler, and must return the job to the queue. */
  | 'abandoned'
  /** The job was cancelled, so there is no outcome to store. */
  | 'cancelled'
  /** The outcome is stored, and the claim is gone. */
  | 'ended';

export interface AttemptState {
  readonly name: StateName;
  /**
   * The error with which the handler's writes are rejected after a timeout, an abandonment or a cancellation. Remains
   * set in the `ended` state.
   */
  readonly fence: JobError | null;
  /** Null unless the attempt has `ended`. */
  readonly outcome: AttemptOutcome | null;
}

export type AttemptEvent =
  | { readonly type: 'stored'; readonly outcome: AttemptOutcome }
  | { readonly type: 'loseLease'; readonly reason: unknown }
  | { readonly type: 'timeOut' | 'abandon' | 'cancel'; readonly reason: JobError };

export const RUNNING: AttemptState = { name: 'running', fence: null, outcome: null };

/** Next state for each state and event. Null marks an impossible transition. */
// biome-ignore format: a table
const TRANSITIONS: Record<StateName, Record<AttemptEvent['type'], StateName | null>> = {
  running:   { stored: 'ended', loseLease: 'leaseLost', timeOut: 'timedOut',  abandon: 'abandoned', cancel: 'cancelled' },
  leaseLost: { stored: 'ended', loseLease: 'leaseLost', timeOut: 'timedOut',  abandon: 'abandoned', cancel: 'cancelled' },
  timedOut:  { stored: 'ended', loseLease: 'timedOut',  timeOut: 'timedOut',  abandon: 'timedOut',  cancel: 'cancelled' },
  abandoned: { stored: 'ended', loseLease: 'abandoned', timeOut: 'abandoned', abandon: 'abandoned', cancel: 'cancelled' },
  cancelled: { stored: null,    loseLease: 'cancelled', timeOut: 'cancelled', abandon: 'cancelled', cancel: 'cancelled' },
  ended:     { stored: null,    loseLease: 'ended',     timeOut: null,        abandon: 'ended',     cancel: null },
};

export function nextState(state: AttemptState, event: AttemptEvent): AttemptState {
  const name = TRANSITIONS[state.name][event.type];
  assert(name !== null, `a job that is ${state.name} cannot have the event ${event.type}`);
  switch (event.type) {
    case 'stored':
      return { name, fence: state.fence, outcome: event.outcome };
    case 'loseLease':
      return { ...state, name };
    case 'timeOut':
    case 'abandon':
    case 'cancel':
      return { ...state, name, fence: name === state.name ? (state.fence ?? event.reason) : event.reason };
  }
}
