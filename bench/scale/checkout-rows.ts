/** The rows of bench/scale.ts that count the commands for an order. */
import { boundsBetweenNamespaces } from '../checkout/coterie-shop.ts';
import { figure, printTable } from '../markdown.ts';
import { type CheckoutLoad, simulateCheckouts } from './checkouts.ts';
import { WORKERS_PER_NAMESPACE } from './workloads.ts';

export const NAMESPACES = 64;
const ORDERS_PER_SECOND = 300;
/** Long enough for the splits, at about three seconds for each halving. */
const WARM_UP_ORDERS = 15 * ORDERS_PER_SECOND;
const ORDERS = 5 * ORDERS_PER_SECOND;
/** About the number of reads and writes for an order. The threshold of splits is scaled down with the load. */
const REQUESTS_PER_ORDER = 10;

const LAYOUTS: Readonly<Record<string, (nodes: number) => CheckoutLoad['settings']>> = {
  'split ahead': (nodes) => ({
    bounds: boundsBetweenNamespaces(NAMESPACES, nodes),
    splitLoad: Number.MAX_SAFE_INTEGER,
  }),
  'split by load from one shard': (nodes) => ({
    splitLoad: Math.ceil((REQUESTS_PER_ORDER * ORDERS_PER_SECOND) / nodes),
  }),
};

export interface CheckoutRow {
  readonly layout: string;
  readonly nodes: number;
  readonly shards: number;
  readonly commandsPerOrder: number;
}

export async function measureCheckoutRows(sizes: readonly number[], effort: number): Promise<CheckoutRow[]> {
  const rows: CheckoutRow[] = [];
  for (const nodes of sizes) {
    for (const [layout, settingsFor] of Object.entries(LAYOUTS)) {
      console.error(`simulating checkouts, ${nodes} nodes, ${layout}`);
      const { bounds, commandsPerOrder } = await simulateCheckouts({
        nodes,
        namespaces: NAMESPACES,
        settings: settingsFor(nodes),
        ordersPerSecond: ORDERS_PER_SECOND,
        warmUpOrders: Math.ceil(effort * WARM_UP_ORDERS),
        orders: Math.ceil(effort * ORDERS),
      });
      rows.push({ layout, nodes, shards: bounds.length + 1, commandsPerOrder });
    }
  }
  return rows;
}

export function printCheckoutRows(rows: readonly CheckoutRow[]): void {
  printTable(
    [`Checkouts in ${NAMESPACES} namespaces`, 'Nodes', 'Shards', 'Commands for an order'],
    rows.map(({ layout, nodes, shards, commandsPerOrder }) => [
      layout,
      String(nodes),
      String(shards),
      figure(commandsPerOrder),
    ]),
  );
  console.log(`Real clients place ${ORDERS_PER_SECOND} orders a second in virtual time, and ${WORKERS_PER_NAMESPACE} workers in each namespace run their jobs.
The count has every command that a router sends: checkouts, claims, completions, leases and retries.
It leaves out reads, watches and CPU time, so it shows whether shards add writes, and not the throughput.
All namespaces are equally busy, no transaction spans two, and nothing fails.`);
}
