/** Continues a bounded search for a while, so that a page is not empty only because its first step has found nothing. */
import type { PageContext } from './context.ts';
import { type Parameters, toQuery } from './html.ts';

const SEARCH_MS_MAX = 3_000;

/**
 * Repeats `step` until its result is enough, the search is exhausted, or time is up. Resolves with the last result.
 * @param step  its result's `next` has the parameters with which the search continues, or is null at the end
 */
export async function searchOn<Result extends { readonly next: Parameters | null }>(
  context: PageContext,
  step: (context: PageContext) => Promise<Result>,
  isEnough: (result: Result) => boolean,
): Promise<Result> {
  const { clock } = context.store;
  const endMs = clock.now() + SEARCH_MS_MAX;
  let result = await step(context);
  while (result.next !== null && !isEnough(result) && clock.now() < endMs)
    result = await step({ ...context, query: toQuery(result.next) });
  return result;
}
