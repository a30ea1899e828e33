// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { cp, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { type Address, address, nodeOf } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';
import type { Host } from './host.ts';
import { addIncarnations, type Count, Counter, openHost } from './test-host.fixture.ts';

const definition = () => new Map([['counter', new Counter()]]);

/** Damage done to b's directory while b is down. */
type Accident = (directory: string, copy: string) => Promise<void>;

const LISTEN = { host: '127.0.0.1', port: 0 };

interface Said {
  readonly byA: string;
  readonly byB: string;
}

/** Filters the log to lines about connections, because a busy machine logs other things too. */
function ofConnections(say: (line: string) => void): (line: string) => void {
  return (line) => {
    if (line.includes('connect')) say(line);
  };
}

/**
 * Connects a and b, applies the accident to b's directory, restarts both, and returns what each logs about the other.
 */
async function meetAgain(t: TestContext, accident: Accident): Promise<Said> {
  const path = temporaryDirectory(t);
  const [a, b, copy] = ['a', 'b', 'copy'].map((name) => join(path, name)) as [string, string, string];
  const run = async (): Promise<Said> => {
    const [byA, byB] = [Promise.withResolvers<string>(), Promise.withResolvers<string>()];
    const listening = await openHost(b, { node: 'b', listen: LISTEN, definition, onLog: ofConnections(byB.resolve) });
    assert.ok(listening.endpoint);
    const peers = new Map([['b', listening.endpoint]]);
    const dialling = await openHost(a, { node: 'a', peers, definition, onLog: ofConnections(byA.resolve) });
    t.after(() => Promise.all([dialling.close(), listening.close()]));
    const said = { byA: await byA.promise, byB: await byB.promise };
    await Promise.all([dialling.close(), listening.close()]);
    return said;
  };
  await run();
  await cp(b, copy, { recursive: true });
  await run();
  await accident(b, copy);
  return run();
}

/** Asserts that both nodes log the refusal, because the operators of both need to know. */
function assertRefused({ byA, byB }: Said): void {
  const met = 'this node, "b", has lost data since it was last connected to node "a": its data directory was wiped';
  assert.ok(byA.startsWith(`no connection to node "b": it refused: ${met}`), byA);
  assert.ok(byB.startsWith(`refused a connection: ${met}`), byB);
}

test('a peer that restarts with all of its data is accepted', async (t) => {
  const { byA, byB } = await meetAgain(t, async () => {});
  assert.deepEqual({ byA, byB }, { byA: 'connected to node "b"', byB: 'connected to node "a"' });
});

test('a peer whose data were wiped is refused', async (t) => {
  const said = await meetAgain(t, (directory) => rm(directory, { recursive: true }));
  assertRefused(said);
});

test('a peer rolled back to an old copy of its data is refused', async (t) => {
  const said = await meetAgain(t, async (directory, copy) => {
    await rm(directory, { recursive: true });
    await cp(copy, directory, { recursive: true });
  });
  assertRefused(said);
});

test('a peer rolled back to an old copy is still refused after hundreds of starts', async (t) => {
  const said = await meetAgain(t, async (directory, copy) => {
    await rm(directory, { recursive: true });
    await cp(copy, directory, { recursive: true });
    await addIncarnations(directory, 200);
  });
  assertRefused(said);
});

test('an intact peer is accepted after a thousand crashes, and its incarnation history stays short', async (t) => {
  const { byA } = await meetAgain(t, async (directory) => {
    await addIncarnations(directory, 1_000);
    const { lineage } = JSON.parse(await readFile(join(directory, 'identity.json'), 'utf8'));
    assert.equal(lineage.lives.length, 64);
  });
  assert.equal(byA, 'connected to node "b"');
});

test('a peer whose history was truncated by an earlier release is accepted', async (t) => {
  const { byA } = await meetAgain(t, async (directory) => {
    await addIncarnations(directory, 70);
    await rm(join(directory, 'incarnations'));
    await addIncarnations(directory, 3);
  });
  assert.equal(byA, 'connected to node "b"');
});

/** Sends b a count request, and outputs when b has replied. */
class Asker extends Process<Count, never, never, null> {
  override onMessage(from: Address): void {
    if (nodeOf(from) === 'a') this.send(address('b'), { type: 'count' });
    else this.output(null);
  }
}

