/**
 * Tests backups with temporary credentials, proxies and short outages, through the library and the CLI. Every server is
 * a mock on loopback.
 */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { open } from '../../src/exports/coterie.ts';
import { MAIN, ROOT } from '../support/paths.ts';
import { freePorts } from '../support/ports.ts';
import { BucketGateway, withoutAws } from '../support/servers/bucket-gateway.ts';
import { Subprocess } from '../support/subprocess.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { eventually } from '../support/until.ts';

const TO = 's3://shop/a';
const KEYS = { accessKeyId: 'id', secretAccessKey: 'secret' };
const ENTRY_POINT = JSON.stringify(new URL('../../src/exports/coterie.ts', import.meta.url));

async function setUp(t: TestContext) {
  const root = temporaryDirectory(t);
  const gateway = await BucketGateway.start();
  gateway.lifetimeMs = 3_600_000;
  t.after(() => gateway[Symbol.asyncDispose]());
  const node = (words: string[], env = {}) => {
    const child = new Subprocess('node');
    t.after(() => child.kill());
    return child.spawn(process.execPath, words, { env: { ...withoutAws(root), ...gateway.env, ...env } });
  };
  const program = (source: string, env = {}) =>
    node(['--input-type=module', '-e', `const { open } = await import(${ENTRY_POINT}); ${source}`], env);
  const bucket = { to: TO, endpoint: gateway.endpoint, intervalMs: 20 };
  return { root, data: join(root, 'data'), gateway, node, program, bucket };
}

async function optionsOf(kind: string) {
  return kind === 'cluster'
    ? { name: 'a', cluster: { a: `127.0.0.1:${await freePorts(1)}` } }
    : { shared: kind === 'shared' };
}

async function backUpWrite(store) {
  const { revision } = await store.put('key', 'value');
  await eventually(async () => (await store.status()).backup?.revision >= revision);
}

for (const kind of ['plain', 'shared', 'cluster']) {
  test(`a ${kind} store renews its credentials, and survives a failure of the credentials function`, async (t) => {
    const { root, data, gateway, bucket } = await setUp(t);
    let isDown = false;
    const credentials = async () => (isDown ? assert.fail('hunter2') : gateway.issue());
    const options = { ...(await optionsOf(kind)), backup: { ...bucket, credentials } };
    await using store = await open(data, options);
    await backUpWrite(store);
    const { issued } = gateway;
    await backUpWrite(store);
    assert.equal(gateway.issued, issued);

    isDown = true;
    gateway.revoke();
    await store.put('key', 'other');
    const error = await eventually(async () => (await store.status()).backup?.error);
    assert.match(error, /backup\.credentials failed/);
    assert.doesNotMatch(error, /hunter2/);
    isDown = false;
    await backUpWrite(store);
    await store.close();

    const refusal = {
      code: 'directoryEmpty',
      message: /restore [^']* --aws-credentials.*backup [^']* --aws-credentials/,
    };
    await assert.rejects(open(join(root, 'empty'), options), refusal);
  });

  test(`a hung credentials call does not keep the process of a ${kind} store alive`, async (t) => {
    const { data, program, bucket } = await setUp(t);
    const options = await optionsOf(kind);
    await (await open(data, options)).close();
    const running = program(`
      const credentials = () => new Promise(() => clearInterval(timer));
      const timer = setInterval(() => {}, 1000);
      await open(${JSON.stringify(data)}, { ...${JSON.stringify(options)}, backup: { ...${JSON.stringify(bucket)}, credentials } });`);
    assert.equal(await running.ended, 0, running.complaints);
  });
}

test('the next owner of a shared directory calls its own credentials function', async (t) => {
  const { data, gateway, bucket } = await setUp(t);
  const callers: string[] = [];
  const openAs = (name: string) => {
    const credentials = async () => callers.push(name) && gateway.issue();
    return open(data, { shared: true, backup: { ...bucket, credentials } });
  };
  await using first = await openAs('first');
  await using second = await openAs('second');
  await backUpWrite(second);
  assert(!callers.includes('second'));
  await first.close();
  await backUpWrite(second);
  assert.equal(callers.at(-1), 'second');
});

test('a new store is refused without credentials, or with an invalid option', async (t) => {
  const { root, data, bucket } = await setUp(t);
  const credentials = () => Promise.reject(new Error('hunter2'));
  for (const [backup, code, message] of [
    [{ ...bucket, credentials }, 'directoryEmpty', /backup\.credentials failed/],
    [
      { ...bucket, credentials: KEYS },
      'invalidArgument',
      /"credentials" of "backup" must be a function: got an object/,
    ],
    [{ ...bucket, ...KEYS, credentials }, 'invalidArgument', /cannot be combined with backup\.accessKeyId/],
    [{ to: join(root, 'backup'), credentials }, 'invalidArgument', /backup\.credentials is for a bucket/],
  ])
    await assert.rejects(open(data, { backup }), { code, message });
  assert(!existsSync(data));
});

