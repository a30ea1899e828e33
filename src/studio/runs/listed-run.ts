import type { Trace } from '../../kernel/traces/trace.ts';
import { describeStep } from '../../lab/scenarios/describe-trace.ts';
import { whyNotExecuted } from '../../lab/scenarios/other-version.ts';
import type { Change } from '../views/changes.ts';
import { Branches } from './branches.ts';
import type { Choice, Moment } from './run.ts';
import { checkedSystem, type System } from './system.ts';

/** A run whose steps can be viewed, but not executed or forked. */
export class ReadOnlyRun extends Branches {
  override readonly whyNotExecuted: string;

  constructor(system: System, trace: Trace, why: string) {
    super(system, trace, null, false);
    this.whyNotExecuted = why;
  }

  override choices(): readonly Choice[] {
    return [];
  }

  override take(): never {
    throw new Error(this.whyNotExecuted);
  }

  override runRandomly(): never {
    throw new Error(this.whyNotExecuted);
  }

  override randomRunFails(): never {
    throw new Error(this.whyNotExecuted);
  }

  override prepareSearch(): never {
    throw new Error(this.whyNotExecuted);
  }
}

/**
 * A trace recorded by another Coterie version, which this version cannot re-execute. The studio lists its steps, but
 * cannot show process state or fork branches from it.
 */
export class ListedRun extends ReadOnlyRun {
  constructor(trace: Trace) {
    super(checkedSystem({ nodes: {} }), trace, whyNotExecuted(trace.header));
  }

  override moment(at: number = this.at): Moment {
    const step = this.branch.trace.steps[at - 1];
    const details = step === undefined ? [] : describeStep(step, at).details;
    return { sentence: this.titleOf(at), details, nodes: [], properties: [] };
  }

  override changes(): readonly Change[] {
    return [];
  }
}
