import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect, open } from '../../../src/exports/coterie.ts';
import { coterie } from '../../support/command.ts';
import { freePorts } from '../../support/ports.ts';
import { TestNode } from '../../support/servers/cluster.ts';
import { Load } from '../../support/servers/load.ts';
import { untilVoters } from './voters.ts';

test('a single-process store grows to three and five members, moves to three new ones, and loses no write', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'coterie-members-'));
  const ports = await freePorts(3 * 6);
  const nodes: TestNode[] = [];
  const at = (name: string, port: number) => `127.0.0.1:${ports[3 * 'abcdef'.indexOf(name) + port]}`;
  const start = async (name: string, flags: readonly string[]): Promise<TestNode> => {
    const place = { name, client: at(name, 0), calls: ports[3 * 'abcdef'.indexOf(name) + 1] ?? 0 };
    const node = new TestNode(place, join(directory, name), ['--peer', at(name, 2), ...flags]);
    nodes.push(node);
    await node.start();
    return node;
  };
  try {
    const store = await open(join(directory, 'a'));
    await store.put('before', 'all');
    await store.close();
    const a = await start('a', []);
    await using load = new Load(
      'abcdef'.split('').map((name) => at(name, 0)),
      8,
    );
    await load.progress(50);
    const b = await start('b', ['--join', a.client]);
    const c = await start('c', ['--join', b.client]);
    await untilVoters(c.client, 'abc');
    await a.complaint(/ voters: a, [bc]; learners: [bc]$| voters: a, [bc], [bc]$/);
    await Promise.all([start('d', ['--join', c.client]), start('e', ['--join', a.client])]);
    await untilVoters(c.client, 'abcde');
    await load.progress(100);

    // Replace a permanently lost member, and remove the other two original members while they run.
    await b.kill();
    const f = await start('f', ['--join', c.client, '--replace', 'b']);
    await untilVoters(f.client, 'acdef');
    for (const [node, left] of [
      [a, 'cdef'],
      [c, 'def'],
    ] as const) {
      const removed = await coterie(['member', 'remove', node.name, '--endpoints', f.client]);
      assert.equal(removed.code, 0, removed.stderr);
      await node.complaint(/was removed from its cluster/);
      await untilVoters(f.client, left);
    }
    await load.progress(100);
    await load.stop();
    await load.verify([f.client]);
    await using last = connect(f.client, { discover: false });
    assert.equal((await last.get('before'))?.valueText, 'all');
  } finally {
    await Promise.all(nodes.map((node) => node.kill()));
    await rm(directory, { recursive: true, force: true });
  }
});
