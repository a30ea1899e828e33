// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runRecorded } from '../../recorded-terminal.fixture.ts';
import { entries } from './protocols.ts';

const linesOf = async (typed, terminal) => (await runRecorded(typed, terminal)).stdout.trimEnd().split('\n');

test("the lab's listings fit a terminal", async () => {
  for (const columns of [40, 60, 80, 120, undefined]) {
    for (const typed of [['protocols'], ['lab', 'list'], ['lab', 'list', 'sharding']]) {
      const lines = await linesOf(typed, { isTty: true, columns });
      assert.deepEqual(
        lines.filter((line) => line.length > (columns ?? 80)),
        [],
      );
    }
  }
});

test('a terminal gets the whole description of every protocol', async () => {
  const text = (await linesOf(['protocols'], { isTty: true, columns: 80 })).join(' ').replace(/ +/g, ' ');
  for (const { name, about } of await entries()) assert.ok(text.includes(`${name} ${about.year} ${about.what}`), name);
});

test('a pipe gets all columns with one line per protocol, as does a terminal that is wide enough', async () => {
  const [header, ...rows] = await linesOf(['protocols']);
  assert.deepEqual(header.split(/ {2,}/), ['PROTOCOL', 'YEAR', 'WHAT IT DOES', 'NODES', 'WITHSTANDS', 'COSTS']);
  assert.equal(rows.length, (await entries()).length);
  assert.deepEqual(await linesOf(['protocols'], { isTty: true, columns: 400 }), [header, ...rows]);
});
