/**
 * Throughput and latency against the number of nodes, on real members. Needs Linux.
 *
 * - Emulation. A cluster's members get equal fractions of a core, and a clock that is slower by the same factor; see
 *   `scale/slow-machine.ts`. Rates and latencies are by that clock, which the clients share.
 * - Load. Each node adds a shard, a namespace, and clients that use only that node. Every caller picks its keys from all
 *   namespaces, each of which has 1,000 values of 256 bytes. A checkout counts when its job has run. The run fails if
 *   a request fails, or if stock, orders and payments do not add up.
 * - Callers. Those that grow with the nodes show the capacity. A fixed number shows what one application gains.
 * - Measurement. After a warm-up, a point lasts `--seconds`. With writes, it goes on until the members have flushed
 *   about as many bytes as they wrote meanwhile.
 * - Simulation. The capacity for puts is continued beyond the real sizes; see `scale/calibration.ts`, and
 *   `test/support/simulated-cpu.ts` for the model.
 *
 * The emulation differs from separate machines:
 * - The network, the disk, the clients and a member's other threads are not slowed, so they seem very fast.
 *   The default slowdown grows with the nodes, so they seem faster still in a large cluster. `--slowdown` gives all sizes one.
 * - The members evict each other from the CPU's caches, which makes large clusters and small batches seem slower.
 * - Splits and placement by load are off, so a hot shard stays as it is.
 * - A member pays for up to a millisecond of CPU time afterwards. Measure a lone caller with `--slowdown 1`.
 *
 * `--only-checkouts` counts the commands for an order in 64 namespaces: see `scale/checkouts.ts`.
 */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { extractCommit, WORKING_TREE } from './cost/sources.ts';
import { MEMBERS_MAX } from './etcd/cluster.ts';
import { parseFlags, positiveInteger, positiveNumber, someOf, usageError } from './flags.ts';
import { figure } from './markdown.ts';
import { type Extrapolation, extrapolate } from './scale/calibration.ts';
import { chartOf } from './scale/chart.ts';
import { measureCheckoutRows, NAMESPACES, printCheckoutRows } from './scale/checkout-rows.ts';
import {
  CHECKOUT_CALLERS_DIVISOR,
  type Concurrency,
  describeLayout,
  describeSeries,
  type Layout,
  LOADS,
  type Point,
} from './scale/load.ts';
import { measureReal, type Plan } from './scale/real.ts';
import { printExtrapolation, printResults, type Result } from './scale/report.ts';

const LOAD_NAMES = LOADS.map(({ name }) => name);
const USAGE = `scale [flags]

Measures requests per second and their latency against the number of nodes. Each member is a real process with a fraction
of a core, and a clock that is slower by the same factor. All figures are by that clock.

  --nodes SIZE,...            sizes of the sharded store, or "group" for one group of three (default: group,3,6,9,12)
  --loads NAME,...            some of ${LOAD_NAMES.join(', ')} (default: all)
                              "grpc" loads use gRPC instead of connect(), and "hot" loads use a single shard
  --callers N,N/node,...      callers in all, or for each node; checkouts get 1/${CHECKOUT_CALLERS_DIVISOR} of them (default: 864/node,648)
  --seconds N                 shortest measurement (default: 1)
  --slowdown FACTOR           gives each member 1/FACTOR of a core (default: a cluster's main threads share 3/4 of one)
  --against COMMIT            also runs that commit's members, at the same time and with the same clients
  --simulated-nodes SIZE,...  larger sizes at which to simulate puts under the first of --callers, or "none" (default: 18,24)
  --svg FILE                  draws the curves of puts
  --checkout-nodes SIZE,...   also counts the commands for an order in ${NAMESPACES} namespaces, at these sizes
  --only-checkouts            only counts those commands, by default at 3 and 16 nodes
  --json                      prints all figures as JSON instead of tables

All loads and sizes take over an hour, most of it for the largest sizes, and need two idle cores.`;

const ONE_GROUP: Layout = { nodes: 3, isSharded: false };
const SIMULATED_NODES_MAX = 999;

