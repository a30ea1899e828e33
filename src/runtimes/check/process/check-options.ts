import { type NodeId, nodeOf } from '../../../kernel/address.ts';
import { print } from '../../../kernel/data/print.ts';
import type { OptionTypes } from '../../../kernel/options.ts';
import { invalidArgument, requireOptions } from '../../../kernel/require-options.ts';
import { checkProperties } from '../known-fields.ts';
import type { Budgets, ProcessModelOptions, Quiescence } from './options.ts';

const OPTIONS: OptionTypes<ProcessModelOptions<unknown>> = {
  nodes: 'map',
  inputs: 'array',
  inputOrder: ['any', 'listed'],
  budgets: 'object',
  network: ['multiset', 'fifo', 'set'],
  disk: ['immediate', 'explicit'],
  clocks: ['still', 'byTimers'],
  timely: 'boolean',
  quiescent: 'custom',
  listener: 'string',
  crashing: 'array',
  cuts: 'array',
  symmetric: 'array',
  unordered: 'array',
  obsolete: 'function',
  merge: 'boolean',
  reduce: 'boolean',
  history: 'object',
  invariants: 'object',
  steps: 'object',
  goals: 'object',
  eventually: 'object',
  outcomes: 'object',
  prune: 'function',
  prunedFaults: 'array',
};
const QUIESCENCE: OptionTypes<Quiescence> = { except: 'function', timers: 'array' };

export const OPTION_NAMES: readonly string[] = Object.keys(OPTIONS);

const BUDGETS: OptionTypes<Budgets> = {
  crashes: 'number',
  drops: 'number',
  duplicates: 'number',
  partitions: 'number',
  corruptions: 'number',
  timers: 'number',
};

export type FaultBudget = Exclude<keyof Budgets, 'timers'>;

/** The budgets that limit faults. */
export const FAULT_BUDGETS = Object.keys(BUDGETS).filter((name) => name !== 'timers') as readonly FaultBudget[];

/** Throws if `options` has a field that `processModel` would refuse. `what` names the object in the error. */
export function checkOptionNames(what: string, options: unknown): void {
  requireOptions(what, options, OPTIONS);
}

/** Validates the options of `processModel` at run time, since they may come from a module that was not type-checked. */
export function checkOptions<H>(options: ProcessModelOptions<H>): void {
  requireOptions('processModel()', options, OPTIONS);
  if (options.quiescent !== true) requireOptions('"quiescent"', options.quiescent, QUIESCENCE);
  checkProperties('', { ...options });
  checkBudgets(options.budgets ?? {});
  const { crashing = [], cuts = [], symmetric = [], unordered = [], inputs = [], nodes } = options;
  checkNames('crashing', crashing, nodes);
  for (const side of cuts) checkNames('cuts', side, nodes);
  for (const group of symmetric) checkNames('symmetric', group, nodes);
  for (const { to } of inputs) checkNames('inputs', [nodeOf(to)], nodes);
  const field = unordered.find((name) => typeof name !== 'string');
  if (field !== undefined) throw invalidArgument(`'unordered' must be a list of field names: found ${print(field)}`);
}

function checkBudgets(budgets: Budgets): void {
  requireOptions('"budgets"', budgets, BUDGETS);
  for (const [fault, count] of Object.entries(budgets)) {
    const isCount = count >= 0 && (Number.isInteger(count) || count === Infinity);
    if (count === undefined || isCount) continue;
    throw invalidArgument(`'budgets.${fault}' must be a non-negative integer: found ${print(count)}`);
  }
}

function checkNames(option: string, names: readonly NodeId[], nodes: ReadonlyMap<NodeId, unknown>): void {
  if (!Array.isArray(names)) throw invalidArgument(`'${option}' must be a list of lists: found ${print(names)}`);
  const unknown = names.find((name) => !nodes.has(name));
  if (unknown === undefined) return;
  throw invalidArgument(
    `'${option}' names the unknown node '${unknown}'; expected one of: ${[...nodes.keys()].join(', ')}`,
  );
}
