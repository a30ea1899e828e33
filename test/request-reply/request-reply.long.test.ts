import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../src/cli/recorded-terminal.fixture.ts';
import {
  createClient,
  formatEndpoint,
  KeyValue,
  lookup,
  openByName,
  RpcClient,
  UnknownOutcomeError,
} from '../../src/exports/rpc.ts';
import { exactlyOnce } from '../../src/store/adapters/request-reply.ts';
import { coterie } from '../support/command.ts';
import { MAIN } from '../support/paths.ts';
import { freePorts } from '../support/ports.ts';
import { SHOW_STDERR, Subprocess } from '../support/subprocess.ts';
import { until } from '../support/until.ts';

const INCREMENTS = 40;
const KILLS = 2;

interface Server {
  readonly process: Subprocess;
  readonly told: Readonly<Record<string, unknown>>;
}

async function serveWith(...flags: readonly string[]): Promise<Server> {
  const server = new Subprocess('the server').spawn(process.execPath, [MAIN, 'serve', ...flags, '--json'], SHOW_STDERR);
  return { process: server, told: JSON.parse(await server.line(/./)) };
}

async function serve(directory: string, client: number, calls: number): Promise<Subprocess> {
  const flags = ['--data', directory, '--client', `127.0.0.1:${client}`, '--request-reply', `${calls}`];
  const { process, told } = await serveWith(...flags);
  assert.equal(told['requestReply'], `127.0.0.1:${calls}`);
  return process;
}

test('increments are executed exactly once while their server is killed again and again; at most once says what it does not know', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'coterie-calls-'));
  const [port = 0, calls = 0] = await freePorts(2);
  let server = await serve(directory, port, calls);
  t.after(async () => {
    await server.kill();
    await rm(directory, { recursive: true });
  });
  const address = { host: '127.0.0.1', port: calls };
  await using client = await RpcClient.open({ server: address, interceptors: [exactlyOnce()] });
  await using withoutInterceptor = await RpcClient.open({ server: address });
  const store = createClient(KeyValue, client);
  const exactly = { key: Buffer.from('exactly'), by: 1n };
  const atMost = { key: Buffer.from('at most'), by: 1n };
  await assert.rejects(createClient(KeyValue, withoutInterceptor).increment(exactly, { semantics: 'exactlyOnce' }), {
    name: 'RejectedError',
    message: /pass the interceptor exactlyOnce\(\)/,
  });
  let [succeeded, unknown] = [0, 0];
  const increment = async (): Promise<void> => {
    for (let count = 0; count < INCREMENTS; count += 1) {
      await store.increment(exactly, { semantics: 'exactlyOnce' });
    }
  };
  const incrementAtMostOnce = async (isOver: () => boolean): Promise<void> => {
    while (!isOver()) {
      await store.increment(atMost).then(
        () => {
          succeeded += 1;
        },
        (error) => {
          if (error instanceof UnknownOutcomeError) unknown += 1;
        },
      );
    }
  };
  let isOver = false;
  const all = Promise.all([increment(), increment()]).finally(() => {
    isOver = true;
  });
  const others = incrementAtMostOnce(() => isOver);
  for (let kills = 0; kills < KILLS; kills += 1) {
    while (Number((await readText('exactly')) || 0) < ((kills + 1) * INCREMENTS) / 2)
      await store.ping({}, { semantics: 'atLeastOnce' });
    await server.kill();
    server = await serve(directory, port, calls);
  }
  await Promise.all([all, others]);
  assert.equal(Number(await readText('exactly')), 2 * INCREMENTS);
  const value = Number((await readText('at most')) || 0);
  assert.ok(value >= succeeded && value <= succeeded + unknown, `${succeeded} to ${succeeded + unknown}: ${value}`);
  const told = await coterie(['call', 'get', 'exactly', '--server', `127.0.0.1:${calls}`]);
  assert.deepEqual([told.code, told.stdout], [0, `${2 * INCREMENTS}\n`]);

  async function readText(key: string): Promise<string> {
    const { value } = await store.get({ key: Buffer.from(key) }, { semantics: 'atLeastOnce' });
    return value === undefined ? '' : new TextDecoder().decode(value);
  }
});

test('flags of serve: its secret, its cache, and where clients find it', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'coterie-flags-'));
  const [port = 0, calls = 0] = await freePorts(2);
  const key = randomBytes(32);
  const keyFile = join(directory, 'key');
  await writeFile(keyFile, key);
  const flags = [
    '--data',
    join(directory, 'data'),
    '--client',
    `0.0.0.0:${port}`,
    '--insecure',
    '--request-reply',
    `${calls}`,
  ];
  const start = (...more: string[]) =>
    serveWith(...flags, '--request-reply-cache', '64KiB', '--request-reply-key', keyFile, ...more);
  let server = await start();
  t.after(async () => {
    await server.process.kill();
    await rm(directory, { recursive: true });
  });
  const at = { host: '127.0.0.1', port: calls };
  await using client = await RpcClient.open({ server: at, key });
  const found = await lookup(client, KeyValue);
  assert.deepEqual(server.told['advertised'], found.map(formatEndpoint));
  for (const each of found) assert.ok(each.host !== '0.0.0.0' && each.port === calls);
  await using other = await openByName(KeyValue, { naming: at, key });
  await createClient(KeyValue, other).ping({});
  const store = createClient(KeyValue, client);
  const puts = Array.from({ length: 100 }, () => store.put({ key: Buffer.from('k') }));
  const outcomes = (await Promise.allSettled(puts)).map((put) => put.status === 'rejected' && put.reason.code);
  assert.ok(outcomes.includes('overloaded') && outcomes.includes(false), 'the cache is small');

  await server.process.kill();
  server = await start('--advertise', 'db1.example');
  assert.deepEqual(server.told['advertised'], [`db1.example:${calls}`]);
  // The member says where it is as soon as it leads.
  await until(
    async () => {
      const members = await coterie(['member', 'list', '--json', '--endpoints', `127.0.0.1:${port}`]);
      return JSON.parse(members.stdout).members[0].clientAddress === `db1.example:${port}` || undefined;
    },
    () => 'the list of members kept the address of before',
  );
});

test('flags that serve refuses', async () => {
  for (const [flags, message] of [
    [['--request-reply-cache', '1MiB'], /--request-reply-cache requires --request-reply PORT/],
    [['--request-reply', '1', '--request-reply-cache', '1'], /must be a size, .* the minimum in bytes is 65536/],
    [['--request-reply', '1', '--request-reply-key', '/nonexistent'], /cannot read the secret of --request-reply-key/],
    [['--advertise', '0.0.0.0'], /--advertise must be a host that clients can connect to, without a port/],
    [['--advertise', 'db1:2379'], /--advertise must be a host .*got 'db1:2379'/],
  ] as const) {
    const { code, stderr } = await runRecorded(['serve', ...flags]);
    assert.equal(code, 2, stderr);
    assert.match(stderr, message);
  }
});
