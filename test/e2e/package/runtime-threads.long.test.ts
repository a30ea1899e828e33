/** Runs the features that start further threads on each runtime that the manual lists. */
import assert from 'node:assert/strict';
import { before, describe, test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { open } from '../../../src/exports/coterie.ts';
import { freePorts } from '../../support/ports.ts';
import { Project, RUNTIMES } from './runtimes.ts';

const project = new Project();
const { newPath } = project;
before(() => project.install());

for (const { name, command, skip } of RUNTIMES) {
  describe(`on ${name}`, { skip }, () => {
    test('a continuous backup to a directory has every write after a close', async (t) => {
      const [directory, backup, restored] = [newPath(), newPath(), newPath()];
      const { call, end } = project.start(t, command);
      await call('open', directory, { backup: { to: backup } });
      for (const count of [1, 2]) assert.equal(await call('increment', 'count'), count);
      await call('close');
      assert.match(await end(), /backupOnSameDisk/);
      assert.equal((await runRecorded(['restore', backup, '--data', restored])).stderr, '');
      await using store = await open(restored);
      assert.equal((await store.get('count'))?.valueText, '2');
    });

    // Deno can crash while several members meet, as the manual says. A single member has the same threads.
    const names = name.startsWith('Deno') ? ['a'] : ['a', 'b'];
    test(`a cluster of ${names.length} forms, and serves a client`, async (t) => {
      const ports = await freePorts(names.length);
      const cluster = Object.fromEntries(names.map((name, at) => [name, `127.0.0.1:${ports[at]}`]));
      const calls = names.map(() => project.start(t, command).call);
      await Promise.all(calls.map((call, at) => call('open', newPath(), { name: names[at], cluster })));
      for (const [at, call] of calls.entries()) assert.equal(await call('increment', 'count'), at + 1);
      assert.equal(await calls[0]('incrementRemotely', Object.values(cluster).at(-1), 'count'), names.length + 1);
      await Promise.all(calls.map((call) => call('close')));
    });

    test('a store works in a worker thread of the application', async (t) => {
      const directory = newPath();
      const { call, end } = project.start(t, command);
      await call('inWorker', 'open', directory);
      await call('inWorker', 'increment', 'count');
      await call('inWorker', 'close');
      await call('terminateWorker');
      await call('open', directory);
      assert.equal(await call('increment', 'count'), 2);
      await call('close');
      await end();
    });
  });
}
