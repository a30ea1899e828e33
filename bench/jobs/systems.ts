/** The job queues that bench/jobs.ts compares. Each acknowledges a write only after an fsync. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { connect, type OperationResult, open, type Store } from '../../src/exports/coterie.ts';
import { freePorts } from '../../test/support/ports.ts';
import { cpuSecondsOf } from '../../test/support/process-usage.ts';
import { Subprocess } from '../../test/support/subprocess.ts';
import { Cluster, COTERIE, type System } from '../etcd/cluster.ts';
import { installBullMq } from './install.ts';

/** Whether a worker of a server has its own client, or shares the producer's. */
export type WorkerClient = 'own' | 'shared';
export type Feature = 'groups' | 'clients';
export type Handler = () => Promise<unknown>;

export interface BenchQueue {
  add(value: number): Promise<unknown>;
  /** @param groups  the number of groups among which the jobs are divided. Default: none. */
  addMany(values: readonly (number | string)[], groups?: number): Promise<unknown>;
  /** Starts a worker, by default with an empty handler. A worker of BullMQ always has its own connections. */
  work(concurrency: number, client: WorkerClient, onCompleted: () => void, handler?: Handler): void;
  close(): Promise<unknown>;
}

export interface QueueSystem {
  readonly name: string;
  /** Totals so far, or null if the system does not count them. */
  readonly counts: Counts | null;
  readonly features: readonly Feature[];
  queue(name: string): BenchQueue;
  serverCpuSeconds(): number;
  stop(): Promise<unknown>;
}

export interface Counts {
  transactions: number;
  lostClaims: number;
}

/** Each system takes `keepSeconds`: how long it keeps completed jobs and history, or null for its usual settings. */
export async function embedded(directory: string, keepSeconds: number | null): Promise<QueueSystem> {
  const counts = { transactions: 0, lostClaims: 0 };
  const keepHistory = keepSeconds === null ? undefined : { seconds: keepSeconds };
  const store = counted(await open(join(directory, 'embedded'), { keepHistory }), counts);
  return {
    name: 'Embedded',
    features: ['groups'],
    counts,
    queue: (name) => coterieQueue(name, keepSeconds, store, null),
    serverCpuSeconds: () => 0,
    stop: () => store.close(),
  };
}

export async function server(directory: string, keepSeconds: number | null): Promise<QueueSystem> {
  const counts = { transactions: 0, lostClaims: 0 };
  const flags = keepSeconds === null ? [] : ['--keep-history', `${keepSeconds}s`];
  const command: System['command'] = (member, members) => [...COTERIE.command(member, members), ...flags];
  const cluster = await Cluster.start({ ...COTERIE, command }, directory, 1);
  const address = await cluster.leader();
  const newClient = (): Store => counted(connect(address), counts);
  const producer = newClient();
  return {
    name: 'One server',
    features: ['groups', 'clients'],
    counts,
    queue: (name) => coterieQueue(name, keepSeconds, producer, newClient),
    serverCpuSeconds: () => cluster.cpuSeconds(),
    stop: () => producer.close().finally(() => cluster.stop()),
  };
}

export function coterieQueue(
  name: string,
  keepSeconds: number | null,
  producer: Store,
  newClient: (() => Store) | null,
): BenchQueue {
  const queue = producer.queue<number | string>(
    name,
    keepSeconds === null ? {} : { keepResultsMs: 1_000 * keepSeconds },
  );
  const workers: AsyncDisposableStack[] = [];
  return {
    add: (value) => queue.add(value),
    addMany: (values, groups) =>
      queue.addMany(
        values.map((value, index) => (groups === undefined ? { value } : { value, group: `${index % groups}` })),
      ),
    work(concurrency, client, onCompleted, handler = async () => {}) {
      const resources = new AsyncDisposableStack();
      workers.push(resources);
      const store = newClient === null || client === 'shared' ? producer : resources.use(newClient());
      resources.use(store.queue(name).work(handler, { concurrency })).on('completed', onCompleted);
    },
    close: () => Promise.all(workers.map((resources) => resources.disposeAsync())),
  };
}

/** Counts a client's transactions, and the nested ones that fail. Without groups those are lost claims, of one or more jobs. */
export function counted(store: Store, counts: Counts): Store {
  const countFailed = (results: readonly OperationResult[]): void => {
    for (const each of results) {
      if (each.type !== 'txn') continue;
      if (each.succeeded) countFailed(each.results);
      else counts.lostClaims += 1;
    }
  };
  const commit = store.commit.bind(store);
  store.commit = async (txn, options) => {
    const result = await commit(txn, options);
    counts.transactions += 1;
    countFailed(result.results);
    return result;
  };
  return store;
}

/** The part of BullMQ's API that is used here. Its own types may not be installed. */
interface BullMq {
  Queue: new (
    name: string,
    options: object,
  ) => {
    add(name: string, data: number): Promise<unknown>;
    addBulk(jobs: readonly object[]): Promise<unknown>;
    close(): Promise<void>;
  };
  Worker: new (
    name: string,
    handler: Handler,
    options: object,
  ) => { on(event: 'completed', listener: () => void): unknown; close(): Promise<void> };
}

/** Resolves with the reason if BullMQ cannot run here. */
export async function bullMq(directory: string, keepSeconds: number | null): Promise<QueueSystem | string> {
  const problem = installBullMq();
  if (problem !== null) return problem;
  const { Queue, Worker }: BullMq = createRequire(import.meta.filename)('bullmq');
  const [port] = await freePorts(1);
  const connection = { host: '127.0.0.1', port };
  const address = ['--bind', connection.host, '--port', String(port)];
  const storage = ['--dir', directory, '--appendonly', 'yes', '--appendfsync', 'always', '--save', ''];
  const redis = new Subprocess('redis-server').spawn('redis-server', [...address, ...storage]);
  try {
    await redis.line(/Ready to accept connections/);
  } catch {
    await redis.kill();
    return `redis-server did not start:\n${redis.stdout}${redis.complaints}`;
  }
  return {
    name: 'BullMQ',
    features: ['clients'],
    counts: null,
    queue(name) {
      const removeOnComplete = keepSeconds === null || { age: keepSeconds };
      const queue = new Queue(name, { connection, defaultJobOptions: { removeOnComplete } });
      const resources: { close(): Promise<void> }[] = [queue];
      return {
        add: (value) => queue.add('job', value),
        addMany: (values) => queue.addBulk(values.map((data) => ({ name: 'job', data }))),
        work(concurrency, _client, onCompleted, handler = async () => {}) {
          const worker = new Worker(name, handler, { connection, concurrency });
          worker.on('completed', onCompleted);
          resources.push(worker);
        },
        close: () => Promise.all(resources.map((each) => each.close())),
      };
    },
    serverCpuSeconds: () => cpuSecondsOf(redis.pid),
    stop: () => redis.stop(),
  };
}
