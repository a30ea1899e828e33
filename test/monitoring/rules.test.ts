/** Tests the rules on invented series, at their real durations. `alerts.long.test.ts` provokes real failures. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it, test } from 'node:test';
import { stringify } from 'yaml';
import { execute } from '../support/command.ts';
import { ROOT } from '../support/paths.ts';
import { pathsIn, temporaryDirectory } from '../support/temporary-directory.ts';
import { skipWithout, tool } from '../support/tools.ts';
import { dashboardQueries, RULES_FILE, RUNBOOKS, readRules } from './files.ts';
import { CASES, type Case } from './rule-cases.ts';

const newPath = pathsIn(temporaryDirectory());

/** Returns a file for `promtool test rules`. It checks all firing alerts, so one that is not expected fails too. */
function promtoolTest({ series, firing, stepMinutes = 1 }: Case) {
  const checks = Object.entries(firing).map(([time, alerts]) => ({
    expr: 'group by (alertname, job) (ALERTS{alertstate="firing"})',
    eval_time: time,
    exp_samples: alerts.map((alert) => ({ labels: `{alertname="${alert}", job="shop"}`, value: 1 })),
  }));
  const inputs = Object.entries(series).map(([name, values]) => ({ series: name, values }));
  const interval = `${stepMinutes}m`;
  return {
    rule_files: [RULES_FILE],
    evaluation_interval: interval,
    tests: [{ interval, input_series: inputs, promql_expr_test: checks }],
  };
}

describe('by promtool', { skip: skipWithout('promtool') }, () => {
  for (const [name, each] of Object.entries(CASES)) {
    it(name, async () => {
      const file = newPath();
      writeFileSync(file, stringify(promtoolTest(each)));
      const { code, stdout, stderr } = await execute(tool('promtool'), ['test', 'rules', file]);
      assert.equal(code, 0, stdout + stderr);
    });
  }
});

test("the dashboard's last backup counts a continuous one", { skip: skipWithout('promtool') }, async () => {
  const expr = dashboardQueries('1m')
    .find((query) => query.includes('last_served'))
    ?.replaceAll('$job', 'shop');
  const [served, lag, full] = [
    'backup_last_served_timestamp',
    'continuous_backup_lag',
    'continuous_backup_last_full_timestamp',
  ];
  const cases = [
    [{ [served]: '0x60' }, 0],
    [{ [served]: '120x60' }, 120],
    [{ [served]: '0x60', [lag]: '0x60', [full]: '60x60' }, 3_600],
    [{ [served]: '120x60', [lag]: '900x60', [full]: '60x60' }, 2_700],
    [{ [served]: '0x60', [lag]: '5x60', [full]: '0x60' }, 0],
    [{ [served]: '0x60', [lag]: '0x10', [full]: '60x10' }, 60],
  ];
  const tests = cases.map(([series, seconds]) => ({
    interval: '1m',
    input_series: Object.entries(series).map(([name, values]) => ({
      series: `coterie_${name}_seconds{job="shop"}`,
      values,
    })),
    promql_expr_test: [{ expr, eval_time: '1h', exp_samples: [{ labels: '{}', value: 1_000 * seconds }] }],
  }));
  const file = newPath();
  writeFileSync(file, stringify({ tests }));
  const { code, stdout, stderr } = await execute(tool('promtool'), ['test', 'rules', file]);
  assert.equal(code, 0, stdout + stderr);
});

test('every alert fires in some case', () => {
  const expected = Object.values(CASES).flatMap(({ firing }) => Object.values(firing).flat());
  assert.deepEqual(new Set(expected), new Set(readRules().map(({ alert }) => alert)));
});

test('every alert has a real failure in alerts.long.test.ts', () => {
  const source = readFileSync(join(import.meta.dirname, 'alerts.long.test.ts'), 'utf8');
  assert.deepEqual(new Set(source.match(/\bCoterie\w+(?=: \{)/g)), new Set(readRules().map(({ alert }) => alert)));
});

test('every alert links to its own runbook, with a symptom, a cause and a remedy', () => {
  const page = readFileSync(join(ROOT, RUNBOOKS), 'utf8');
  const runbooks = page.matchAll(/^## (\w+)\n\n- \*\*Symptom:.+\n- \*\*Cause:.+\n- \*\*Remedy:.+$/gm);
  assert.deepEqual(
    readRules().map(({ alert, annotations }) => [alert, annotations.runbook_url]),
    Array.from(runbooks, ([, heading]) => [heading, `${RUNBOOKS}#${heading.toLowerCase()}`]),
  );
});
