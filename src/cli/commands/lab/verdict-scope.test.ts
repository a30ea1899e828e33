// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeResult, explore, processModel } from '../../../exports/check.ts';
import { loadCheckable } from '../../modules/checkable.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

const NAIVE = 'examples/lock/naive.ts';
const LOCK = 'examples/lock/lock.ts';

const printed = async (...typed) => (await runRecorded(typed)).stdout;
const lastCommand = (stdout) => / coterie (.*)\n$/.exec(stdout)[1].split(' ');

test('a check without faults says so, and shows a command that adds one', async () => {
  const stdout = await printed('check', NAIVE);
  assert.match(
    stdout,
    /\nNo faults were tried: no crashes, no drops, no duplicates, no partitions.*\nBounds: 3 nodes; /,
  );
  assert.deepEqual(lastCommand(stdout), ['check', NAIVE, '--faults', 'crashes=1']);
  assert.equal((await runRecorded(lastCommand(stdout))).code, 1);
  assert.deepEqual(lastCommand(await printed('check', NAIVE, '--faults', 'timers=9')).at(-1), 'timers=9,crashes=1');
});

test('a check with faults states those that it tried and those that it did not, as text and as JSON', async () => {
  const typed = ['check', LOCK, '--faults', 'crashes=1,drops=2,timers=1', '--depth', '99'];
  const stdout = await printed(...typed);
  assert.match(stdout, /\nFaults tried, per run: up to 1 crash, up to 2 drops\. Not tried: duplicates, partitions/);
  assert.match(stdout, /\nBounds: 3 nodes; at most 1 timer fires in a run; /);
  assert.doesNotMatch(stdout, /To add a fault/);
  const { faultsTried, faultsNotTried, bounds } = JSON.parse(await printed(...typed, '--json'));
  assert.deepEqual(faultsTried, { crashes: 1, drops: 2 });
  assert.ok(faultsNotTried.includes('partitions'));
  assert.deepEqual([bounds.nodes.length, bounds.timers, bounds.depth], [3, 1, 99]);
});

test("the verdict lists the model's options that add or restrict faults", async () => {
  const { options } = await loadCheckable(NAIVE);
  const verdict = (changes) => {
    const model = processModel({ nodes: options.nodes, ...changes });
    return describeResult(model, explore(model, { limits: { states: 100 } }));
  };
  assert.match(verdict({ network: 'set' }), /any number of drops, any number of duplicates\. Not tried: crashes/);
  assert.match(verdict({ budgets: { crashes: 2 }, crashing: ['ann'] }), /up to 2 crashes \(only of ann\)/);
  assert.match(verdict({ budgets: { crashes: 1 }, crashing: [] }), /No faults were tried/);
  assert.match(verdict({ budgets: { partitions: 1 }, cuts: [['ann', 'bob']] }), /1 partition \(isolating ann\+bob\)/);
  assert.match(verdict({ network: 'fifo', timely: true }), /arrive in order; every message arrives before any timeout/);
});

test("check warns first about a requested fault that the protocol's model prunes", async () => {
  const typed = ['check', 'byzantine-generals', '--nodes', '5', '--faults', 'drops=1'];
  assert.match(
    await printed(...typed),
    /^byzantine-generals@5: Asked for, but not tried: drops\..*\nEvery property holds.*\nRestricted .*\nNo faults were tried/,
  );
  const { faultsTried, faultsNotTried, faultsLeftOut } = JSON.parse(await printed(...typed, '--json'));
  assert.deepEqual([faultsTried, faultsNotTried.includes('drops'), faultsLeftOut], [{}, true, ['drops']]);
});

test('a crashed Byzantine general counts as a traitor at any size, and the search continues to the decision', async () => {
  const { options } = await loadCheckable('byzantine-generals@5');
  const decisionWithoutA = (world) =>
    !('decision' in (world.process('a') ?? {})) &&
    world.process('b')?.decision === 'attack' &&
    !world.process('b').heard.has('commander a');
  const system = { ...options, budgets: { crashes: 1 }, goals: { decisionWithoutA } };
  const { verdict, scope } = explore(processModel(system));
  assert.deepEqual([verdict, scope.faultsTried], ['holdsWithinBound', { crashes: 1 }]);
});

test('the default Byzantine generals check reports that it skips runs with two faulty generals', async () => {
  const stdout = await printed('check', 'byzantine-generals', '--faults', 'crashes=2', '--depth', '3');
  assert.match(stdout, /\nRestricted at this size: Runs in which more than 1 of the generals are faulty/);
});

test('a simulation states the faults that occurred and its bounds, as text and as JSON', async () => {
  const typed = ['sim', 'examples/lock/busy.ts', '--seeds', '10', '--without', 'crashes'];
  const stdout = await printed(...typed);
  assert.match(
    stdout,
    /\n {2}faults tried: pauses, drops, .*\n {2}not tried: crashes.*\n {2}bounds, per seed: up to 3 nodes/,
  );
  const { faultsTried, faultsNotTried, bounds } = JSON.parse(await printed(...typed, '--json'));
  assert.ok(faultsTried.drops > 0 && faultsTried.drops <= 10);
  assert.deepEqual([faultsNotTried[0], bounds.nodes], ['crashes', 3]);
});

test('a simulation without faults says so, and shows a command that adds them', async () => {
  const stdout = await printed('sim', NAIVE, '--without', 'crashes,pauses,drops,duplicates,delays,disks,clocks');
  assert.match(stdout, /\n {2}no faults were tried/);
  assert.deepEqual(lastCommand(stdout), ['sim', NAIVE]);
});

test('a run whose faults all had no effect reports that, and does not suggest adding faults', async () => {
  const stdout = await printed('sim', 'bully', '--seed', '1');
  assert.match(stdout, /\n {2}no fault had an effect\n.*\n {2}\d+ faults, of which none had an effect\n/s);
  assert.doesNotMatch(stdout, /to add faults/);
});

test('a simulation refuses the flags that only a year-of-a-cluster scenario takes', async () => {
  for (const flag of ['--machines', '--days', '--report']) {
    const { code, stderr } = await runRecorded(['sim', 'bully', '--seed', '1', flag, '3']);
    assert.equal(code, 2);
    assert.match(stderr, new RegExp(`${flag} applies only to a year-of-a-cluster scenario`));
  }
});
