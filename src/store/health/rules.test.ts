// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { CHECKS_TO_LOG } from '../server/monitoring/finding-log.ts';
import { serveMembers } from '../server/served.fixture.ts';
import { assertDoctor, assertPage, assertStatus, enter, mountConsole, STATES, settled } from './agreement.suite.ts';

const words = (text: string): string => text.replaceAll(/[.\s]+/g, ' ').trim();

for (const state of STATES) {
  test(`status, doctor, both pages and the log agree on the ${state.finding}`, async (t) => {
    const cluster = await serveMembers(state.names ?? ['a', 'b', 'c']);
    t.after(() => Promise.all(cluster.map((served) => served[Symbol.asyncDispose]())));
    const [a] = cluster;
    const lines = [];
    const onLog = (line, fields) => fields.code !== undefined && lines.push({ line, fields });
    Object.assign(a.monitor.sources, { onLog });
    await enter(t, state, cluster);

    const finding = await settled(() => assertStatus(state, a));
    await settled(() => assertDoctor(finding, a));
    await settled(() => assertPage(state, finding, 'page', `http://${a.address}/`));
    const mounted = await mountConsole(t, a);
    await settled(() => assertPage(state, finding, 'mounted console', mounted));

    for (let count = 0; count < 2 * CHECKS_TO_LOG; count += 1) await a.monitor.checkWarnings();
    const { level, code, what, remedy } = finding;
    const expected = { level: level === 'problem' ? 'error' : 'warn', code, event: 'finding', ...state.logged };
    assert.deepEqual(
      lines.map(({ fields }) => fields),
      state.unknownTo?.includes('log') ? [] : [expected],
    );
    for (const { line } of lines) {
      assert.equal(line.slice(0, what.length), what);
      if (state.remedyOfMember) assert.match(line.slice(`${what}. `.length), state.remedyOfMember);
      else assert.equal(words(line), words(`${what} ${remedy}`));
    }
  });
}

test('every finding code has a test state, and a row in the manual with its level', () => {
  const matches = (path: string, pattern: RegExp) => [...readFileSync(path, 'utf8').matchAll(pattern)];
  const distinct = (findings: readonly string[]) => [...new Set(findings)].sort();
  const inRules = globSync(join(import.meta.dirname, '*.ts')).flatMap((path) =>
    matches(path, /\b(problem|note)\(\s*'(\w+)'/g).map(([, level, code]) => `${level} ${code}`),
  );
  // These have no test state: only a CLI command can query several clusters, and a member that waits for its peers
  // serves no page.
  const withoutState = ['problem severalClusters', 'problem waitingForMembers'];
  const inStates = [...STATES.map(({ finding }) => finding.split(':')[0]), ...withoutState];
  const manual = join(import.meta.dirname, '../../../docs/operations/troubleshooting.md');
  const inManual = matches(manual, /^\| `(\w+)` \| (problem|note) \|/gm).map(([, code, level]) => `${level} ${code}`);
  assert.deepEqual(distinct(inStates), distinct(inRules));
  assert.deepEqual(distinct(inManual), distinct(inRules));
});
