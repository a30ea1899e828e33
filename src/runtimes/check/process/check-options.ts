import { type NodeId, nodeOf } from '../../../kernel/address.ts';
import { print } from '../../../kernel/data/print.ts';
import { checkFields, checkProperties } from '../known-fields.ts';
import type { Budgets, ProcessModelOptions } from './options.ts';

const KNOWN: { readonly [Name in keyof Required<ProcessModelOptions<unknown>>]: true } = {
  nodes: true,
  inputs: true,
  inputOrder: true,
  budgets: true,
  network: true,
  disk: true,
  clocks: true,
  timely: true,
  quiescent: true,
  listener: true,
  crashing: true,
  cuts: true,
  symmetric: true,
  unordered: true,
  obsolete: true,
  merge: true,
  reduce: true,
  history: true,
  invariants: true,
  steps: true,
  goals: true,
  eventually: true,
  outcomes: true,
  prune: true,
  prunedFaults: true,
};

export const OPTION_NAMES: readonly string[] = Object.keys(KNOWN);

const BUDGETS: { readonly [Fault in keyof Required<Budgets>]: true } = {
  crashes: true,
  drops: true,
  duplicates: true,
  partitions: true,
  corruptions: true,
  timers: true,
};

export type FaultBudget = Exclude<keyof Budgets, 'timers'>;

/** The budgets that limit faults. */
export const FAULT_BUDGETS = Object.keys(BUDGETS).filter((name) => name !== 'timers') as readonly FaultBudget[];

const ONE_OF = {
  inputOrder: ['any', 'listed'],
  network: ['multiset', 'fifo', 'set'],
  disk: ['immediate', 'explicit'],
  clocks: ['still', 'byTimers'],
  timely: [true, false],
  merge: [true, false],
  reduce: [true, false],
} as const;

/** Throws if `options` has a field that is not an option of `processModel`. `what` names the object in the error. */
export function checkOptionNames(what: string, options: unknown): void {
  checkFields(what, options, OPTION_NAMES);
}

/** Validates the options of `processModel` at run time, since they may come from a module that was not type-checked. */
export function checkOptions<H>(options: ProcessModelOptions<H>): void {
  checkProperties('', { ...options });
  for (const name of ['inputOrder', 'network', 'disk', 'clocks', 'timely', 'merge', 'reduce'] as const) {
    const values: readonly unknown[] = ONE_OF[name];
    const value = options[name];
    if (value === undefined || values.includes(value)) continue;
    throw new Error(`'${name}' must be ${values.join(' or ')}: found ${print(value)}`);
  }
  if (options.obsolete !== undefined && typeof options.obsolete !== 'function') {
    throw new Error(`'obsolete' must be a function of a message and its receiver: found ${print(options.obsolete)}`);
  }
  checkBudgets(options.budgets ?? {});
  const { crashing = [], cuts = [], symmetric = [], unordered = [], inputs = [], nodes } = options;
  checkNames('crashing', crashing, nodes);
  for (const side of checkedList('cuts', cuts)) checkNames('cuts', side, nodes);
  for (const group of checkedList('symmetric', symmetric)) checkNames('symmetric', group, nodes);
  for (const { to } of checkedList('inputs', inputs)) checkNames('inputs', [nodeOf(to)], nodes);
  const field = checkedList('unordered', unordered).find((name) => typeof name !== 'string');
  if (field !== undefined) throw new Error(`'unordered' must be a list of field names: found ${print(field)}`);
}

function checkBudgets(budgets: Budgets): void {
  checkFields("'budgets'", budgets, Object.keys(BUDGETS));
  for (const [fault, count] of Object.entries(budgets)) {
    const isCount = typeof count === 'number' && count >= 0 && (Number.isInteger(count) || count === Infinity);
    if (count === undefined || isCount) continue;
    throw new Error(`'budgets.${fault}' must be a non-negative integer: found ${print(count)}`);
  }
}

function checkNames(option: string, names: readonly NodeId[], nodes: ReadonlyMap<NodeId, unknown>): void {
  const unknown = checkedList(option, names).find((name) => !nodes.has(name));
  if (unknown === undefined) return;
  throw new Error(`'${option}' names the unknown node '${unknown}'; expected one of: ${[...nodes.keys()].join(', ')}`);
}

function checkedList<T>(option: string, items: readonly T[]): readonly T[] {
  if (Array.isArray(items)) return items;
  throw new Error(`'${option}' must be a list: found ${print(items)}`);
}
