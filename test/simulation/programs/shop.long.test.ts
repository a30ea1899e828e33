import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';

const ROOT = join(import.meta.dirname, '../../..');

/** Runs the simulation of a copy of the shop, with one replacement in each of the given files. */
function simulateCopy(edits: Record<string, readonly [from: string, to: string]>) {
  const directory = mkdtempSync(join(tmpdir(), 'coterie-shop-'));
  try {
    cpSync(join(ROOT, 'examples/shop'), directory, { recursive: true });
    writeFileSync(join(directory, 'package.json'), '{ "type": "module" }');
    mkdirSync(join(directory, 'node_modules'));
    symlinkSync(ROOT, join(directory, 'node_modules/coterie'));
    symlinkSync(join(ROOT, 'node_modules/express'), join(directory, 'node_modules/express'));
    for (const [file, [from, to]] of Object.entries(edits)) {
      const source = readFileSync(join(directory, file), 'utf8');
      assert.ok(source.includes(from), `${file} lacks ${from}`);
      writeFileSync(join(directory, file), source.replace(from, to));
    }
    const options = { cwd: directory, env: { ...process.env, TMPDIR: directory }, encoding: 'utf8' } as const;
    return spawnSync(process.execPath, ['--conditions=coterie-source', 'simulation.js'], options);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

describe('the example shop', () => {
  it('charges each order exactly once', () => {
    const { stdout, stderr } = simulateCopy({ 'simulation.js': ['simulate({}', 'simulate({ seeds: 3 }'] });
    assert.deepEqual([stdout, stderr], ['each order was charged exactly once, with every seed\n', '']);
  });

  it('is caught charging twice by the default seeds, once its idempotency key is removed', () => {
    const { status, stderr } = simulateCopy({
      'shop.js': [", 'idempotency-key': job.value.order", ''],
      'simulation.js': ['simulate({}', 'simulate({ shrink: false }'],
    });
    assert.equal(status, 1);
    assert.match(stderr, /SimulationError: seed \d+, .*order o\d was charged [2-9] times\nfaults:\n/);
  });
});
