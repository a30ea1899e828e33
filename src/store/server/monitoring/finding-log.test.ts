import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Finding, note, problem } from '../../health/finding.ts';
import { CHECKS_TO_FORGET, CHECKS_TO_LOG, FindingLog } from './finding-log.ts';

const C_IS_DOWN = { ...problem('noAnswer', 'no response from c', 'Run:\nthis\nThen wait.\nOr not.'), members: ['c'] };

/** Returns a function that checks the same findings several times, and returns the lines that this has logged. */
function checker(): (times: number, ...findings: Finding[]) => string[] {
  const lines: string[] = [];
  const log = new FindingLog((line, fields) => lines.push(`${fields?.level} ${fields?.event}: ${line}`));
  return (times, ...findings) => {
    for (let count = 0; count < times; count += 1) log.check(findings);
    return lines.splice(0);
  };
}

test('a finding is logged once, on one line, and only if it persists', () => {
  const check = checker();
  assert.deepEqual([...check(CHECKS_TO_LOG - 1, C_IS_DOWN), ...check(1), ...check(CHECKS_TO_LOG - 1, C_IS_DOWN)], []);
  assert.deepEqual(check(1, C_IS_DOWN), ['error finding: no response from c. Run: this. Then wait. Or not.']);
  assert.deepEqual(check(10_000, C_IS_DOWN), []);
});

test('a finding about another member is logged too', () => {
  const check = checker();
  check(CHECKS_TO_LOG, C_IS_DOWN);
  assert.equal(check(CHECKS_TO_LOG, { ...C_IS_DOWN, members: ['b'] }).length, 1);
});

test('the log reports when all problems have cleared, and again when they return', () => {
  const check = checker();
  const lowDisk = note('lowDisk', 'the disk is low', 'Free some space.');
  assert.equal(check(CHECKS_TO_LOG, C_IS_DOWN, lowDisk).length, 2);
  assert.deepEqual([...check(CHECKS_TO_FORGET.problem - 1), ...check(CHECKS_TO_LOG, C_IS_DOWN)], []);
  assert.match(check(CHECKS_TO_FORGET.problem).join(), /^info problemsEnded: [^,]*$/);
  assert.match(check(CHECKS_TO_LOG, C_IS_DOWN, lowDisk).join(), /^error finding: no response from c[^,]*$/);
  check(CHECKS_TO_FORGET.note);
  assert.match(check(CHECKS_TO_LOG, lowDisk).join(), /^warn finding: the disk is low/);
});

test('the log does not report that problems have cleared while another is still pending', () => {
  const check = checker();
  check(CHECKS_TO_LOG, C_IS_DOWN);
  check(CHECKS_TO_FORGET.problem - 1);
  assert.doesNotMatch(check(CHECKS_TO_LOG, { ...C_IS_DOWN, members: ['b'] }).join(), /problemsEnded/);
});

test('each change of the CORRUPT alarms is logged at once', () => {
  const check = checker();
  const alarm = (what: string) => ({ ...problem('corrupt', what, 'Copy.'), subject: what, log: { event: 'corrupt' } });
  assert.deepEqual(check(1, alarm('b')), ['error corrupt: b. Copy.']);
  assert.deepEqual(check(1, alarm('b, c')), ['error corrupt: b, c. Copy.']);
  assert.equal(check(1)[0], 'info corrupt: CORRUPT alarm cleared');
  assert.deepEqual(check(1, alarm('b')), ['error corrupt: b. Copy.']);
});

test('the state of the shards is fetched once before a problem is logged, and then every minute', () => {
  const log = new FindingLog(() => {});
  const countRefreshes = (times: number, ...findings: Finding[]): number => {
    let refreshes = 0;
    for (let count = 0; count < times; count += 1) {
      log.check(findings);
      if (log.isRefreshDue) refreshes += 1;
    }
    return refreshes;
  };
  assert.equal(countRefreshes(3, C_IS_DOWN) + countRefreshes(600), 0, 'a restart causes none');
  assert.equal(countRefreshes(CHECKS_TO_LOG, C_IS_DOWN), 1);
  assert.equal(countRefreshes(600, C_IS_DOWN), 10);
  countRefreshes(CHECKS_TO_FORGET.problem);
  assert.equal(countRefreshes(600), 0);
});
