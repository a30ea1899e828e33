import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chargedAttempts } from '../../../../api/calls/job-record.ts';
import { afterStall, aloneMs, Isolation } from './isolation.ts';

const SUSPECT = { attempts: 2, uncharged: 2, stalls: 2 };
const IDLE = { count: 0, aloneUntilMs: 0 };
const running = (stalls) => ({ count: 1, aloneUntilMs: aloneMs(stalls) });

/** Returns the ids of the jobs that a worker takes by this rule. */
function chosenBy(rule, jobs) {
  const taken = [];
  for (const [id, progress] of Object.entries(jobs)) {
    const ruling = rule.judge({ id, revision: 1, progress: { attempts: 0, ...progress } }, taken.length);
    if (ruling === 'take' || ruling === 'takeLast') taken.push(id);
    if (ruling === 'stop' || ruling === 'takeLast') break;
  }
  return taken.join('');
}

/** Returns the jobs that one worker takes at each of the given times. */
function choices(role, staying, jobs, timesMs = [0]) {
  let nowMs = 0;
  const isolation = new Isolation({ now: () => nowMs }, 5);
  return timesMs.map((atMs) => {
    nowMs = atMs;
    return chosenBy(isolation[`${role}Rule`](staying, 100), jobs);
  });
}

test("a worker's crash uses up a job's attempt if the job ran alone, and a crash suspect's earlier stalls then count too", () => {
  const charged = (progress, wasAlone) => chargedAttempts(afterStall(progress, 'w', wasAlone));
  assert.equal(charged({ attempts: 1 }, false), 0);
  assert.equal(charged({ attempts: 1 }, true), 1);
  assert.equal(charged({ ...SUSPECT, attempts: 3 }, true), 3);
  assert.equal(charged({ attempts: 11, uncharged: 10, stalls: 10 }, false), 1);
});

test('attempts lost to an outage do not count against a crashing job', () => {
  const progress = { attempts: 8, uncharged: 5, stalls: 2, outage: { sinceMs: 0, attempts: 5 } };
  assert.equal(chargedAttempts(afterStall(progress, 'w', true)), 3);
});

test('an older worker runs a job suspected of crashing workers alone, unless that job has no attempts left', () => {
  assert.deepEqual(choices('senior', IDLE, { a: {}, s: SUSPECT, b: {} }), ['a']);
  assert.deepEqual(choices('senior', IDLE, { s: SUSPECT, b: {} }), ['s']);
  assert.deepEqual(choices('senior', IDLE, { s: { attempts: 5, stalls: 2 }, b: {} }), ['sb']);
});

test('an older worker waits up to 30 seconds for its running jobs before it starts a job suspected of crashing workers', () => {
  assert.deepEqual(choices('senior', running(0), { s: SUSPECT, b: {} }, [0, 29_999, 30_000]), ['', '', 's']);
});

test('the time for which a crash suspect runs alone doubles with each stall', () => {
  assert.deepEqual(choices('senior', running(2), { a: {} }, [29_999, 30_000]), ['', 'a']);
  assert.deepEqual(choices('senior', running(3), { a: {} }, [59_999, 60_000]), ['', 'a']);
});

test('a newer worker leaves a job suspected of crashing workers to the older workers for a minute', () => {
  assert.deepEqual(choices('junior', running(0), { s: SUSPECT, b: {} }, [0, 59_999, 60_000]), ['b', 'b', 's']);
});

test('a newer worker takes a job suspected of crashing workers as a last resort only if it is idle', () => {
  const lastResort = (staying) => {
    const rule = new Isolation({ now: () => 0 }, 5).juniorRule(staying, 100);
    chosenBy(rule, { s: SUSPECT });
    return rule.lastResort()?.id;
  };
  assert.deepEqual([lastResort(IDLE), lastResort(running(0))], ['s', undefined]);
});