test('one 503 for each request fails neither a start nor a restore', async (t) => {
  const { root, data, gateway, node, bucket } = await setUp(t);
  const failed = new Set();
  gateway.intercept = ({ method, target }) => {
    if (failed.delete(method + target)) return undefined;
    failed.add(method + target);
    return { status: 503 };
  };
  await using store = await open(data, { backup: { ...bucket, ...KEYS } });
  await backUpWrite(store);
  await store.close();
  const env = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret' };
  const restore = node([MAIN, 'restore', TO, '--data', join(root, 'restored'), '--take-over'], env);
  assert.equal(await restore.ended, 0, restore.complaints);
});

test("the manual's function for AWS's SDK replaces credentials that the server has refused", async (t) => {
  const { root, data, gateway, program, bucket } = await setUp(t);
  const manual = readFileSync(join(ROOT, 'docs/operations/backups.md'), 'utf8');
  const [, example] = /credentials: (.*defaultProvider.*),$/m.exec(manual);
  const file = join(root, 'credentials');
  const rotate = () => {
    gateway.revoke();
    const { accessKeyId, secretAccessKey, sessionToken } = gateway.issue();
    const keys = `aws_access_key_id=${accessKeyId}\naws_secret_access_key=${secretAccessKey}`;
    writeFileSync(file, `[default]\n${keys}\naws_session_token=${sessionToken}\n`);
  };
  rotate();
  const source = `
    const { defaultProvider } = await import(${JSON.stringify(import.meta.resolve('@aws-sdk/credential-provider-node'))});
    const provide = ${example};
    const credentials = (...given) => (given.length === 0 ? provide() : process.exit(9));
    await open(${JSON.stringify(data)}, { shared: true, backup: { ...${JSON.stringify(bucket)}, credentials } });
    console.log('ready');
    setInterval(() => {}, 1000);`;
  await program(source, { AWS_SHARED_CREDENTIALS_FILE: file }).line(/ready/);
  await using client = await open(data, { shared: true });
  await backUpWrite(client);
  rotate();
  const { revision } = await client.put('key', 'other');
  await eventually(async () => {
    const { backup } = await client.status();
    assert.doesNotMatch(backup.error ?? '', /ExpiredToken/, 'the function has returned the refused credentials again');
    return backup.revision >= revision;
  });
});

test("the commands use AWS's SDK only with --aws-credentials", async (t) => {
  const { root, data, gateway, node } = await setUp(t);
  await using store = await open(data, { shared: true });
  const follow = ['backup', TO, '--follow', '--data', data];
  const refused = node([MAIN, ...follow]);
  await refused.complaint(/needs an access key.*use --aws-credentials/);
  assert.equal(gateway.issued, 0);

  const uploader = node([MAIN, ...follow, '--aws-credentials']);
  await uploader.line(/^following/);
  gateway.revoke();
  await store.put('key', 'last');
  const restored = join(root, 'restored');
  await eventually(() => gateway.issued > 1);
  assert.equal(await uploader.stop(), 0, uploader.complaints);

  const restore = node([MAIN, 'restore', TO, '--data', restored, '--take-over', '--aws-credentials']);
  assert.equal(await restore.ended, 0, restore.complaints);
  await using copy = await open(restored);
  assert.equal((await copy.get('key')).valueText, 'last');
});

test('--aws-credentials says how to install its package', async (t) => {
  const { node } = await setUp(t);
  const hide = `import { registerHooks } from 'node:module';
    registerHooks({ resolve: (name, context, next) => next(name.replace('@aws-sdk/', '@absent/'), context) });`;
  const words = ['--import', `data:text/javascript,${encodeURIComponent(hide)}`, MAIN, 'restore', TO, '--check'];
  await node([...words, '--aws-credentials']).complaint(/npm install @aws-sdk\/credential-provider-node/);
});

test("a command exits even if the SDK's request for credentials hangs", async (t) => {
  const { root, gateway, node } = await setUp(t);
  gateway.intercept = () => new Promise(() => {});
  writeFileSync(join(root, 'token'), 'token');
  const restore = node([MAIN, 'restore', TO, '--check', '--aws-credentials'], {
    AWS_WEB_IDENTITY_TOKEN_FILE: join(root, 'token'),
    AWS_ROLE_ARN: 'arn:aws:iam::123456789012:role/backup',
    AWS_ENDPOINT_URL: gateway.endpoint,
  });
  await restore.complaint(/--aws-credentials gave no credentials within 10 s/);
  assert.equal(await restore.ended, 1);
});

for (const [kind, env] of [
  ['plain', { NODE_USE_ENV_PROXY: '1' }],
  ['shared', { NODE_OPTIONS: '--use-env-proxy' }],
]) {
  test(`a ${kind} store reaches its bucket through a proxy, with ${Object.keys(env)}`, async (t) => {
    const { data, gateway, program } = await setUp(t);
    const backup = { to: TO, endpoint: `http://127.0.0.1:${await freePorts(1)}`, ...KEYS };
    const source = `
      const store = await open(${JSON.stringify(data)}, ${JSON.stringify({ ...(await optionsOf(kind)), backup })});
      await store.put('key', 'value');
      await store.close();`;
    const running = program(source, { ...env, HTTP_PROXY: gateway.endpoint });
    assert.equal(await running.ended, 0, running.complaints);
    assert.doesNotMatch(running.complaints, /backupFailing/);
  });
}
