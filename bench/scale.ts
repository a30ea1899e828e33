/** Throughput against the number of nodes: the store's own code in the simulator, at the speed of this machine. */
import { writeFile } from 'node:fs/promises';
import { grouped } from '../src/exports/check.ts';
import { parseFlags, usageError } from './flags.ts';
import { chartOf } from './scale/chart.ts';
import { measureCheckoutRows, NAMESPACES, printCheckoutRows } from './scale/checkout-rows.ts';
import type { Load } from './scale/load.ts';
import { packetUs, realRequestUs, syncCosts } from './scale/real.ts';
import { type Point, simulate } from './scale/simulated.ts';

const USAGE = `scale [flags]
  --nodes 1,2,3,8,16,32,64  the sizes of the store
  --across 0,10,100         percentage of requests that are cross-shard transactions
  --callers 256             requests in flight per node
  --rounds 3                measured requests per caller
  --checkout-nodes 3,16     the sizes of the store for checkouts in namespaces
  --only-checkouts          measures nothing else
  --svg FILE                draws the curves
  --json`;

const flags = parseFlags({
  usage: USAGE,
  quick: '--nodes 2 --across 10 --callers 16 --checkout-nodes 2',
  options: {
    nodes: { type: 'string', default: '1,2,3,8,16,32,64' },
    across: { type: 'string', default: '0,10,100' },
    callers: { type: 'string', default: '256' },
    rounds: { type: 'string', default: '3' },
    'checkout-nodes': { type: 'string', default: '3,16' },
    'only-checkouts': { type: 'boolean', default: false },
    svg: { type: 'string' },
    json: { type: 'boolean', default: false },
  },
});
const [sizes, shares] = [numbersOf('nodes', 1, 999), numbersOf('across', 0, 100)];
const [[callers = 1], [rounds = 1]] = [numbersOf('callers', 1, 10_000), numbersOf('rounds', 1, 1_000)];

/** Factor for the length of every measurement. */
const effort = flags.quick ? 0.01 : 1;
const COMPARED_ROUNDS = 60 * effort;

const checkoutSizes = numbersOf('checkout-nodes', 1, NAMESPACES);

if (flags['only-checkouts']) {
  const checkouts = await measureCheckoutRows(checkoutSizes, effort);
  if (flags.json) console.log(JSON.stringify({ checkouts }, null, 2));
  else printCheckoutRows(checkouts);
  process.exit(0);
}

const costs = { packetUs: await packetUs(effort), ...(await syncCosts(effort)), factor: 1 };
if (!flags.quick) for (const across of [null, 50, 0]) measure({ nodes: 3, across, callers }); // JIT warm-up
const calibration = await compare({ nodes: 3, across: 0, callers });
costs.factor = calibration.realUs / calibration.requestUs;
const unsharded: Load = { nodes: 3, across: null, callers };
// Real nodes share the cores. With more callers, transactions would be so slow that their coordinators time out.
const checks = flags.quick ? [] : [await compare(unsharded), await compare({ nodes: 3, across: 100, callers: 32 })];
const oneGroup = checks[0] ?? measure(unsharded);
const curves = shares.map((across) => sizes.map((nodes) => measure({ nodes, across, callers })));
const checkouts = await measureCheckoutRows(checkoutSizes, effort);

if (flags.svg !== undefined) await writeFile(flags.svg, chartOf(curves, oneGroup));
if (flags.json) console.log(JSON.stringify({ costs, checks, curves, checkouts }, null, 2));
else {
  console.log(`${report()}\n`);
  printCheckoutRows(checkouts);
}

function numbersOf(
  flag: 'nodes' | 'across' | 'callers' | 'rounds' | 'checkout-nodes',
  least: number,
  most: number,
): number[] {
  const numbers = flags[flag].split(',').map(Number);
  if (numbers.every((each) => Number.isInteger(each) && each >= least && each <= most)) return numbers;
  return usageError(`--${flag} takes whole numbers from ${least} to ${most} (got "${flags[flag]}")`);
}

function measure(load: Load): Point {
  console.error(`simulating ${nameOf(load)}`);
  return simulate(load, costs, rounds, effort);
}

async function compare(load: Load): Promise<Point & { readonly realUs: number }> {
  console.error(`running ${nameOf(load)}`);
  return { realUs: await realRequestUs(load, effort), ...simulate(load, costs, COMPARED_ROUNDS, effort) };
}

function nameOf({ nodes, across }: Load): string {
  return `${nodes} ${nodes === 1 ? 'node' : 'nodes'}, ${across === null ? 'one group' : `${across}% over two groups`}`;
}

function report(): string {
  const whole = (value: number) => grouped(Math.round(value));
  const cell = ({ perSecond, requestUs, packets, busy }: Point) =>
    `${whole(perSecond)} · ${whole(requestUs)} · ${packets.toFixed(1)} · ${whole(100 * busy)}%`;
  const head = ['nodes', ...shares.map((across) => `${across}% over two groups`)];
  const rows = sizes.map((nodes) => [
    `${nodes}`,
    ...curves
      .flat()
      .filter((point) => point.nodes === nodes)
      .map(cell),
  ]);
  const line = (cells: string[]) => `| ${cells.map((each, at) => each.padStart(at === 0 ? 5 : 28)).join(' | ')} |`;
  return `A cell has requests a second, µs of all processors and packets for each, and how busy the average processor is.

${[head, head.map(() => '--:'), ...rows].map(line).join('\n')}

${nameOf(oneGroup)}: ${cell(oneGroup)}

A packet costs ${whole(costs.packetUs)} µs, a sync ${whole(costs.syncUs)} µs and ${costs.diskMs.toFixed(2)} ms of waiting.
All work counts ${costs.factor.toFixed(2)} times, to match real processes (${nameOf(calibration)}: ${whole(calibration.realUs)} µs a request).
${checks.map((each) => `Check, ${nameOf(each)}: ${whole(each.requestUs)} µs simulated, ${whole(each.realUs)} µs in real processes.`).join('\n')}`;
}