class AnsweringCounter extends Process<Count, never, number> {
  override onMessage(from: Address): void {
    this.persist(1);
    this.send(from, { type: 'count' });
  }
}

test('a peer rolled back to a copy made since its last start is refused', async (t) => {
  const path = temporaryDirectory(t);
  const [a, b, copy] = ['a', 'b', 'copy'].map((name) => join(path, name)) as [string, string, string];
  let answer = (): void => undefined;
  const run = async (during: (count: () => Promise<void>) => Promise<void>): Promise<string> => {
    const said = Promise.withResolvers<string>();
    const counter = await openHost(b, { node: 'b', listen: LISTEN, definition: () => new AnsweringCounter() });
    const peers = new Map([['b', counter.endpoint ?? assert.fail()]]);
    const onOutput = () => answer();
    const asker = await openHost(a, {
      peers,
      definition: () => new Asker(),
      onLog: ofConnections(said.resolve),
      onOutput,
    });
    t.after(() => Promise.all([counter.close(), asker.close()]));
    const line = await said.promise;
    await during(async () => {
      const answered = new Promise<void>((resolve) => (answer = resolve));
      const ask = (): void => asker.deliver('', { type: 'count' });
      const again = setInterval(ask, 1_000); // messages may be lost
      ask();
      await answered;
      clearInterval(again);
    });
    await counter.close();
    await asker.close();
    return line;
  };
  const met = await run(async (count) => {
    await count();
    await cp(b, copy, { recursive: true, filter: (file) => !/^lock-|\.[0-9a-f-]{36}$/.test(basename(file)) });
    await count();
  });
  assert.equal(met, 'connected to node "b"');
  await rm(b, { recursive: true });
  await cp(copy, b, { recursive: true });
  for (let attempt = 0; attempt < 2; attempt += 1) {
    assert.match(
      await run(async () => {}),
      /has lost data since it was last connected to node "a": its data directory was wiped/,
    );
  }
});

async function counted(directory: string): Promise<void> {
  const done = Promise.withResolvers<void>();
  const host: Host = await openHost(directory, { definition, onOutput: () => done.resolve() });
  host.deliver('counter', { type: 'count' });
  await done.promise;
  await host.close();
}

test('a node whose log is missing refuses to start, on every attempt', async (t) => {
  const directory = temporaryDirectory(t);
  await counted(directory);
  for (const name of await readdir(join(directory, 'wal'))) await rm(join(directory, 'wal', name));
  for (let attempt = 0; attempt < 2; attempt += 1) {
    await assert.rejects(openHost(directory, { definition }), {
      code: 'walMissing',
      message: /although this node has run here/,
    });
  }
});

test('data without an identity file is refused', async (t) => {
  const directory = temporaryDirectory(t);
  await counted(directory);
  await rm(join(directory, 'identity.json'));
  await assert.rejects(openHost(directory, { definition }), {
    code: 'directoryFormat',
    message: /it contains wal, but no identity.json/,
  });
});

test('a node that was stopped during its first start can start again', async (t) => {
  const directory = temporaryDirectory(t);
  const text = JSON.stringify({
    format: 8,
    clusterId: '',
    node: 'a',
    cluster: 'test',
    lineage: { starts: 0, lives: [] },
  });
  await writeFile(join(directory, 'identity.json'), text);
  await mkdir(join(directory, 'wal'));
  await counted(directory);
  const { lineage } = JSON.parse(await readFile(join(directory, 'identity.json'), 'utf8'));
  assert.equal(lineage.starts, 1);
});

test('an unreadable file of known peers is an error', async (t) => {
  const directory = temporaryDirectory(t);
  for (const text of ['', '{', 'null', '{"b":{"starts":1}}', '{"b":null}']) {
    await writeFile(join(directory, 'peers.json'), text);
    await assert.rejects(openHost(directory, { definition }), { code: 'directoryFormat' }, text);
  }
});

class Confused extends Process<never> {
  override onStart(): void {
    throw new Error('this can not be');
  }

  override onMessage(): void {}
}

test('a process that can not start makes the host fail to open, with its reason', async (t) => {
  const directory = temporaryDirectory(t);
  const opened = openHost(directory, { definition: () => new Map([['p', new Confused()]]) });
  await assert.rejects(opened, {
    code: 'nodeCannotStart',
    message: /cannot start from the data in ".*": this can not be\. Put/,
  });
  await counted(directory); // succeeds only if the failed open released the directory
});
