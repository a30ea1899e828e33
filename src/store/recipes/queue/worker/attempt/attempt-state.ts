/** The states of a held job, and the transitions between them. */
import { assert } from '../../../../../kernel/assert.ts';
import type { JobError } from '../../../../client/kv/errors.ts';
import type { AttemptOutcome } from './attempt-outcome.ts';

type StateName =
  | 'running'
  /** Another worker may have the job. The handler may still try to end the attempt, and the store decides. */
  | 'leaseLost'
  /** The worker no longer waits for the handler, and is to store a failure. */
  | 'timedOut'
  /** The worker is closing. It no longer waits for the handler, and is to hand the job back. */
  | 'abandoned'
  /** Someone has removed the job, so there is nothing to store. */
  | 'cancelled'
  /** The outcome is stored, and the claim is gone. */
  | 'ended';

export interface AttemptState {
  readonly name: StateName;
  /** The error for the handler's writes after a timeout, an abandonment or a cancellation. It outlasts the end. */
  readonly fence: JobError | null;
  /** Null unless the attempt has `ended`. */
  readonly outcome: AttemptOutcome | null;
}

export type AttemptEvent =
  | { readonly type: 'stored'; readonly outcome: AttemptOutcome }
  | { readonly type: 'loseLease'; readonly reason: unknown }
  | { readonly type: 'timeOut' | 'abandon' | 'cancel'; readonly reason: JobError };

export const RUNNING: AttemptState = { name: 'running', fence: null, outcome: null };

/** Null marks what cannot happen. */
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
