// Slow: the quick run omits this file.
// Needs its own process: it changes the working directory.
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { execute } from '../../../test/support/command.ts';
import { sample } from '../../../test/support/seeds.ts';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { skipWithoutPosix } from '../../../test/support/tools.ts';
import { RpcClient } from '../../rpc/client.ts';
import { Counter, openHost } from '../../runtimes/host/test-host.fixture.ts';
import { Credentials } from '../../runtimes/host/tls/credentials.ts';
import { CertificateAuthority } from '../admin/certificate-authority.ts';
import { collectWarnings } from '../client/kv/warnings.fixture.ts';
import { IMPORT_OPEN, listing, MODES, seed } from './directory.fixture.ts';
import { open } from './open.ts';

const POSIX = { skip: skipWithoutPosix() };
const START = process.cwd();

/** Creates the folders `own` and `other`, and changes into the first. */
function enterProject(t) {
  t.after(() => process.chdir(START));
  const root = temporaryDirectory(t);
  const [own, other] = ['own', 'other'].map((name) => join(root, name));
  for (const folder of [own, other]) mkdirSync(folder);
  process.chdir(own);
  return { root, own, other };
}

function repoint(link, target) {
  symlinkSync(target, `${link}.new`);
  renameSync(`${link}.new`, link);
}

for (const [mode, optionsOf] of sample(Object.entries(MODES), ([mode]) => mode === 'plain')) {
  test(`a ${mode} store stays in its directory when a link and the working directory change`, POSIX, async (t) => {
    collectWarnings(t);
    const { own, other } = enterProject(t);
    const options = await optionsOf();
    for (const folder of ['1', '2']) mkdirSync(folder);
    symlinkSync('1', 'current');
    await seed('2/var/.data', 'next release');
    await seed(join(other, 'current/var/.data'), 'other project');
    const untouched = () => [listing(join(own, '2')), listing(other)];
    const before = untouched();

    const opening = open('./current/var/.data', options);
    repoint('current', '2');
    process.chdir(other);
    await using store = await opening;
    await store.put('key', 'kept');
    assert.ok((await store.status()).storageBytes > 0);
    await store.close();

    assert.deepEqual(untouched(), before);
    await using reopened = await open(join(own, '1/var/.data'), options);
    assert.equal((await reopened.get('key')).valueText, 'kept');
  });

  test(`the backup path of a ${mode} store is resolved at the time of the call`, async (t) => {
    collectWarnings(t);
    const { own, other } = enterProject(t);
    await using store = await open('.data', await optionsOf());
    assert.equal((await store.backup('./one.backup')).file, './one.backup');
    await assert.rejects(store.backup('./missing/file'), /cannot write "\.\/missing\/file"/);
    const saving = store.backup('./backups/');
    process.chdir(other);
    const { file } = await saving;
    assert.deepEqual(readdirSync(join(own, 'backups')), [basename(file)]);
    assert.ok(existsSync(file), file);
    assert.deepEqual(readdirSync(other), []);
  });
}

test('errors show the directory as it was given', async (t) => {
  const { own, other } = enterProject(t);
  const refusal = (directory, options) => {
    const opening = open(directory, options);
    process.chdir(other);
    return opening.finally(() => process.chdir(own));
  };
  {
    await using _holder = await open('./.data');
    await assert.rejects(refusal('./.data'), /directory "\.\/\.data" is in use/);
    await assert.rejects(refusal('./.data', { shared: true }), /directory "\.\/\.data" is in use/);
  }
  await assert.rejects(refusal('./.data', { name: 'b' }), /directory "\.\/\.data" belongs to node "a"/);
});

test(
  'a path with ".." after a symlink finds its store beside the link, or else beside the link\'s target',
  POSIX,
  async (t) => {
    const { root } = enterProject(t);
    symlinkSync('../other', 'link');
    await seed('link/../new', 'new');
    assert.deepEqual([existsSync('new/wal'), existsSync(join(root, 'new'))], [true, false]);
    await seed(join(root, 'old'), 'old');
    await using store = await open('link/../old');
    assert.equal((await store.get('seed')).valueText, 'old');
  },
);

test('a relative path is refused once the working directory is deleted', POSIX, async (t) => {
  const { own } = enterProject(t);
  rmSync(own, { recursive: true });
  await assert.rejects(open('.data'), { code: 'directoryUnusable', message: /working directory was deleted/ });
});

test('an absolute path opens although the working directory is deleted', POSIX, async (t) => {
  const { own, other } = enterProject(t);
  const program = `import { rmdirSync } from 'node:fs';
    ${IMPORT_OPEN}
    rmdirSync(process.cwd());
    const store = await open(${JSON.stringify(other)});
    console.log(await store.increment('count'));
    await store.close();`;
  const { stdout, stderr } = await execute(process.execPath, ['--input-type=module', '-e', program], { cwd: own });
  assert.equal(stdout, '1\n', stderr);
});

test('a thread that cannot start in a deleted working directory says so', POSIX, async (t) => {
  const { own, other } = enterProject(t);
  const program = `import { rmdirSync } from 'node:fs';
    ${IMPORT_OPEN}
    rmdirSync(process.cwd());
    await open(${JSON.stringify(other)}, { shared: true });`;
  const { stderr } = await execute(process.execPath, ['--input-type=module', '-e', program], { cwd: own });
  assert.match(stderr, /working directory of this process was deleted\. Call process\.chdir/);
});

test('TLS file paths are resolved at the call, and their symlinks are followed on each read', POSIX, async (t) => {
  const { own, other } = enterProject(t);
  for (const folder of ['1', '2']) await (await CertificateAuthority.open(folder)).issue('a', ['127.0.0.1'], 30);
  symlinkSync('1', 'tls');
  const files = { ca: 'tls/ca.pem', crl: 'tls/crl.pem', cert: './tls/a.pem', key: 'tls/a.key' };
  for (const [, optionsOf] of sample(Object.entries(MODES), ([mode]) => mode === 'plain')) {
    const opening = open(temporaryDirectory(t), { ...(await optionsOf()), ...files, console: 0 });
    process.chdir(other);
    await (await opening).close();
    process.chdir(own);
  }

  const credentials = new Credentials(files);
  credentials.onUnusable = assert.fail;
  const before = credentials.current().settings;
  repoint('tls', '2');
  process.chdir(other);
  for (const part of Object.keys(files)) assert.notDeepEqual(credentials.current().settings[part], before[part], part);
});

test('the relative directories of a host, its recording and a request-reply client are resolved at the call', async (t) => {
  const { own, other } = enterProject(t);
  const recording = { directory: 'recording', bytesMax: 2 ** 20, subject: 'test' };
  const openings = [
    openHost('host', { definition: () => new Map([['counter', new Counter()]]), recording }),
    RpcClient.open({ server: { host: '127.0.0.1', port: 1 }, identity: { name: 'client', directory: 'client' } }),
  ];
  process.chdir(other);
  for (const opened of await Promise.all(openings)) await opened.close();
  assert.deepEqual([readdirSync(own).sort(), readdirSync(other)], [['client', 'host', 'recording'], []]);
});