const flags = parseFlags({
  usage: USAGE,
  quick: '--nodes group,2 --callers 6/node --seconds 0.05 --simulated-nodes 3',
  options: {
    nodes: { type: 'string', default: 'group,3,6,9,12' },
    loads: { type: 'string' },
    callers: { type: 'string', default: '864/node,648' },
    seconds: { type: 'string', default: '1' },
    slowdown: { type: 'string' },
    against: { type: 'string' },
    'simulated-nodes': { type: 'string', default: '18,24' },
    svg: { type: 'string' },
    'checkout-nodes': { type: 'string' },
    'only-checkouts': { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
  },
});
const layouts = parseLayouts(flags.nodes.split(','));
const plan = parsePlan();
const simulatedWords = flags['simulated-nodes'] === 'none' ? [] : flags['simulated-nodes'].split(',');
const simulatedSizes = parseSizes('--simulated-nodes', simulatedWords, 2, SIMULATED_NODES_MAX, 'none');
const countedWords = flags['checkout-nodes']?.split(',') ?? (flags['only-checkouts'] ? ['3', '16'] : []);
const countedSizes = parseSizes('--checkout-nodes', countedWords, 1, NAMESPACES);
if (flags.svg !== undefined && (flags['only-checkouts'] || !plan.loads.some(({ name }) => name === 'put')))
  usageError('--svg needs the load "put", and cannot be combined with --only-checkouts');
if (flags.svg !== undefined && !existsSync(dirname(flags.svg)))
  usageError(`--svg must name a file in an existing directory (got "${flags.svg}")`);

const results = flags['only-checkouts'] ? [] : await measureLayouts();
if (!flags.json) printResults(results, flags.against);
const puts = results.map(({ point }) => point).filter(({ load }) => load.name === 'put');
const extrapolation = await simulateBeyond(puts);
if (!flags.json && extrapolation !== null) printExtrapolation(extrapolation);
if (flags.svg !== undefined) await writeFile(flags.svg, chartOf(puts, extrapolation?.points ?? []));
const checkouts = await measureCheckoutRows(countedSizes, flags.quick ? 0.01 : 1);
if (flags.json) console.log(JSON.stringify({ results, extrapolation, checkouts }, null, 2));
else if (checkouts.length > 0) printCheckoutRows(checkouts);

async function measureLayouts(): Promise<Result[]> {
  if (process.platform !== 'linux') usageError('measuring real members needs Linux');
  const measured: Result[] = [];
  for (const layout of layouts) {
    for await (const [point, baseline = null] of measureReal(layout, plan)) {
      assert(point !== undefined, 'the working tree must be measured');
      const outcome = `${figure(point.perSecond)} a second, median ${figure(point.p50Ms)} ms`;
      console.error(`${describeLayout(layout)}: ${describeSeries(point)}: ${outcome}`);
      measured.push({ point, baseline });
    }
  }
  console.error();
  return measured;
}

/** Returns null if there is no curve to continue, or no larger size. */
async function simulateBeyond(measured: readonly Point[]): Promise<Extrapolation | null> {
  const curve = measured.filter(({ layout, concurrency }) => layout.isSharded && concurrency === plan.concurrencies[0]);
  const sizes = simulatedSizes.filter((nodes) => curve.every(({ layout }) => layout.nodes < nodes));
  return curve.length === 0 || sizes.length === 0 ? null : await extrapolate(curve, sizes);
}

function parsePlan(): Plan {
  const names = someOf('--loads', flags.loads, LOAD_NAMES);
  const trees = flags.against === undefined ? [WORKING_TREE] : [WORKING_TREE, extractCommit(flags.against)];
  return {
    trees,
    loads: LOADS.filter(({ name }) => names.includes(name)),
    concurrencies: Array.from(new Set(flags.callers.split(',')), parseConcurrency),
    slowdown: flags.slowdown === undefined ? null : positiveInteger('--slowdown', flags.slowdown),
    secondsMin: positiveNumber('--seconds', flags.seconds),
    isQuick: flags.quick,
  };
}

function parseConcurrency(word: string): Concurrency {
  if (!/^[1-9]\d*(\/node)?$/.test(word)) usageError(`--callers takes values such as 648 or 864/node (got "${word}")`);
  return { count: Number.parseInt(word, 10), isPerNode: word.endsWith('/node') };
}

function parseLayouts(words: readonly string[]): Layout[] {
  const numbers = words.filter((word) => word !== 'group');
  const sharded = parseSizes('--nodes', numbers, 2, MEMBERS_MAX, 'group').map((nodes) => ({
    nodes,
    isSharded: true,
  }));
  return words.includes('group') ? [ONE_GROUP, ...sharded] : sharded;
}

/**
 * Returns the distinct numbers in ascending order.
 * @param keyword  a word that the flag also takes, for the error message
 */
function parseSizes(flag: string, words: readonly string[], least: number, most: number, keyword?: string): number[] {
  const wrong = words.find((word) => !/^\d+$/.test(word) || Number(word) < least || Number(word) > most);
  const alternative = keyword === undefined ? '' : `"${keyword}" or `;
  if (wrong !== undefined)
    usageError(`${flag} takes ${alternative}whole numbers from ${least} to ${most} (got "${wrong}")`);
  return [...new Set(words.map(Number))].sort((a, b) => a - b);
}
