// Needs its own process: each refused read advances `performance.now`, so that no restore waits for 90 s.
/**
 * Damages, makes unreadable, and removes each object of a backup on a real S3 server, one at a time. Each restore must
 * reproduce the latest state exactly, or exit with 1 and name a restore point that works.
 */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../src/cli/recorded-terminal.fixture.ts';
import { connect, open } from '../../src/exports/coterie.ts';
import { serveMember } from '../../src/store/server/served.fixture.ts';
import { MAIN } from '../support/paths.ts';
import { IS_WIDE } from '../support/seeds.ts';
import { BucketGateway, withoutAws } from '../support/servers/bucket-gateway.ts';
import { BUCKET, S3Server, skipWithoutS3 } from '../support/servers/s3-server.ts';
import { Subprocess } from '../support/subprocess.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { eventually, PATIENCE_MS } from '../support/until.ts';

const TO = `s3://${BUCKET}/shop`;
const REFUSAL_MS = 100_000;
const TIMEOUT_MS = 3_600_000;
const KINDS = { start: /\/start$/, manifest: /\/full\//, part: /\/parts\//, segment: /\/changes\// };

const entriesOf = async (store) =>
  (await Array.fromAsync(store.range({ prefix: '' }))).map((kv) => `${kv.keyText}=${kv.valueText}@${kv.modRevision}`);

/** Writes two chains, of which the second has two full backups. Returns the store's entries at each revision. */
async function writeBackup(server: S3Server, home: string): Promise<Map<number, string[]>> {
  await using served = await serveMember();
  await using store = connect(served.address, { timeoutMs: PATIENCE_MS });
  const states = new Map([[(await store.status()).revision, []]]);
  const put = async (): Promise<number> => {
    const { revision } = await store.put(`orders/${states.size % 4}`, `${states.size}`);
    states.set(revision, await entriesOf(store));
    return revision;
  };
  const untilChain = (number: number, isReached) =>
    eventually(async () => {
      const { code, stdout } = await runRecorded(['restore', TO, '--list', '--json'], { env: server.env });
      const chain = code === 0 ? JSON.parse(stdout).chains[number - 1] : undefined;
      return chain !== undefined && isReached(chain);
    });
  const follow = async (number: number, fullBackups: number): Promise<void> => {
    await using uploader = new Subprocess('uploader');
    const words = [MAIN, 'backup', TO, '--follow', '--endpoints', served.address];
    await uploader.spawn(process.execPath, words, { env: { ...withoutAws(home), ...server.env } }).line(/^following/);
    for (let count = 1; count <= fullBackups; count += 1) {
      if (count > 1) assert.equal((await runRecorded(['role', 'add', 'shop', '--endpoints', served.address])).code, 0);
      await untilChain(number, (chain) => chain.fullBackups.length === count);
      for (let upload = 0; upload < 2; upload += 1) {
        const revision = await put();
        await untilChain(number, (chain) => chain.to.revision === revision);
      }
    }
    assert.equal(await uploader.stop(), 0, uploader.complaints);
  };
  await follow(1, 1);
  await put();
  await put();
  assert.equal((await runRecorded(['compact', `${await put()}`, '--endpoints', served.address])).code, 0);
  await follow(2, 2);
  return states;
}

test('whichever object is lost, a restore is exact or names a restore point that works', {
  skip: skipWithoutS3(),
  timeout: TIMEOUT_MS,
}, async (t) => {
  await using server = await S3Server.start();
  await using gateway = await BucketGateway.start(server.forward);
  const directory = temporaryDirectory(t);
  const data = join(directory, 'restored');
  const states = await writeBackup(server, directory);
  const latest = Math.max(...states.keys());

  const send = async (method: string, key: string, body = Buffer.alloc(0)): Promise<Buffer> => {
    const response = await server.forward({ method, target: `/${BUCKET}/${key}`, isConditional: false, body });
    assert(response.status < 300, `${method} ${key}: ${response.status}`);
    return Buffer.from(response.body);
  };
  const listing = await send('GET', '?list-type=2&prefix=shop%2Fchain-');
  const keys = Array.from(listing.toString().matchAll(/<Key>(.*?)<\/Key>/g), ([, key]) => key).sort();
  const segments = keys.filter((key) => KINDS.segment.test(key));

  const env = { ...server.env, AWS_ENDPOINT_URL_S3: gateway.endpoint };
  const run = (...flags: string[]) => runRecorded(['restore', TO, ...flags], { env });
  /** Runs a restore. If it succeeds, checks that the result equals the store at the reported revision. */
  const restore = async (...flags: string[]) => {
    await rm(data, { recursive: true, force: true });
    const { code, stdout, stderr } = await run('--data', data, '--json', ...flags);
    assert.equal(existsSync(data), code === 0, stderr);
    if (code !== 0) return { code, stderr };
    const { revision } = JSON.parse(stdout).reached;
    await using store = await open(data, { timeoutMs: PATIENCE_MS });
    assert.deepEqual(await entriesOf(store), states.get(revision));
    return { code, stderr, revision };
  };

  let skippedMs = 0;
  const realNow = performance.now.bind(performance);
  t.mock.method(performance, 'now', () => realNow() + skippedMs);
  const refuse = (status: number, code: string) => (key: string) => {
    gateway.intercept = ({ target }) => {
      if (target !== `/${BUCKET}/${key}`) return undefined;
      skippedMs += REFUSAL_MS;
      return { status, body: `<Error><Code>${code}</Code></Error>` };
    };
  };
  /** The kinds of damage, each with what the output must report about the object. */
  const HARMS = {
    corrupt: [/checksum is wrong/, (key, body) => send('PUT', key, Buffer.from(body.with(20, body[20] ^ 1)))],
    removed: [/is missing/, (key) => send('DELETE', key)],
    archived: [/403 InvalidObjectState/, refuse(403, 'InvalidObjectState')],
    rotten: [/503 SlowDownRead/, refuse(503, 'SlowDownRead')],
  };
  /**
   * Each attempt to read a rotten object takes seconds, so the default run applies that fault only to the last object
   * of each kind.
   */
  const lastOfKinds = Object.values(KINDS).map((kind) => keys.findLast((key) => kind.test(key)));
  assert(!lastOfKinds.includes(undefined));

  for (const key of keys) {
    const body = await send('GET', key);
    for (const [harm, [symptom, apply]] of Object.entries(HARMS)) {
      if (harm === 'rotten' && !IS_WIDE && !lastOfKinds.includes(key)) continue;
      await t.test(`${key} is ${harm}`, async (t) => {
        t.after(() => {
          gateway.intercept = () => undefined;
          return send('PUT', key, body);
        });
        await apply(key, body);
        const { code, stderr, revision } = await restore();
        if (harm === 'removed' && key === segments.at(-1)) {
          assert(revision >= latest - 1, stderr);
        } else if (code === 0) {
          assert.equal(revision, latest);
          assert(key !== lastOfKinds[1] && key !== lastOfKinds[2], 'only the newest full backup has the role');
        } else {
          assert.equal(code, 1);
          assert.match(stderr, symptom);
          const [, chain, time, named] = /is --chain (\d) --at (\S+) \(revision (\d+)\)/.exec(stderr) ?? [];
          assert(named !== undefined, stderr);
          assert.equal((await restore('--chain', chain, '--at', time)).revision, Number(named));
        }
        if (harm === 'removed') return;
        const checked = await run('--check');
        assert.equal(checked.code, 1);
        assert.match(checked.stdout, symptom);
      });
    }
  }
  assert.equal((await restore()).revision, latest);
  assert.equal((await run('--check')).code, 0);
});
