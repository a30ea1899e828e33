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

    test('two members form a cluster, which serves a client', async (t) => {
      const [a, b] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
      const members = Object.keys({ a, b }).map((name) => ({ name, directory: newPath(), ...start(t, command) }));
      await Promise.all(
        members.map(({ call, directory, name }) => call('open', directory, { name, cluster: { a, b } })),
      );
      const [first, second] = members;
      assert.equal(await first.call('increment', 'count'), 1);
      assert.equal(await second.call('increment', 'count'), 2);
      assert.equal(await first.call('incrementRemotely', b, {}, 'count'), 3);
      await Promise.all(members.map(({ call }) => call('close')));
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
