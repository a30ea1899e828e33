import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { ROOT } from '../../support/paths.ts';
import { IS_WIDE, sample, seedCount } from '../../support/seeds.ts';

/** Runs the simulation of a copy of the shop, with one replacement in each of the given files. */
function simulateCopy(edits: Record<string, readonly [from: string | RegExp, to: string]>, args: string[] = []) {
  const directory = mkdtempSync(join(tmpdir(), 'coterie-shop-'));
  try {
    cpSync(join(ROOT, 'examples/shop'), directory, { recursive: true });
    writeFileSync(join(directory, 'package.json'), '{ "type": "module" }');
    mkdirSync(join(directory, 'node_modules'));
    symlinkSync(ROOT, join(directory, 'node_modules/coterie'));
    for (const name of ['express', 'zod'])
      symlinkSync(join(ROOT, 'node_modules', name), join(directory, 'node_modules', name));
    for (const [file, [from, to]] of Object.entries(edits)) {
      const source = readFileSync(join(directory, file), 'utf8');
      assert.notEqual(source.replace(from, to), source, `${file} lacks ${from}`);
      writeFileSync(join(directory, file), source.replace(from, to));
    }
    const options = { cwd: directory, env: { ...process.env, TMPDIR: directory }, encoding: 'utf8' } as const;
    return spawnSync(process.execPath, ['--conditions=coterie-source', 'simulation.js', ...args], options);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** Returns the edit that adds options to the shop's simulation. */
const withOptions = (options: string) => ['...FAULTS,', `...FAULTS, ${options},`] as const;
const SURVIVED =
  /^simulate: survived [^;]* of random faults; not tried: .*\nno order was charged .* no stock was lost\n$/;

describe('the example shop', () => {
  it('the example shop never charges or refunds twice, and loses no stock', () => {
    const { stdout, stderr } = simulateCopy({
      'simulation.js': withOptions(`faultPoints: false, seeds: ${seedCount(1, 200)}`),
    });
    assert.equal(stderr, '');
    assert.match(stdout, SURVIVED);
  });

  it('the example shop also stays correct when its instances embed the store', () => {
    const { stdout, stderr } = simulateCopy(
      { 'simulation.js': withOptions(`faultPoints: false, seeds: ${seedCount(1, 200)}`) },
      ['--embedded'],
    );
    assert.equal(stderr, '');
    assert.match(stdout, SURVIVED);
  });

  it('the example shop also stays correct with faults injected at its fault points', () => {
    // The random faults above already have crashes and lost replies.
    const kinds = IS_WIDE ? '' : ', faultKinds: []';
    const { stdout, stderr } = simulateCopy(
      {
        'simulation.js': withOptions(
          `seeds: 1, faultPoints: { ...FAULTS.faultPoints, runsMax: ${seedCount(4, 120)} }${kinds}`,
        ),
      },
      ['--fault-points'],
    );
    assert.equal(stderr, '');
    assert.match(stdout, /^simulate: survived .* a pause at [1-9].* a late call at [1-9].*\nno order was charged/);
  });

  it('the example shop refuses an order id that cannot be part of an idempotency key', () => {
    const scenario = `
      await simulate({ seed: 1, faults: [], setup }, async ({ start, endpoints }) => {
        await start('shop', new URL('shop.js', import.meta.url), { env: { COTERIE_ENDPOINTS: endpoints, HOST: '0.0.0.0' } });
        const request = { method: 'PUT', headers: { 'content-type': 'application/json' }, body: JSON.stringify(PLAIN) };
        for (const id of ['o1%20', '%E6%97%A5'])
          assert.equal((await fetch('http://shop:3000/orders/' + id, request)).status, 400);
      });`;
    const { status, stderr } = simulateCopy({ 'simulation.js': [/await simulate\(.*/s, scenario] });
    assert.deepEqual([status, stderr], [0, '']);
  });

  it("the example shop counts a customer's orders, and deletes only that customer's old orders", () => {
    const scenario = `
      const { orderCollection } = await import('./orders.js');
      await simulate({ seed: 1, faults: [], setup }, async () => {
        for (const [id, customer, placedAt] of [['old', 'ada', 0], ['new', 'ada', Date.now()], ['other', 'bob', 0]])
          await orderCollection(store).put(id, { ...PLAIN, customer, placedAt, state: 'shipped' });
        const call = async (method) => (await fetch('http://shop-1:3000/customers/ada/orders', { method })).json();
        assert.deepEqual([(await call('GET')).total, await call('DELETE')], [2, { deleted: 1 }]);
        assert.deepEqual(await Array.fromAsync(orderCollection(store).list(), ({ key }) => key), ['new', 'other']);
      });`;
    const { status, stderr } = simulateCopy({ 'simulation.js': [/await simulate\(.*/s, scenario] });
    assert.deepEqual([status, stderr], [0, '']);
  });

  const mistakes = [
    ["without the charge's idempotency key", [/, { 'idempotency-key': `charge.*` }/, ''], /was charged [2-9] times/],
    ['if it returns no stock', [/tx.add\(.*job.value.quantity\);/, ''], /lamps are sold/],
    ['if it cancels an order twice', ['if (!from.includes(current?.value.state)) return false;', ''], /lamps are sold/],
  ] as const;
  for (const [mistake, edit, failure] of sample(mistakes, (_, index) => index === 0)) {
    it(`the shop's simulation fails with the default seeds ${mistake}`, () => {
      const { status, stderr } = simulateCopy({
        'orders.js': edit,
        'simulation.js': withOptions('faultPoints: false, shrink: false'),
      });
      assert.equal(status, 1);
      assert.match(/SimulationError: .*/.exec(stderr)?.[0] ?? stderr, failure);
    });
  }
});
