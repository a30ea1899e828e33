// Guard: every round of CI includes this file.
/**
 * Kills the uploader, the store and the S3 server while the README's checkout example runs, and then restores random
 * points in time. The expected state comes from the original store's history, read with range requests and so
 * independently of any watch.
 */
import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { coterieShop, ordersIn } from '../../bench/checkout/coterie-shop.ts';
import { runRecorded } from '../../src/cli/recorded-terminal.fixture.ts';
import { open } from '../../src/exports/coterie.ts';
import { IS_WIDE, sample } from '../support/seeds.ts';
import { BucketGateway, withoutAws } from '../support/servers/bucket-gateway.ts';
import { isEtcdMissing } from '../support/servers/etcd.ts';
import { BUCKET, S3Server, skipWithoutS3 } from '../support/servers/s3-server.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { eventually } from '../support/until.ts';
import { DEPLOYMENTS, type Deployment } from './deployments.ts';
import { readKeys } from './shop.ts';

const KILLS = IS_WIDE ? 12 : 2;
const RESTORES = IS_WIDE ? 50 : 4;
/** A restore by time may miss commits made up to this long before that time. */
const EARLY_MS_MAX = 5_000;
/** Test timeout. On a busy machine, the full-size run exceeds the suite's default. */
const TIMEOUT_MS = 3_600_000;

let server: S3Server;
before(async () => {
  if (!skipWithoutS3()) server = await S3Server.start();
});
after(() => server?.[Symbol.asyncDispose]());

const restore = (to, ...words) => runRecorded(['restore', to, '--json', ...words], { env: server.env });
const acknowledged = ({ services }: Deployment) => services.flatMap((service) => service.acknowledged);

async function untilMoreOrders(deployment: Deployment) {
  const wanted = acknowledged(deployment).length + randomInt(3, 20);
  await eventually(() => acknowledged(deployment).length >= wanted, 'more orders');
}

async function crashBucket(whileDown) {
  await server.kill();
  await whileDown();
  await server.restart();
}

/** Restores the latest state. Returns its restore point if it contains the shop order `id`. */
async function restoredWith(to, data, id) {
  await rm(data, { recursive: true, force: true });
  const { code, stdout } = await restore(to, '--data', data);
  if (code !== 0) return null;
  await using store = await open(data);
  return (await ordersIn(store).get(id)) === null ? null : JSON.parse(stdout).reached;
}

/**
 * Restores one point in time and checks the result. If that point is in a gap, restores and checks the points that the
 * error suggests.
 */
async function checkRestore(deployment: Deployment, to, data, at: string, mayBeRefused: boolean) {
  await rm(data, { recursive: true, force: true });
  const { code, stdout, stderr } = await restore(to, '--data', data, '--at', at);
  if (code !== 0 && mayBeRefused) {
    const nearest = [...stderr.matchAll(/\d{4}-[\d-]+T[\d:.]+Z/g)].map(([time]) => time).filter((time) => time !== at);
    assert.notEqual(nearest.length, 0, stderr);
    await checkRestore(deployment, to, data, nearest[randomInt(nearest.length)], false);
    return 'refused';
  }
  assert.equal(code, 0, `--at ${at}: ${stderr}`);
  const { revision } = JSON.parse(stdout).reached;
  await using store = await open(data);
  assert.deepEqual(await readKeys(store), await deployment.services[0].ask({ revision }), `revision ${revision}`);

  const orders = ordersIn(store);
  const totals = await coterieShop(store).totals();
  assert.equal(totals.sold, totals.orders);
  for (const index of [orders.index('byCustomer'), orders.index('byState')])
    assert.deepEqual([await index.count(), await index.count({ verify: false })], [totals.orders, totals.orders]);
  if (!at.includes('T')) return 'restored';

  const atMs = Date.parse(at);
  const placedAt = new Map((await Array.fromAsync(orders.list())).map(({ value }) => [value.id, value.placedAt]));
  assert.deepEqual(
    [...placedAt].filter(([, timeMs]) => timeMs > atMs),
    [],
    `orders after ${at}`,
  );
  const due = acknowledged(deployment).filter(({ acknowledgedAtMs }) => acknowledgedAtMs < atMs - EARLY_MS_MAX);
  assert.deepEqual(
    due.filter(({ id }) => !placedAt.has(id)),
    [],
    `orders missing at ${at}`,
  );
  return 'restored';
}

