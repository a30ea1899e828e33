/** Producers and workers of 0.10 and of this version share three queues, while they and the members crash and are replaced. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { connect, open, type Store } from '../../../src/exports/coterie.ts';
import { readTotals } from '../../../src/store/api/calls/queue-stats.ts';
import { reader } from '../../../src/store/recipes/listing.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { MAIN, ROOT } from '../../support/paths.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { Etcd, isEtcdMissing } from '../../support/servers/etcd.ts';
import { Subprocess } from '../../support/subprocess.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { eventually, PATIENCE_MS } from '../../support/until.ts';
import { RELEASE_0_10 } from '../upgrades/released-data.ts';

const release = await unpackRelease(RELEASE_0_10.commit);
const CHECKOUTS = { old: release.checkout, new: ROOT };
type Version = keyof typeof CHECKOUTS;

/** The number of jobs that one command adds to each queue. */
const BATCH = 6;
const GROUPS = 3;
/** Number of jobs that the rate limit allows per hour, and so in the whole test. */
const RATE_LIMIT = 30;

/**
 * Source of a service that works on the three queues, and echoes each input command once it has executed it. Each
 * attempt writes a key while it holds its job. The first attempt of every fourth job fails.
 */
const SERVICE = `
  import { createInterface } from 'node:readline';
  import { setTimeout } from 'node:timers/promises';
  const [library, method, target] = process.argv.slice(1);
  const { connect, op, open } = await import(library);
  const options = { timeoutMs: ${PATIENCE_MS} };
  const store = method === 'open' ? await open(target, { shared: true }) : connect(target.split(','), options);
  const rateLimits = { limited: { limit: ${RATE_LIMIT}, windowMs: 3_600_000 } };
  const queues = ['plain', 'grouped', 'limited'].map((name) => ({
    name,
    queue: store.queue(name, { attempts: 100, backoffMs: 1, rateLimit: rateLimits[name] }),
  }));
  let hangsIn = null;
  const workers = queues.map(({ name, queue }) => {
    const handle = async (job) => {
      const put = op.put('attempts/' + name + '/' + job.id + '/' + job.token, job.id);
      await store.commit({ compares: [job.holds], success: [put] });
      if (hangsIn === name) await new Promise(() => console.log('hangs'));
      await setTimeout(20);
      if (job.attempt === 1 && job.value % 4 === 0) throw new Error('again');
      return job.value;
    };
    const worker = queue.work(handle, { concurrency: 2, ttlSeconds: 3, onError: () => {} });
    return worker.on('completed', ({ id }) => console.log('completed', name, id));
  });
  const isIdle = async ({ queue }) => Object.values(await queue.counts()).every((count) => count === 0);
  for await (const line of createInterface({ input: process.stdin })) {
    const [command, argument] = line.split(' ');
    if (command === 'hang') hangsIn = argument;
    if (command === 'add') {
      for (const { name, queue } of queues) {
        const values = Array.from({ length: ${BATCH} }, (_, index) => Number(argument) + index);
        const groupOf = (value) => (name === 'grouped' ? String(value % ${GROUPS}) : undefined);
        await queue.addMany(values.map((value) => ({ value, id: String(value), group: groupOf(value) })));
      }
    }
    if (command === 'finish') for (const each of queues.slice(0, 2)) while (!(await isIdle(each))) await setTimeout(50);
    console.log(line);
  }
  await Promise.all(workers.map((worker) => worker.close()));
  await store.close();
`;

class Services implements AsyncDisposable {
  readonly #words: readonly string[];
  readonly #all: Subprocess[] = [];
  #added = 0;

  constructor(method: 'open' | 'connect', target: string) {
    this.#words = [method, target];
  }

