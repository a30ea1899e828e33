import assert from 'node:assert/strict';
import { until } from '../../../../test/support/until.ts';

/** Returns the value of each series of a member, by its name and labels. */
export async function scrape(address: string): Promise<Map<string, number>> {
  const text = await (await fetch(`http://${address}/metrics`)).text();
  const series = [...text.matchAll(/^([^#].*) (\S+)$/gm)];
  const values = new Map(series.map(([, name = '', value]) => [name, Number(value)]));
  assert.equal(values.size, series.length, 'no series is repeated');
  return values;
}

export function scrapeUntil(
  address: string,
  isDone: (values: Map<string, number>) => boolean,
): Promise<Map<string, number>> {
  let values = new Map<string, number>();
  return until(
    async () => {
      values = await scrape(address);
      return isDone(values) ? values : undefined;
    },
    () => `other values than ${[...values].filter(([name]) => name.startsWith('coterie_')).join('\n')}`,
  );
}
