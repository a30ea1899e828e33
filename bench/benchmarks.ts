/** The benchmarks of `npm run bench -- NAME`. In the hunt, test/scripts/benchmarks.long.test.ts runs each with `--quick`. */

interface Benchmark {
  readonly question: string;
  /** Default: the file of the benchmark's name, without flags. */
  readonly command?: readonly [file: string, ...flags: string[]];
  readonly nodeFlags?: readonly string[];
  /** The program that Coterie is compared with, if it is installed. */
  readonly peer?: 'etcd' | 'redis-server' | 'postgres';
}

export const BENCHMARKS: ReadonlyMap<string, Benchmark> = new Map(
  Object.entries<Benchmark>({
    checkout: { question: 'How fast is a checkout with its job, compared with PostgreSQL?', peer: 'postgres' },
    following: { question: 'What does a continuous backup cost the checkout, also while its bucket is down?' },
    'at-risk': {
      question: 'How many seconds of writes does a continuous backup lack under load, and what does it cost?',
    },
    sqlite: { question: 'How does the embedded store compare with SQLite?' },
    cold: { question: 'What is slow, and what fails, when the data is larger than the memory?' },
    cost: { question: 'Does the working tree cost more than a commit, in CPU time, calls and allocation?' },
    etcd: { question: "How do speed and memory compare with etcd's?", peer: 'etcd' },
    client: { question: 'How fast are puts and gets from Node, embedded and connected?', peer: 'etcd' },
    failover: { question: 'How long do writes pause when the leader fails?', peer: 'etcd' },
    regions: { question: 'What fails, and how much is sent, over slow links between regions?', peer: 'etcd' },
    jobs: { question: 'How fast is a queue, compared with BullMQ?', peer: 'redis-server' },
    'job-cost': { question: 'Does a job cost more CPU time than in a commit, in client and server?', peer: 'etcd' },
    indexes: {
      question: 'Do lookups, index builds, imports and bulk deletes slow down as a collection grows?',
      nodeFlags: ['--expose-gc'],
    },
    tenants: { question: "Does one tenant's sign-up, index build, export, import or removal slow down the others?" },
    'idle-tenants': { question: "What does a tenant's watch, worker or cron cost?", nodeFlags: ['--expose-gc'] },
    'large-commit': { question: 'How long does a transaction of thousands of writes hold up other writes?' },
    purge: { question: 'How long does a purge take, and hold up a put?' },
    watches: { question: 'What does it cost to resume ten times the watches, after ten times the writes?' },
    restore: { question: "How long does a restore from a bucket take, with a day's changes?" },
    startup: { question: 'What do a command, an import and an idle store cost?', peer: 'etcd' },
    shared: { question: 'What does a shared directory cost, and how long does a takeover take?' },
    recording: {
      question: 'What does flight recording cost?',
      command: [
        'etcd.ts',
        '--against-defaults',
        '--serve-flag=--record',
        '--client=minimal',
        '--reads=quorum',
        '--no-steady-state',
        '--loads=put-1,put-1000,get-1000',
      ],
    },
    sharded: { question: 'What do a sharded put and a two-shard transaction cost?' },
    groups: { question: 'What do a thousand idle shards cost?' },
    'bulk-load': { question: 'Do writes go on while a growing store splits and moves its ranges?' },
    scale: { question: 'What do shards on 3 to 12 real members serve, compared with one group?' },
    'request-reply': { question: 'How fast is request-reply, compared with grpc-js?' },
    sim: { question: 'How many events and seeds does the simulator run per second?' },
    check: { question: 'How much time and memory does the model checker need per state?' },
  }),
);
