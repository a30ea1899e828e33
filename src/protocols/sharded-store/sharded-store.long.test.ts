import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import { IS_WIDE } from '../../../test/support/seeds.ts';
import { importModule } from '../../cli/modules/import-module.ts';
import { checked } from '../entry.suite.ts';
import { MUTANTS } from './without.ts';

describe(`each rule is needed, and ${IS_WIDE ? 'every' : 'the first'} scenario holds with all rules`, () => {
  const lines: string[] = [];

  for (const mutants of Map.groupBy(Object.entries(MUTANTS), ([, { scenario }]) => scenario).values()) {
    const names = mutants.map(([name]) => name);
    test(names.join(', '), async () => {
      // A search that finds nothing is exhaustive, so outside the hunt only the first scenario has one.
      if (IS_WIDE || lines.length === 0) {
        const { violations, states, goals } = await checked(`sharded-store/with/${names[0]}`);
        assert.deepEqual(violations, []);
        assert.ok(!Object.values(goals).includes(null), 'a goal is not reached');
        lines.push(`${states} states hold, and reach ${Object.keys(goals).join(', ')}`);
      }
      for (const [name, { rule }] of mutants) {
        const [found] = (await checked(`sharded-store/without/${name}`)).violations;
        assert.ok(found?.type === 'invariant', `without ${name}, no invariant is violated`);
        lines.push(
          `  without ${name} (${rule}): '${found.property}' after ${found.run.steps.length} steps: ${found.reason}`,
        );
      }
    });
  }

  test('in so many states and steps', (t) => {
    if (!IS_WIDE) {
      const golden = readFileSync(new URL('rules.txt', import.meta.url), 'utf8').split('\n');
      for (const line of lines)
        assert.ok(golden.includes(line), `rules.txt lacks this; rewrite it with SEEDS=wide and --update:\n${line}`);
      return;
    }
    t.assert.fileSnapshot(`${lines.join('\n')}\n`, 'src/protocols/sharded-store/rules.txt', { serializers: [String] });
  });
});

test('whoever names no variant, or one that is not there, is told which there are', async () => {
  for (const subject of ['sharded-store/without', 'sharded-store/without/epoch']) {
    await assert.rejects(importModule(subject), /write sharded-store\/without\/NAME, with one of .* epochs,/);
  }
  await assert.rejects(importModule('paxos/duel/long'), /paxos\/duel has no variants/);
});
