/**
 * Measures the writes that a failed disk would lose: the longest time from a write's acknowledgement until the continuous
 * backup has it. The bucket is SeaweedFS on the same machine. The working tree and a commit take turns.
 *
 * Then both run the README's checkout with a backup at the same time. The ratio of their CPU time for each order is the
 * median of the turns' ratios.
 */
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { median } from '../test/support/quantile.ts';
import { BucketGateway } from '../test/support/servers/bucket-gateway.ts';
import { S3Server } from '../test/support/servers/s3-server.ts';
import type { Load, WriterCalls } from './at-risk/writer-process.ts';
import { Application } from './checkout/application.ts';
import { Child } from './child.ts';
import { entryPoint, extractCommit, WORKING_TREE } from './cost/sources.ts';
import { parseFlags, positiveInteger, positiveNumber } from './flags.ts';
import { figure, printTable } from './markdown.ts';

const RELEASE_0_8 = '72b55418';
const PRODUCTS = 1_000;
const TURNS_PER_LOAD = 10;
const flags = parseFlags({
  usage: `at-risk [flags]

  --against ${RELEASE_0_8}   the commit to compare with, by default that of 0.8
  --seconds 30         length of each load. A turn of the checkout is a tenth of it
  --turns 9            of the checkout
  --shared             open the stores with { shared: true }

It needs SeaweedFS, which '.ci/run --install-only' installs.`,
  quick: '--against HEAD --turns 1 --seconds 0.5',
  options: {
    against: { type: 'string', default: RELEASE_0_8 },
    seconds: { type: 'string', default: '30' },
    turns: { type: 'string', default: '9' },
    shared: { type: 'boolean', default: false },
  },
});
const durationMs = 1_000 * positiveNumber('--seconds', flags.seconds);
const turns = positiveInteger('--turns', flags.turns);
const [earlier, current] = [entryPoint(extractCommit(flags.against), '.'), entryPoint(WORKING_TREE, '.')];

await using directory = mkdtempDisposableSync(join(tmpdir(), 'coterie-bench-'));
await using server = await S3Server.start();
let stores = 0;

function newStore(endpoint: string = server.endpoint) {
  const name = `store-${stores++}`;
  const options = { shared: flags.shared, backup: { ...server.optionsFor(name), endpoint } };
  return { directory: join(directory.path, name), options };
}

async function secondsAtRisk(source: string, load: Load, losesPut: boolean): Promise<number> {
  await using gateway = await BucketGateway.start(server.forward);
  await using writer = new Child<WriterCalls>(join(import.meta.dirname, 'at-risk/writer-process.ts'));
  const store = newStore(losesPut ? gateway.endpoint : server.endpoint);
  await writer.call('open', source, store.directory, store.options);
  gateway.intercept = ({ method, target }) => {
    if (method !== 'PUT' || !target.includes('/changes/')) return undefined;
    gateway.intercept = () => undefined;
    return new Promise(() => {});
  };
  return (await writer.call('write', load, durationMs)) / 1_000;
}

async function compareCheckouts(): Promise<string[]> {
  const { signal } = new AbortController();
  await using before = new Application(flags.against, signal);
  await using after = new Application('the working tree', signal);
  for (const application of [before, after]) {
    const database = {
      type: 'embedded',
      entryPoint: application === before ? earlier : current,
      ...newStore(),
    } as const;
    await application.ask({ type: 'open', database, products: PRODUCTS });
  }
  const measure = async (application: Application): Promise<number> => {
    const { cpuUs, orders } = await application.ask({ type: 'turn', durationMs: durationMs / TURNS_PER_LOAD });
    return cpuUs / orders;
  };
  const samples: (readonly [number, number])[] = [];
  for (let turn = 0; turn <= turns; turn += 1) samples.push(await Promise.all([measure(before), measure(after)]));
  samples.shift(); // a warm-up
  for (const application of [before, after]) await application.ask({ type: 'audit' });
  const columns = [samples.map(([a]) => a), samples.map(([, b]) => b), samples.map(([a, b]) => b / a)];
  return columns.map((column) => figure(median(column)));
}

const rows: string[][] = [];
for (const [title, load, losesPut] of [
  ['during an import', 'import', false],
  ['with a busy thread pool', 'busyPool', false],
  ['with one unanswered PUT', 'steady', true],
] as const) {
  const [before, after] = [await secondsAtRisk(earlier, load, losesPut), await secondsAtRisk(current, load, losesPut)];
  rows.push([`Seconds at risk ${title}`, figure(before), figure(after), figure(after / before)]);
}
rows.push(['CPU time for each order of the checkout, µs', ...(await compareCheckouts())]);
printTable(['', flags.against, 'Working tree', 'Ratio'], rows);
