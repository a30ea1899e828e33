import { print } from '../../kernel/data/print.ts';
import { printable } from '../../kernel/text/printable.ts';
import { describeOperation, type Operation } from './history.ts';
import type { Counterexample, LinearizabilityResult } from './linearizability.ts';
import type { SequentialModel } from './sequential-model.ts';

const PREFIX_SHOWN = 12;
const CONCURRENT_SHOWN = 20;

/** Formats a result as the report that `coterie verify` prints, including the counterexample if there is one. */
export function describeLinearizability<S, I, O>(result: LinearizabilityResult<S, I, O>): string {
  const { model } = result;
  switch (result.linearizable) {
    case true:
      return `linearizable as a ${model.name}`;
    case 'unknown':
      return `unknown: the search reached its limit${partOf(result.partition)}; the history may or may not be linearizable`;
    case false:
      return describeCounterexample(result, model);
    default:
      return result satisfies never;
  }
}

function describeCounterexample<S, I, O>(found: Counterexample<S, I, O>, model: SequentialModel<S, I, O>): string {
  const show = (operation: Operation<I, O>): string => `  ${describe(operation, model)}`;
  const { longestPrefix, cannotPlace, concurrent } = found;
  const shown = longestPrefix.slice(-PREFIX_SHOWN);
  const hidden = longestPrefix.length - shown.length;
  return [
    `not linearizable as a ${model.name}${partOf(found.partition)}`,
    `longest linearizable prefix (${longestPrefix.length} ${longestPrefix.length === 1 ? 'operation' : 'operations'}):`,
    ...(hidden > 0 ? [`  … ${hidden} more`] : []),
    ...shown.map(show),
    `state after this prefix: ${print(found.state)}`,
    'this operation must be linearized next, but is illegal in that state:',
    show(cannotPlace),
    ...(concurrent.length > 0 ? ['no order of these concurrent operations makes it legal:'] : []),
    ...[...concurrent].sort(knownFirst).slice(0, CONCURRENT_SHOWN).map(show),
    ...(concurrent.length > CONCURRENT_SHOWN ? [`  … ${concurrent.length - CONCURRENT_SHOWN} more`] : []),
  ]
    .map(printable)
    .join('\n');
}

function knownFirst(a: Operation, b: Operation): number {
  return Number(a.completeAt === null) - Number(b.completeAt === null);
}

function describe<S, I, O>(operation: Operation<I, O>, model: SequentialModel<S, I, O>): string {
  const { client, invokeAt, completeAt } = operation;
  const what = model.describe?.(operation) ?? describeOperation(operation);
  return `[${invokeAt} to ${completeAt ?? '?'}] client ${client}: ${what}`;
}

function partOf(partition: string): string {
  return partition === '' ? '' : ` at key '${printable(partition)}'`;
}
