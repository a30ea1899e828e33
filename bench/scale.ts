/**
 * Throughput against the number of nodes: real members, clients and workers in the simulator, with CPU costs that are
 * calibrated against real processes. docs/reference/performance.md describes the method.
 */
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { scaledCosts } from '../test/support/simulated-cpu.ts';
import { parseFlags, positiveInteger, positiveNumber, usageError } from './flags.ts';
import { type Calibration, calibrate, type Factors, factorsOf } from './scale/calibration.ts';
import { chartOf } from './scale/chart.ts';
import { measureCheckoutRows, NAMESPACES, printCheckoutRows } from './scale/checkout-rows.ts';
import type { Load, Point } from './scale/load.ts';
import { type Curve, printCalibration, printCurve } from './scale/report.ts';
import { simulate } from './scale/simulated.ts';

const USAGE = `scale [flags]
  --nodes NODES,...             the sizes of the store; by default nine, from 3 to 48
  --callers 16                  requests in flight per node
  --rounds 6                    measured orders per caller; a point has at least 1,500
  --factor ONE_GROUP[,SHARDS]   skips the calibration, and multiplies the estimated CPU costs by these
  --svg FILE                    draws the curve of checkouts
  --across PERCENT,...          also measures puts, of which these percentages are two-shard transactions
  --checkout-nodes NODES,...    also counts the commands for an order in ${NAMESPACES} namespaces, at these sizes
  --only-checkouts              only counts those commands, by default at 3 and 16 nodes
  --json`;

const MEMBERS = 3;
const CALIBRATION_SHARDS = 4;
const OPERATIONS_MIN = 1_500;
const WARM_UP_ROUNDS = 3;
/** One group batches better with more callers, so it gets those of this many nodes, which is near the crossover. */
const ONE_GROUP_CALLER_NODES = 12;

const flags = parseFlags({
  usage: USAGE,
  quick: '--nodes 2 --across 10 --callers 1 --rounds 1',
  options: {
    nodes: { type: 'string', default: '3,4,6,8,10,12,16,24,48' },
    callers: { type: 'string', default: '16' },
    rounds: { type: 'string', default: '6' },
    factor: { type: 'string' },
    svg: { type: 'string' },
    across: { type: 'string' },
    'checkout-nodes': { type: 'string' },
    'only-checkouts': { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
  },
});
const sizes = numbersOf('nodes', 1, 999) ?? [];
const shares = numbersOf('across', 0, 100) ?? [];
const countedSizes = numbersOf('checkout-nodes', 1, NAMESPACES) ?? (flags['only-checkouts'] ? [3, 16] : []);
const callersPerNode = positiveInteger('--callers', flags.callers);
const rounds = positiveInteger('--rounds', flags.rounds);
const givenFactors = flags.factor?.split(',').map((text) => positiveNumber('--factor', text)) ?? [];
if (givenFactors.length > 2) usageError(`--factor takes one or two numbers (got "${flags.factor}")`);
if (flags.svg !== undefined && flags['only-checkouts']) usageError('--svg cannot be combined with --only-checkouts');
if (flags.svg !== undefined && !existsSync(dirname(flags.svg)))
  usageError(`--svg must name a file in an existing directory (got "${flags.svg}")`);
/** Factor for the length of every measurement. */
const effort = flags.quick ? 0.01 : 1;

const throughput = flags['only-checkouts'] ? {} : await measureThroughput();
const checkouts = await measureCheckoutRows(countedSizes, effort);
if (flags.json) console.log(JSON.stringify({ ...throughput, checkouts }, null, 2));
else if (checkouts.length > 0) printCheckoutRows(checkouts);

async function measureThroughput(): Promise<Calibration & { readonly curves: readonly Curve[] }> {
  const loads = flags.quick
    ? [loadOf(1, null, null)]
    : [null, CALIBRATION_SHARDS].map((shards) => loadOf(MEMBERS, shards, null));
  const calibration =
    givenFactors.length === 0 ? await calibrate(loads, effort) : { factors: factorsOf(givenFactors), comparisons: [] };
  if (!flags.json) printCalibration(calibration);
  const curves: Curve[] = [];
  for (const across of [null, ...shares]) {
    const curve = await measureCurve(across, calibration.factors);
    curves.push(curve);
    if (!flags.json) printCurve(curve);
    if (across === null && flags.svg !== undefined) await writeFile(flags.svg, chartOf(curve));
  }
  return { ...calibration, curves };
}

async function measureCurve(across: number | null, factors: Factors): Promise<Curve> {
  const oneGroup = await simulate(
    loadOf(MEMBERS, null, across, ONE_GROUP_CALLER_NODES * callersPerNode),
    scaledCosts(factors.oneGroup),
  );
  const costs = scaledCosts(factors.sharded);
  const sharded: Point[] = [];
  for (const nodes of sizes) sharded.push(await simulate(loadOf(nodes, Math.max(2, nodes), across), costs));
  return { oneGroup, sharded };
}

function loadOf(nodes: number, shards: number | null, across: number | null, callers = nodes * callersPerNode): Load {
  const operations = Math.max(Math.ceil(effort * OPERATIONS_MIN), rounds * callers);
  return { nodes, shards, callers, across, warmUpOperations: WARM_UP_ROUNDS * callers, operations };
}

/** Returns the numbers in ascending order, or null if the flag is absent. */
function numbersOf(flag: 'nodes' | 'across' | 'checkout-nodes', least: number, most: number): number[] | null {
  const numbers = flags[flag]?.split(',').map(Number);
  if (numbers === undefined) return null;
  if (numbers.every((each) => Number.isInteger(each) && each >= least && each <= most))
    return numbers.sort((a, b) => a - b);
  return usageError(`--${flag} takes whole numbers from ${least} to ${most} (got "${flags[flag]}")`);
}
