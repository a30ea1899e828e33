import { recordedNodes } from '../../kernel/traces/recorded-state.ts';
import type { Trace } from '../../kernel/traces/trace.ts';
import { SHOWN_AS_RECORDED } from '../../lab/external/recorded-states.ts';
import { ReadOnlyRun } from './listed-run.ts';
import type { Moment, PropertyMoment } from './run.ts';
import { checkedSystem } from './system.ts';

/** A trace that carries its states, such as a run of external nodes. The studio shows it without loading any code. */
export class RecordedStatesRun extends ReadOnlyRun {
  constructor(trace: Trace) {
    super(
      { ...checkedSystem({ nodes: {} }), nodes: recordedNodes(trace), isTimed: trace.header.origin !== 'check' },
      trace,
      SHOWN_AS_RECORDED,
    );
    // A reason that names no property, such as a program's error, is a violation too.
    const { reason = '' } = trace.header;
    const { violations } = this.branch;
    if (reason !== '' && violations.length === 0)
      violations.push({ at: trace.steps.length, property: 'correctness', reason });
  }

  /** The properties are not available, so only the recorded violation is shown. */
  override moment(at: number = this.at): Moment {
    const properties = this.branch.violations
      .filter((violation) => violation.at <= at)
      .map(({ property, reason }): PropertyMoment => ({ name: property, kind: 'always', holds: false, reason }));
    return { ...super.moment(at), properties };
  }
}
