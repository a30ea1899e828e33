import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { existsSync } from 'node:fs';
import { mkdtemp, open, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { connect } from '../../../src/exports/coterie.ts';
import { coterie } from '../../support/command.ts';
import { freePorts, listen } from '../../support/ports.ts';
import { TestCluster, TestNode } from '../../support/servers/cluster.ts';

/** A refused start must print one line on stderr, and exit with a non-zero code. */
async function refused(typed: readonly string[], code: number, message: RegExp): Promise<void> {
  const result = await coterie(typed);
  assert.equal(result.code, code, result.stderr);
  assert.match(result.stderr, message);
  assert.equal(result.stderr.trimEnd().split('\n').length, 1, result.stderr);
}

describe('a member refuses to start', () => {
  let directory: string;
  let ports: number[];
  const at = (index: number): string => `127.0.0.1:${ports[index]}`;

  before(async () => {
    directory = await mkdtemp(join(tmpdir(), 'coterie-refusals-'));
    ports = await freePorts(4);
  });

  after(() => rm(directory, { recursive: true }));

  it('when another process holds its data directory, and names that process', async () => {
    const cluster = await TestCluster.start(1);
    try {
      const [node] = cluster.nodes;
      assert(node !== undefined);
      await refused(
        ['serve', '--data', node.directory, '--client', at(0)],
        1,
        new RegExp(`in use by .*\\b${node.pid}\\b.*Stop .*or use another directory`),
      );
    } finally {
      await cluster.close();
    }
  });

  it('when the client port is in use', async () => {
    await using server = createServer();
    const port = await listen(server, 0);
    const typed = ['serve', '--data', join(directory, 'port'), '--client', `127.0.0.1:${port}`];
    await refused(typed, 1, new RegExp(`cannot listen for clients on 127.0.0.1:${port}: the port is in use; .*choose`));
    assert.equal(existsSync(join(directory, 'port')), false, 'no directory is left of it');
  });

  it('when the request-reply port is in use', async () => {
    await using socket = createSocket('udp4');
    await new Promise<void>((resolve) => socket.bind({ address: '127.0.0.1', port: 0 }, resolve));
    const { port } = socket.address();
    const typed = ['serve', '--data', join(directory, 'udp'), '--client', at(0), '--request-reply', `${port}`];
    await refused(
      typed,
      1,
      new RegExp(`cannot listen for request-reply on UDP 127.0.0.1:${port}: the port is in use; `),
    );
    assert.equal(existsSync(join(directory, 'udp')), false, 'no directory is left of it');
  });

  it('when the peer port is in use', async () => {
    await using server = createServer();
    const port = await listen(server, 0);
    const cluster = `a=127.0.0.1:${port},b=${at(1)},c=${at(2)}`;
    const typed = ['serve', '--data', join(directory, 'peer'), '--client', at(0), '--cluster', cluster];
    await refused(typed, 1, new RegExp(`cannot listen for peers on 127.0.0.1:${port}: the port is in use; .*choose`));
    assert.equal(existsSync(join(directory, 'peer')), false, 'no directory is left of it');
  });

  it('when its directory is not writable', async () => {
    const file = join(directory, 'file');
    await writeFile(file, '');
    await refused(
      ['serve', '--data', join(file, 'data'), '--client', at(0)],
      1,
      /cannot use ".*file\/data" as the data directory: .*Choose a directory that this user can write to/,
    );
  });

  it('when its directory holds the data of another member', async (t) => {
    const cluster = await TestCluster.start(1);
    t.after(() => cluster.close());
    const [node] = cluster.nodes;
    assert(node !== undefined);
    await node.stop();
    const typed = ['serve', '--name', 'z', '--data', node.directory, '--client', at(0)];
    await refused(typed, 1, /belongs to node "a" .* but node "z" .* use another directory/);
  });

  it('to talk to members configured for another cluster, and logs why', async () => {
    const [peers, calls] = [await freePorts(2), await freePorts(2)];
    const [a = '', b = ''] = peers.map((port) => `127.0.0.1:${port}`);
    const clusters = [`a=${a},b=${b}`, `a=${a},b=${b},c=127.0.0.1:1`];
    const nodes = clusters.map((cluster, index) => {
      const name = index === 0 ? 'a' : 'b';
      const place = { name, client: at(index), calls: calls[index] ?? 0 };
      return new TestNode(place, join(directory, `mismatch-${name}`), ['--cluster', cluster]);
    });
    try {
      await Promise.all(nodes.map((node) => node.start()));
      const [first] = nodes;
      assert(first !== undefined);
      await first.complaint(/cluster "a,b,c".* cluster "a,b"|cluster "a,b".* cluster "a,b,c"/);
    } finally {
      await Promise.all(nodes.map((node) => node.kill()));
    }
  });

  it('when the command line is invalid', async () => {
    await refused(
      ['serve', '--dta', 'x'],
      2,
      /^coterie: unknown flag '--dta': did you mean --data\? Valid flags: --name, /m,
    );
    await refused(
      ['serve', '--data', 'x', '--client', '2379'],
      2,
      /--client must be host:port, such as 127.0.0.1:2379: got '2379'/,
    );
    await refused(
      ['serve', '--name', 'z', '--data', 'x', '--cluster', 'a=h:1,b=h:2'],
      2,
      /--cluster must include this member, 'z', but lists only a, b: set --name to one of them/,
    );
    await refused(
      ['serve', '--data', 'x', '--client', 'h:1', '--peer', 'h:1', '--cluster', 'a=h:1,b=h:2'],
      2,
      /^coterie: the client and peer addresses must differ, but both are h:1: choose another port for --client or --peer$/m,
    );
    await refused(
      ['serve', '--data', 'x', '--client', '0.0.0.0:1', '--cluster', 'a=h:1,b=h:2'],
      2,
      /another port for --client or --peer$/m,
    );
    await refused(['up', '--nodes', '7', '--client-port', '9000'], 2, /choose a lower --client-port/);
    await refused(['up', '--nodes', '7', '--request-reply', '9000'], 2, /choose a lower --request-reply/);
    await refused(['up', '--request-reply-cache', '1MiB'], 2, /requires --request-reply PORT/);
  });

  it('when a byte in the middle of its log is corrupted, and reports the location', async () => {
    const cluster = await TestCluster.start(1);
    try {
      const [node] = cluster.nodes;
      assert(node !== undefined);
      {
        await using store = connect(node.client);
        for (let n = 0; n < 50; n += 1) await store.put(`k${n}`, 'x'.repeat(200));
      }
      await node.kill();
      const { file } = await corruptMiddle(join(node.directory, 'wal'));
      await assert.rejects(node.start(), (error: Error) => {
        assert.match(error.message, /ended with code 1/);
        assert.match(error.message, /the write-ahead log is damaged: ".*" at byte \d+/);
        assert(error.message.includes(file), `${error.message} names ${file}`);
        return true;
      });
      assert.equal(node.complaints.trimEnd().split('\n').length, 1);
    } finally {
      await cluster.close();
    }
  });
});

describe('a cluster without a quorum', () => {
  let cluster: TestCluster;

  before(async () => {
    cluster = await TestCluster.start(3);
    await (await cluster.follower()).kill();
    await (await cluster.leader()).kill();
  });

  after(() => cluster.close());

  it('reports which members respond, instead of hanging', async () => {
    const survivor = cluster.nodes.find((node) => node.isRunning);
    assert(survivor !== undefined);
    const endpoint = survivor.client;
    const others = ['a', 'b', 'c'].filter((name) => name !== survivor.name);
    const message = new RegExp(
      `^coterie: (?:the outcome is unknown: )?${survivor.name} sees no quorum: 1 of 3 members reachable from here, 2 required. The others may have one: check ${others.join(' and ')}`,
      'm',
    );
    const [remove, join, put, get, stale, status] = await Promise.all([
      coterie(['member', 'remove', others[0] ?? '', '--endpoints', endpoint]),
      coterie(['serve', '--join', endpoint, '--data', `${survivor.directory}-new`]),
      coterie(['put', 'k', 'v', '--endpoints', cluster.endpoints.join(',')]),
      coterie(['get', 'k', '--endpoints', endpoint]),
      coterie(['get', 'k', '--endpoints', endpoint, '--consistency', 'stale']),
      coterie(['status', '--endpoints', endpoint]),
    ]);
    for (const { stderr } of [remove, join]) {
      assert.match(stderr, message);
      assert.match(stderr, /lost for good, see docs\/operations\/lost-quorum.md/);
    }
    assert.match(put.stderr, message);
    assert(put.code === 1 || put.code === 3, `put ended with ${put.code}`);
    assert.match(get.stderr, message);
    assert.equal(get.code, 1);
    assert.deepEqual(stale, { code: 0, stdout: '', stderr: '' });
    assert.equal(status.code, 1);
    assert.equal(status.stdout.match(/unreachable/g)?.length, 2, status.stdout);
  });

  it('recovers when the other members return', async () => {
    await cluster.startAll();
    const endpoints = cluster.endpoints.join(',');
    assert.equal((await coterie(['put', 'back', 'yes', '--endpoints', endpoints])).code, 0);
    assert.equal((await coterie(['get', 'back', '--endpoints', endpoints])).stdout, 'yes\n');
  });
});

/** Flips a bit halfway through what was written to the log's first segment. */
async function corruptMiddle(directory: string): Promise<{ readonly file: string }> {
  const [file] = (await readdir(directory)).sort();
  assert(file !== undefined, 'the log has a file');
  const path = join(directory, file);
  const bytes = await readFile(path);
  const written = bytes.findLastIndex((byte) => byte !== 0);
  const at = Math.floor(written / 2);
  const handle = await open(path, 'r+');
  try {
    await handle.write(Uint8Array.of((bytes[at] ?? 0) ^ 1), 0, 1, at);
  } finally {
    await handle.close();
  }
  return { file };
}
