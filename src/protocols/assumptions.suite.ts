import assert from 'node:assert/strict';
import { loadCheckable } from '../cli/modules/checkable.ts';
import { explore, type ProcessModelOptions, processModel } from '../exports/check.ts';
import type { Nodes } from './entry.ts';

type Changes = Partial<Omit<ProcessModelOptions<unknown>, 'nodes'>> & { readonly nodes?: Nodes };

export const ONE_CRASH: Changes = { budgets: { crashes: 1 } };

/**
 * Model-checks an entry with some options changed, such as a fault that its paper rules out. Returns the name of the
 * first violated property, or null. Goals are ignored, because they are chosen for the default configuration.
 */
export async function violatedWith(name: string, { nodes, ...changes }: Changes): Promise<string | null> {
  const checkable = await loadCheckable(name);
  assert.ok(checkable.type === 'processes');
  const options = { ...checkable.options, goals: {}, ...changes };
  const model = processModel(nodes === undefined ? options : { ...options, nodes: new Map(Object.entries(nodes)) });
  const [violation] = explore(model).violations;
  if (violation === undefined) return null;
  return 'property' in violation ? violation.property : violation.type;
}
