/** Deprecated exports of `coterie/check`, kept from version 0.1. See docs/reference/deprecated.md. */
import type { SentMessage } from '../../kernel/node.ts';
import type { SequentialModel } from '../../lab/histories/index.ts';
import {
  type DescribedStep,
  describedSteps,
  describeResult,
  describeRun,
  describeViolation,
} from '../../runtimes/check/describe.ts';
import type { ProcessModelOptions } from '../../runtimes/check/process/options.ts';
import { processModel as currentProcessModel, type ProcessModel } from '../../runtimes/check/process/process-model.ts';

/** @deprecated Use `describeResult`. */
export const tellResult: typeof describeResult = describeResult;
/** @deprecated Use `describeRun`. */
export const tellRun: typeof describeRun = describeRun;
/** @deprecated Use `describeViolation`. */
export const tellViolation: typeof describeViolation = describeViolation;
/** @deprecated Use `describedSteps`. */
export const toldSteps: typeof describedSteps = describedSteps;
/** @deprecated Use `DescribedStep`. */
export type ToldStep = DescribedStep;
/** @deprecated Use `SentMessage`. */
export type Envelope = SentMessage;

/** @deprecated To check a model without its optional search hints, pass only its `{ name, init, apply }`. */
export function withoutHints<S, I, O>({ name, init, apply }: SequentialModel<S, I, O>): SequentialModel<S, I, O> {
  return { name, init, apply };
}

/** Builds a model for the model checker from nodes that run processes. */
export function processModel<H = null>(options: ProcessModelOptions<H>): ProcessModel<H> {
  const model = currentProcessModel(options);
  // Adds the deprecated aliases of `describeAction` and `describeStep`. They are not enumerable, so `{ ...model }` does
  // not copy them, and such a copy can override a method under either its old or its new name.
  return Object.defineProperties(model, {
    tellAction: { value: model.describeAction, writable: true },
    tellStep: { value: model.describeStep, writable: true },
  });
}
