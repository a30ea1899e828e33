/** Moves a real etcd cluster to Coterie with the commands that `coterie etcd` prints when it refuses etcd's data. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { coterie, execute, pasted } from '../support/command.ts';
import { MAIN } from '../support/paths.ts';
import { freePorts } from '../support/ports.ts';
import { Program } from '../support/program.ts';
import { sample } from '../support/seeds.ts';
import { skipWithout, tool } from '../support/tools.ts';
import { until } from '../support/until.ts';

function hashFiles(directory) {
  return readdirSync(directory, { recursive: true, withFileTypes: true }).map((entry) => {
    const path = join(entry.parentPath, entry.name);
    return [path, entry.isFile() && hash('sha256', readFileSync(path))];
  });
}

/** Retries an etcdctl command until it succeeds, and returns its output. */
function etcdctl({ client }, ...words) {
  return until(
    async () => {
      const { code, stdout } = await execute(tool('etcdctl'), ['--endpoints', client, ...words]);
      return code === 0 ? stdout : undefined;
    },
    () => `etcdctl ${words.join(' ')} kept failing`,
  );
}

for (const names of sample([['one'], ['one', 'two', 'three']], (each) => each.length > 1)) {
  test(`the commands that coterie etcd prints migrate an etcd cluster of ${names.length}`, {
    skip: skipWithout('etcd', 'etcdctl'),
  }, async (t) => {
    const root = mkdtempSync(join(tmpdir(), 'coterie-printed-migration-'));
    t.after(async () => {
      await Program.killAll();
      rmSync(root, { recursive: true });
    });
    const urls = (await freePorts(2 * names.length)).map((port) => `http://127.0.0.1:${port}`);
    const members = names.map((name) => ({ name, client: urls.pop(), peer: urls.pop(), home: join(root, name) }));
    const flagsOf = ({ name, client, peer, home }) => [
      ...['--name', name, '--data-dir', join(home, 'data'), '--wal-dir', join(home, 'wal')],
      ...['--listen-client-urls', client, '--advertise-client-urls', client],
      ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
      ...['--initial-cluster', members.map((member) => `${member.name}=${member.peer}`).join(',')],
    ];
    const startEtcd = () => members.map((member) => new Program(tool('etcd'), flagsOf(member)));
    const shell = async (line) => {
      const { code, stderr } = await execute('sh', ['-c', pasted(line)], { cwd: root });
      assert.equal(code, 0, stderr);
    };
    const read = async (member) => JSON.parse(await etcdctl(member, 'get', 'key', '-w', 'json'));

    startEtcd();
    await etcdctl(members[0], 'put', 'key', 'old');
    await etcdctl(members[0], 'put', 'key', 'new');
    const { kvs } = await read(members[0]);
    await Program.killAll();

    const files = hashFiles(root);
    const steps = [];
    for (const member of members) {
      const { code, stderr } = await coterie(['etcd', ...flagsOf(member)], { cwd: root });
      assert.equal(code, 1);
      const [save, restore, dataDir] = [/^ +(etcdctl .*)/m, /^ {5}(.* restore .*)/m, /again, with --data-dir (.*)/].map(
        (pattern) => pattern.exec(stderr)?.[1] ?? assert.fail(stderr),
      );
      steps.push({ member, save, restore, dataDir });
    }
    assert.deepEqual(hashFiles(root), files);

    startEtcd();
    await read(members[0]);
    await shell(steps[0].save);
    await Program.killAll();
    for (const { restore } of steps) await shell(restore);
    const programs = steps.map(
      ({ member, dataDir }) => new Program(process.execPath, [MAIN, 'etcd', ...flagsOf(member), '--data-dir', dataDir]),
    );
    for (const program of programs)
      await program.during(
        until(
          () => program.complaints.includes('ready to serve') || undefined,
          () => 'a member is not ready',
        ),
      );
    for (const member of members) {
      const { header, kvs: migrated } = await read(member);
      assert.deepEqual(migrated, kvs);
      assert.ok(header.revision > 1_000_000_000);
    }
    const listed = JSON.parse(await etcdctl(members[0], 'member', 'list', '-w', 'json')).members;
    assert.deepEqual(
      listed.map(({ name, peerURLs, clientURLs }) => [name, ...peerURLs, ...clientURLs]).sort(),
      members.map(({ name, peer, client }) => [name, peer, client]).sort(),
    );
  });
}
