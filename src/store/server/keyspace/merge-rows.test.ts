import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rowAfter, rowKey } from '../../machine/mvcc/row.ts';
import { mergeRows } from './merge-rows.ts';

/** Merges runs in which run `i` has the revisions `i`, `i + runs`, and so on. Each run splits in two at `splitAt`. */
async function merge(runs: number, rows: number, rowBytes: number, splitAt: number) {
  const row = new Uint8Array(rowBytes);
  const read = async ({ from, revision, step }) => {
    if (step === runs && revision >= splitAt)
      return {
        rows: [],
        rest: [revision, revision + step].map((first) => ({ from, revision: first, step: 2 * step })),
      };
    const page = [];
    for (; revision < rows && page.length < 4; revision += step)
      if (rowKey(revision, 0) >= from) page.push([rowKey(revision, 0), row]);
    return { rows: page, rest: revision < rows ? [{ from: rowAfter(page.at(-1)[0]), revision, step }] : [] };
  };
  const cursors = Array.from({ length: runs }, (_, revision) => ({ from: rowKey(0, 0), revision, step: runs }));
  const keys = [];
  let rereads = 0;
  const seen = new Set();
  const counting = (cursor) => {
    const id = `${cursor.revision} ${cursor.step}`;
    if (seen.has(id)) rereads += 1;
    seen.add(id);
    return read(cursor);
  };
  for await (const page of mergeRows(cursors, counting)) keys.push(...page.map(([key]) => key));
  assert.deepEqual(
    keys,
    Array.from({ length: rows }, (_, revision) => rowKey(revision, 0)),
  );
  return rereads;
}

test('sorted row streams are merged in order, with each page read once, even if they split in two midway', async () => {
  assert.equal(await merge(5, 300, 1, 100), 0);
});

test("rows that exceed one input stream's share of the merge buffer are discarded, and read again later", async () => {
  assert((await merge(20, 50, 2 ** 20, Number.POSITIVE_INFINITY)) > 0);
});
