import assert from 'node:assert/strict';
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { mutateEntry } from '../../scripts/mutate/entry.ts';
import { mutantsOf } from '../../scripts/mutate/mutants.ts';
import { Runner } from '../../scripts/mutate/runner.ts';

test('guards, persists, quorum comparisons, minima and maxima are mutated, but not dispatch or validation', () => {
  const source = `// é ≥
    class A {
      constructor(n: number) { if (n < 1) throw new RangeError('n'); }
      on(m: M): void {
        if (m.type !== 'vote' || m.term < this.term) return;
        if (m.term > this.term) this.term = m.term;
        this.persist(Math.min(1, 2));
        this.won = this.votes > this.n / 2;
        if (m.term < this.term) return;
      }
    }`;
  const mutants = mutantsOf('a.ts', source);
  assert.deepEqual(
    mutants.map(({ key, line, source }) => [key, source.split('\n')[line - 1].trim()]),
    [
      ['A.on: delete guard m.term < this.term', "if (m.type !== 'vote' || false) return;"],
      ['A.on: delete guard m.term > this.term', 'if (true) this.term = m.term;'],
      ['A.on: flip m.term > this.term', 'if (((m.term) < (this.term))) this.term = m.term;'],
      ['A.on: delete this.persist(Math.min(1, 2))', 'undefined;'],
      ['A.on: flip Math.min(1, 2)', 'this.persist(Math.max(1, 2));'],
      ['A.on: negate this.votes > this.n / 2', 'this.won = ((this.votes) <= (this.n / 2));'],
      ['A.on: delete guard m.term < this.term #2', 'if (false) return;'],
    ],
  );
});

const FILES = {
  'counter.ts': `
    import { Process } from 'coterie/kernel';
    export class Counter extends Process {
      count = 0;
      onStart() {
        for (let turn = 0; ; turn += 1) if (turn === 1) break;
        this.setTimer('tick', 1);
      }
      onTimer() {
        if (this.count < 0) return;
        this.count += 1;
        if (this.count < 2) this.setTimer('tick', 1);
      }
      onMessage() {}
    }`,
  'index.ts': `
    import { Counter } from './counter.ts';
    export const nodes = { a: () => new Counter() };
    export const faults = [];
    const count = (world) => world.all(Counter)[0]?.[1].count ?? 0;
    export const spec = { invariants: { bounded: (world) => (count(world) > 2 ? 'too high' : null) } };`,
};
const CAUGHT = 'Counter.onTimer: delete guard this.count < 2';
const SURVIVOR = 'Counter.onTimer: delete guard this.count < 0';

const folder = realpathSync(mkdtempSync(join(tmpdir(), 'coterie-mutate-')));
for (const [name, source] of Object.entries(FILES)) writeFileSync(join(folder, name), source);
const runner = new Runner();
after(async () => {
  await runner.close();
  rmSync(folder, { recursive: true });
});

async function mutate(listing, only = ['onTimer'], using = runner) {
  writeFileSync(join(folder, 'mutants.json'), JSON.stringify(listing));
  const lines = [];
  const score = await mutateEntry(folder, using, { only, verbose: false, print: (line) => lines.push(line) });
  return { score, output: lines.join('\n') };
}

test('a survivor is reported with its line, unless it is listed as harmless', async () => {
  const { score, output } = await mutate({});
  assert.deepEqual(score, { caught: 1, harmless: 0, survived: 1, unbounded: 0, errors: 0 });
  assert.equal(output, `  SURVIVED  counter.ts:10  ${SURVIVOR}`);
  const listed = await mutate({ harmless: { [SURVIVOR]: 'The count is never negative.' } });
  assert.deepEqual(listed.score, { caught: 1, harmless: 1, survived: 0, unbounded: 0, errors: 0 });
});

test('a listing that matches nothing, is caught or has no reason is an error', async () => {
  const { score } = await mutate({ skip: { Gone: 'x' }, harmless: { gone: 'x', [CAUGHT]: 'x' } }, [CAUGHT]);
  assert.equal(score.errors, 3);
  await assert.rejects(mutate({ harmless: { [SURVIVOR]: '' } }), /needs a reason/);
});

test('a mutant that loops forever is stopped, and does not count as caught', async (t) => {
  const impatient = new Runner(200);
  t.after(() => impatient.close());
  const { score, output } = await mutate({}, ['onStart'], impatient);
  assert.deepEqual([score.caught, score.unbounded], [0, 1]);
  assert.match(output, /endless loop/);
});