// With a role, the credentials last three seconds, and a gateway refuses them afterwards.
const cases = Object.keys(DEPLOYMENTS).flatMap((kind) => [false, true].map((hasRole) => ({ kind, hasRole })));
// The tests of `open()` cover a change of the leader.
const isInShortForm = ({ kind, hasRole }) => kind !== 'replicated' && hasRole === (kind === 'shared');

for (const { kind, hasRole } of sample(cases, isInShortForm)) {
  const name = hasRole ? `${kind}-with-role` : kind;
  const options = { skip: skipWithoutS3() || (kind === 'etcd' && isEtcdMissing), timeout: TIMEOUT_MS };
  test(`after kills, each restore of a backup equals the store at one revision (${name})`, options, async (t) => {
    const root = temporaryDirectory(t);
    const [to, data] = [`s3://${BUCKET}/${name}`, join(root, 'restored')];
    await using started = new AsyncDisposableStack();
    const gateway = hasRole ? started.use(await BucketGateway.start(server.forward)) : null;
    const env = { ...withoutAws(root), ...(gateway ?? server).env };
    const deployment = await DEPLOYMENTS[kind]({ directory: join(root, 'data'), to, env, hasRole, started });
    const { services } = deployment;
    await services[0].ask('stock');
    for (const service of services) await service.ask('start');
    await untilMoreOrders(deployment);
    const [firstOrder] = acknowledged(deployment);
    const first = await eventually(() => restoredWith(to, data, firstOrder.id), 'the first backup');

    // The bucket's server takes long to start, so the short form kills it only once.
    const crashes = [...deployment.crashes, ...(IS_WIDE || kind === 'plain' ? [crashBucket] : [])];
    for (let kill = 0; kill < KILLS; kill += 1) {
      const crash = crashes[kill] ?? crashes[randomInt(crashes.length)];
      await crash(() => setTimeout(randomInt(IS_WIDE ? 8_000 : 1_000)));
      await untilMoreOrders(deployment);
    }
    if (gateway !== null) {
      const { issued } = gateway;
      await eventually(() => gateway.issued >= issued + 3, 'renewals in a process that keeps running');
    }
    for (const service of services) await service.ask('stop');
    const lastOrder = acknowledged(deployment)
      .toSorted((a, b) => a.acknowledgedAtMs - b.acknowledgedAtMs)
      .at(-1);
    const last = await eventually(() => restoredWith(to, data, lastOrder.id), 'the backup of the last order');

    // A restore point has no time if the uploader was far behind, as on a busy machine.
    const firstMs = first.time === null ? firstOrder.acknowledgedAtMs : Date.parse(first.time);
    const lastMs = last.time === null ? lastOrder.acknowledgedAtMs : Date.parse(last.time);
    const outcomes = [];
    for (let count = 0; count < RESTORES; count += 1) {
      const isByTime = count % 2 === 0;
      const at = isByTime
        ? new Date(randomInt(firstMs, lastMs + 1)).toISOString()
        : String(randomInt(first.revision, last.revision + 1));
      outcomes.push(await checkRestore(deployment, to, data, at, isByTime));
    }
    const checked = await restore(to, '--check');
    assert.equal(checked.code, 0, checked.stderr);
    t.diagnostic(
      `${acknowledged(deployment).length} orders; ${outcomes.filter((one) => one === 'refused').length} times in gaps`,
    );
  });
}
