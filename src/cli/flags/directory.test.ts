// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { after, describe, test } from 'node:test';
import { open } from '../../exports/coterie.ts';
import { shellWord } from '../../runtimes/host/shell/words.ts';
import { entries, servedCollections, usersOf } from '../commands/collections/served-collections.fixture.ts';
import { runRecorded } from '../recorded-terminal.fixture.ts';

const server = await servedCollections();
const root = await mkdtemp(join(tmpdir(), 'coterie-data-flag-'));
const data = join(root, 'data');
await (await open(data)).close();
after(() => rm(root, { recursive: true }));

/** Runs a command line in which DIR stands for the data directory, and OUT for a directory of backups. */
function cli(line: string, terminal = {}) {
  const paths = { DIR: data, OUT: join(root, 'backups') };
  return runRecorded(
    line.split(' ').map((word) => paths[word] ?? word),
    terminal,
  );
}

async function output(line: string, terminal = {}): Promise<string> {
  const { code, stdout, stderr } = await cli(line, terminal);
  assert.equal(code, 0, `${line}: ${stderr}`);
  return stdout;
}

describe('--data', () => {
  test('reaches the store of a running service', async () => {
    await using store = await open(data, { shared: true });
    await using _worker = store.queue('double').work(({ value }) => 2 * value);
    await using _cron = await store.cron('nightly', '0 3 * * *', () => {});
    const lease = (await output('lease grant 600 --data DIR')).trim();
    await output(`put a 1 --lease ${lease} --namespace t/ --data DIR`);
    assert.equal((await store.get('t/a')).valueText, '1');
    const input = { ...entries(['1', 'first']), input: async () => 'then put n 41' };
    for (const [line, expected] of [
      [`lease ttl ${lease}`, /t\/a/],
      [`lease keep-alive ${lease} --once`, /600 s/],
      ['txn', /^then/],
      ['incr n', /42/],
      ['collection import notes/', /imported 1 entry/],
      ['collection export notes/', /"first"/],
      ['queue add double 4 --wait', /^8/],
      ['cron list', /nightly/],
      ['compact 2', /compacted/],
      ['backup OUT --keep 1', /saved revision/],
    ])
      assert.match(await output(`${line} --data DIR`, input), expected);
    assert.match(await output('backup OUT --keep 1 --from DIR'), /saved revision/);
  });

  test('is repeated in the commands that warnings and errors suggest', async () => {
    await using store = await open(data, { shared: true });
    await usersOf(store).put('u1', { email: 'a' });
    await usersOf(store.namespace('t/')).put('u1', { email: 'a' });
    for (const line of ['put users/u1 {}', 'put t/users/u1 {}', 'cron remove none', 'collection verify none/']) {
      const { stderr } = await cli(`${line} --data DIR`);
      assert.ok(stderr.includes(` --data ${shellWord(data)}`), stderr);
    }
    assert.match((await cli('get a --rev 99999 --data DIR')).stderr, /use an earlier revision/);
  });

  test('is quoted without clashing with the quotes around a suggested command', async () => {
    const spaced = join(root, 'my data');
    await (await open(spaced)).close();
    const { stderr } = await runRecorded(['cron', 'remove', 'none', '--data', spaced]);
    assert.ok(stderr.includes(`'coterie cron list --data "${spaced}"'`), stderr);
  });

  test('opens a stopped store, overrides server settings, and cannot come from the environment or config', async () => {
    const config = join(root, 'config.json');
    await writeFile(config, JSON.stringify({ data }));
    await server.cli('put where server', { env: { COTERIE_DATA: data, COTERIE_CONFIG: config } });
    await output('put where directory --data DIR', { env: { COTERIE_ENDPOINTS: 'invalid', COTERIE_USER: 'ada' } });
    await using store = await open(data);
    assert.equal((await store.get('where')).valueText, 'directory');
    assert.equal((await server.store.get('where')).valueText, 'server');
  });

  test('advises stopping the service or enabling shared mode if the directory is in use', async () => {
    await using _service = await open(data);
    const { code, message } = JSON.parse((await cli('get a --data DIR --json')).stderr);
    assert.equal(code, 'inUse');
    assert.match(message, /stop it, or add \{ shared: true \}/);
  });

  test('needs a running service for each command that may never end', async () => {
    const lines = [
      'watch a --data DIR',
      'lock a --data DIR -- unused',
      'elect a --data DIR',
      'lease keep-alive 1 --data DIR',
      'queue work q --data DIR -- unused',
      'queue result q id --data DIR',
      'queue add q 1 --wait --data DIR',
      'backup OUT --every 1h --data DIR',
    ];
    await Promise.all(lines.map(async (line) => assert.match((await cli(line)).stderr, /start your service/, line)));
  });

  test('creates no store', async () => {
    const empty = await mkdtemp(join(root, 'empty-'));
    for (const directory of [empty, join(empty, 'missing')])
      assert.match((await runRecorded(['put', 'a', 'b', '--data', directory])).stderr, /no store found/);
    assert.deepEqual(await readdir(empty), []);
  });

  test('is checked before an import consumes its pipe', async () => {
    const pipe = Readable.from([Buffer.from('{"key":"a","value":1}')]);
    const words = ['collection', 'import', 'notes/', '--data', join(root, 'misspelled')];
    assert.match((await runRecorded(words, { inputChunks: () => pipe })).stderr, /no store found/);
    assert.equal(pipe.readableDidRead, false);
  });

  test('does not report success for a single renewal that Ctrl-C has prevented', async () => {
    const { code, stderr } = await cli('lease keep-alive 1 --once --data DIR', { interrupted: async () => {} });
    assert.deepEqual([code, stderr], [1, 'coterie: interrupted: the lease was not renewed\n']);
  });

  test('cannot be combined with the flags for connecting to a server', async () => {
    for (const [line, expected] of [
      ['get a --data DIR --endpoints invalid', /cannot be combined with --endpoints/],
      ['get a --data DIR --user ada:secret', /cannot be combined with --user/],
      ['backup OUT --data DIR --from DIR', /cannot be combined with --from/],
      ['get a --data=', /must not be empty/],
      ['get a --data db.invalid:2379', /use --endpoints/],
      ['get a --endpoints ./.data', /use --data "?\.\/\.data/],
      ['lease list --endpoints DIR', /use --data /],
      ['status --data DIR', /cannot use --data: pass --endpoints HOST:PORT.* store\.status\(\)/],
      ['shards --data=somewhere', /cannot use --data: pass --endpoints/],
      ['user list --data DIR', /cannot use --data: pass --endpoints/],
    ]) {
      const { code, stderr } = await cli(line);
      assert.match(stderr, expected);
      assert.equal(code, 2);
    }
  });
});
