import { NondeterminismError } from '../../kernel/determinism/error.ts';
import { guarded, installTraps, report } from '../../kernel/determinism/guard.ts';
import type { Fingerprint } from './fingerprint.ts';
import type { Model, PrintedModel } from './model.ts';

/**
 * Runs a search as code that must be deterministic. The real clock, timers and randomness are available again whenever
 * the search yields.
 */
export function guardedSearch<S, A, Progress, Result>(
  model: Model<S, A>,
  start: () => Generator<Progress, Result, boolean>,
): Generator<Progress, Result, boolean> {
  const search = trapped(start);
  function* resumed(): Generator<Progress, Result, boolean> {
    let next = trapped(() => search.next());
    while (!next.done) {
      const shouldContinue = yield next.value;
      next = trapped(() => search.next(shouldContinue));
    }
    trapped(() => model.recheck?.());
    return next.value;
  }
  return resumed();
}

function trapped<T>(run: () => T): T {
  const restore = installTraps();
  try {
    return guarded(run);
  } finally {
    restore();
  }
}

/** The first this many transitions of a model are executed twice, and then one in this many. */
const REPEAT_INTERVAL = 256;

/** Returns a model that executes sampled transitions twice and compares the successors, unless the model does so itself. */
export function withRepeatedSteps<S, A>(model: PrintedModel<S, A>): PrintedModel<S, A> {
  if (model.recheck !== undefined) return model;
  const fingerprint: Fingerprint = { high: 0, low: 0 };
  const identify = (state: S | null): string => {
    if (state === null) return '';
    model.fingerprint(state, fingerprint);
    return `${fingerprint.high} ${fingerprint.low}`;
  };
  let count = 0;
  const next = (state: S, action: A): S | null => {
    const successor = model.next(state, action);
    count += 1;
    if (count > REPEAT_INTERVAL && count % REPEAT_INTERVAL !== 0) return successor;
    if (identify(successor) === identify(model.next(state, action))) return successor;
    const advice =
      'next() returned different states for the same state and action; it may depend only on its arguments, and must not modify them';
    throw report(new NondeterminismError('the model', advice, null));
  };
  return { ...model, next };
}