  /** Starts a service, and resolves when it has completed a job. */
  async start(version: Version): Promise<Subprocess> {
    const library = pathToFileURL(join(CHECKOUTS[version], 'src/exports/coterie.ts')).href;
    const words = ['--input-type=module', '-e', SERVICE, library, ...this.#words];
    const service = new Subprocess(`a service of the ${version} version`);
    this.#all.push(service.spawn(process.execPath, words, { stdio: 'pipe' }));
    await this.#addUntil(service, 'completed');
    return service;
  }

  /** Makes each service add jobs. */
  async add(): Promise<void> {
    for (const service of this.#all.filter(({ isRunning }) => isRunning)) {
      await this.#tell(service, `add ${this.#added}`);
      this.#added += BATCH;
    }
  }

  /** Kills the service while it holds a job of the queue. */
  async crash(service: Subprocess, queue: 'plain' | 'grouped'): Promise<void> {
    await this.#tell(service, `hang ${queue}`);
    await this.#addUntil(service, 'hangs');
    await service.kill();
  }

  /** Closes the service while it is busy. */
  async close(service: Subprocess): Promise<void> {
    await this.add();
    service.child.stdin.end();
    assert.equal(await service.ended, 0, service.complaints);
  }

  /** Waits until only rate-limited jobs are left. */
  async finish(service: Subprocess): Promise<void> {
    await this.#tell(service, `finish ${this.#added}`);
  }

  /** Verifies the results of all jobs. No service may be running. */
  async verify(store: Store): Promise<void> {
    const values = Array.from({ length: this.#added }, (_, value) => value);
    const attemptsIn = async (name: string): Promise<number[]> => {
      const attempts = await Array.fromAsync(store.range({ prefix: `attempts/${name}/` }));
      assert(attempts.every(({ version }) => version === 1));
      return attempts.sort((a, b) => a.createRevision - b.createRevision).map(({ valueText }) => Number(valueText));
    };
    const completedIn = async (name: string) => (await readTotals(reader(store), [name]))[0].completed;
    for (const name of ['plain', 'grouped']) {
      const queue = store.queue(name);
      assert.deepEqual(await Promise.all(values.map((value) => queue.result(String(value)))), values);
      assert.equal(await completedIn(name), values.length);
    }

    const grouped = await attemptsIn('grouped');
    for (let group = 0; group < GROUPS; group += 1) {
      const order = grouped.filter((value) => value % GROUPS === group);
      const sorted = order.toSorted((a, b) => a - b);
      assert.deepEqual(order, sorted);
    }

    const { length: started } = await attemptsIn('limited');
    assert(started > 0 && started <= RATE_LIMIT && RATE_LIMIT < values.length, `${started} attempts have started`);
    const { waiting, delayed, active } = await store.queue('limited').counts();
    assert.equal((await completedIn('limited')) + waiting + delayed + active, values.length);

    const events = this.#all.flatMap(({ stdout }) => stdout.match(/^completed .*/gm) ?? []);
    assert.equal(new Set(events).size, events.length);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#all.map((service) => service.kill()));
  }

  async #addUntil(service: Subprocess, word: string): Promise<void> {
    await eventually(() => this.add().then(() => service.stdout.includes(word)), `${service.name} to print ${word}`);
  }

  async #tell(service: Subprocess, line: string): Promise<void> {
    service.child.stdin.write(`${line}\n`);
    await service.line(new RegExp(`^${line}$`));
  }
}

/**
 * Each version joins the other, and takes over after its crash and after its close. In a shared directory, the service
 * that leaves is always the owner.
 */
async function deployAndRollBack(services: Services, afterEachStart?: () => Promise<void>): Promise<void> {
  let running = await services.start('old');
  for (const [version, end] of [
    ['new', (service) => services.crash(service, 'grouped')],
    ['old', (service) => services.crash(service, 'grouped')],
    ['new', (service) => services.close(service)],
    ['old', (service) => services.close(service)],
    ['new', (service) => services.crash(service, 'plain')],
    ['old', (service) => services.crash(service, 'plain')],
  ] as const) {
    const next = await services.start(version);
    await afterEachStart?.();
    await end(running);
    await services.finish(next);
    running = next;
  }
  await services.close(running);
  const last = await services.start('new');
  await services.finish(last);
  await last.kill();
}

test('0.10 and this version share queues while the members are upgraded and rolled back', async (t) => {
  const cluster = await TestCluster.start(3, [], release.main);
  t.after(() => cluster.close());
  await using services = new Services('connect', cluster.endpoints.join());
  // One member stays at 0.10, so the format is not raised. A worker that starts after the first upgrade uses a
  // dispatcher stream.
  const [a, b] = cluster.nodes;
  const deploys = [
    { node: a, program: MAIN, end: () => a.stop() },
    { node: b, program: MAIN, end: () => b.kill() },
    { node: a, program: MAIN, end: () => a.kill() },
    { node: a, program: release.main, end: () => a.stop() },
    { node: b, program: release.main, end: () => b.kill() },
    { node: a, program: MAIN, end: () => a.stop() },
  ];
  await deployAndRollBack(services, async () => {
    const { node, program, end } = deploys.shift();
    await services.add();
    await end();
    node.program = program;
    await cluster.startAll();
  });
  await using store = connect(cluster.endpoints, { timeoutMs: PATIENCE_MS });
  await services.verify(store);
});

test('0.10 and this version share queues on etcd', { skip: isEtcdMissing }, async (t) => {
  const etcd = await Etcd.start();
  t.after(() => etcd.stop());
  await using services = new Services('connect', etcd.address);
  await deployAndRollBack(services);
  await using store = connect(etcd.address, { timeoutMs: PATIENCE_MS });
  await services.verify(store);
});

test('0.10 and this version share queues in one directory', async (t) => {
  const directory = temporaryDirectory(t);
  await using services = new Services('open', directory);
  await deployAndRollBack(services);
  await using store = await open(directory);
  await services.verify(store);
});
