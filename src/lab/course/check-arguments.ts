/** Validates what a teacher's test passes to `Cluster`. A misspelled fault must not give a test that silently has none. */

import { print } from '../../kernel/data/print.ts';
import { isObject } from '../../kernel/is-object.ts';
import { COUNT, checkFields, FUNCTION, optional, type Rule } from './check-lab.ts';
import type { NetworkConditions, SearchOptions } from './cluster.ts';
import { type Body, LabError } from './lab.ts';

const PROBABILITY: Rule = [
  'a probability from 0 to 1',
  (value) => typeof value === 'number' && value >= 0 && value <= 1,
];
const BUDGET: Rule = ['an integer from 0', (value) => Number.isSafeInteger(value) && Number(value) >= 0];
const NODES: Rule = ['a list of node names', Array.isArray];

const NETWORK_RULES: Readonly<Record<keyof NetworkConditions, Rule>> = {
  latency: optional([
    '{ minMs, meanMs, maxMs }',
    (value) => isObject(value) && ['minMs', 'meanMs', 'maxMs'].every((name) => Number.isFinite(value[name])),
  ]),
  loss: optional(PROBABILITY),
  duplication: optional(PROBABILITY),
  corruption: optional(PROBABILITY),
};

const SEARCH_RULES: Readonly<Record<keyof SearchOptions, Rule>> = {
  requests: optional(['an object from node names to lists of requests', isObject]),
  timers: optional(BUDGET),
  timersAt: optional(NODES),
  duplicates: optional(BUDGET),
  corruptions: optional(BUDGET),
  crashes: optional(BUDGET),
  crashing: optional(NODES),
  restarts: optional(['true or false', (value) => typeof value === 'boolean']),
  delivers: optional(FUNCTION),
  states: COUNT,
  walks: optional(BUDGET),
  depth: optional(COUNT),
};

export function checkNetwork(conditions: NetworkConditions): void {
  checkFields(conditions, NETWORK_RULES, 'the argument of setNetwork');
}

export function checkSearch(options: SearchOptions): void {
  checkFields(options, SEARCH_RULES, 'the argument of search');
}

export function checkDuration(ms: number): void {
  if (!(Number.isFinite(ms) && ms >= 0))
    throw new LabError(`a duration or deadline must be a finite number of milliseconds, from 0 (got ${print(ms)})`);
}

export function checkedRequest(body: Body): Body {
  if (isObject(body) && typeof body.type === 'string') return body;
  throw new LabError(`a request must be an object with a string 'type' (got ${print(body)})`);
}
