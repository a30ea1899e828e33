/** Reads the `faults` option, which may use the short forms of a scenario file. */

import { print } from '../../../kernel/data/print.ts';
import { withDefaults } from '../../../kernel/require-options.ts';
import { faultProblem } from '../../../runtimes/sim/check-options.ts';
import type { DirectedLink, Fault } from '../../../runtimes/sim/faults.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import type { GivenFault } from '../types.ts';

/** The fields that a fault may omit, as in a scenario file. */
const SHORT_FORMS: Partial<Record<Fault['type'], object>> = { hold: { share: 1 }, degrade: { loss: 0, extraMs: 0 } };

/**
 * Validates the faults, fills in their defaults, and expands repeating ones.
 * @param untilMs  the time until which a fault with `everyMs` repeats
 */
export function expandFaults(faults: readonly GivenFault[], untilMs: number): Fault[] {
  return faults.flatMap((given) => {
    const problem = faultProblem(given, { atMs: 'number', everyMs: 'number' });
    if (problem !== null) throw new InvalidArgumentError(problem);
    const { everyMs = Number.POSITIVE_INFINITY, ...fault } = given;
    if (!(fault.atMs >= 0 && everyMs > 0 && Array.isArray('links' in fault ? fault.links : fault.nodes))) {
      throw new InvalidArgumentError(
        `a fault needs atMs, a list of nodes or links, and everyMs above 0 if it repeats: got ${print(given)}`,
      );
    }
    const links = 'links' in fault && { links: fault.links.flatMap(expandLink) };
    const first = { ...withDefaults<object>(SHORT_FORMS[fault.type] ?? {}, fault), ...links } as Fault;
    const all = [first];
    for (let atMs = first.atMs + everyMs; atMs < untilMs; atMs += everyMs) all.push({ ...first, atMs });
    return all;
  });
}

function expandLink(link: DirectedLink | string): DirectedLink[] {
  if (typeof link !== 'string') return [link];
  const [, from, arrow, to] = /^\s*(\S+?)\s*(<?->)\s*(\S+)\s*$/.exec(link) ?? [];
  if (from === undefined || to === undefined)
    throw new InvalidArgumentError(`a link must be written as "a -> b" or "a <-> b": got "${link}"`);
  const forward: DirectedLink = [from, to];
  return arrow === '->' ? [forward] : [forward, [to, from]];
}
