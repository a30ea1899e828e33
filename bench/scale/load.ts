/** The loads of the benchmark, and what is measured of each. */

export interface Load {
  readonly name: string;
  readonly title: string;
  readonly operation: 'put' | 'get' | 'checkout';
  readonly protocol: 'native' | 'grpc';
  /** Whether all keys are in one shard. */
  readonly isHot: boolean;
}

export const LOADS: readonly Load[] = [
  { name: 'put', title: 'Puts', operation: 'put', protocol: 'native', isHot: false },
  { name: 'get', title: 'Gets', operation: 'get', protocol: 'native', isHot: false },
  { name: 'grpc-put', title: 'Puts over gRPC', operation: 'put', protocol: 'grpc', isHot: false },
  { name: 'grpc-get', title: 'Gets over gRPC', operation: 'get', protocol: 'grpc', isHot: false },
  { name: 'checkout', title: 'Checkouts', operation: 'checkout', protocol: 'native', isHot: false },
  { name: 'hot-put', title: 'Puts to one shard', operation: 'put', protocol: 'native', isHot: true },
  { name: 'hot-get', title: 'Gets from one shard', operation: 'get', protocol: 'native', isHot: true },
];

/** A store has a namespace for each node. If it is sharded, each namespace is a shard. */
export interface Layout {
  readonly nodes: number;
  readonly isSharded: boolean;
}

/** A number of callers, each with one operation in flight. */
export interface Concurrency {
  readonly count: number;
  readonly isPerNode: boolean;
}

/** A checkout is many requests, so fewer of its callers saturate a store. */
export const CHECKOUT_CALLERS_DIVISOR = 6;

export interface Measurement {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** CPU time for an operation, on the main threads of all members. */
  readonly cpuUs: number;
  /** The busiest member's part of `cpuUs`. */
  readonly busiestCpuUs: number;
  /** Messages between members for an operation. */
  readonly peerMessages: number;
  /** Length of the measurement, by the members' clock. */
  readonly seconds: number;
}

export interface Point extends Measurement {
  readonly load: Load;
  readonly layout: Layout;
  readonly concurrency: Concurrency;
}

export function callersOf({ operation }: Load, { count, isPerNode }: Concurrency, nodes: number): number {
  return (operation === 'checkout' ? Math.ceil(count / CHECKOUT_CALLERS_DIVISOR) : count) * (isPerNode ? nodes : 1);
}

export function describeCallers({ load, concurrency }: Point): string {
  const count = callersOf(load, concurrency, 1);
  const callers = count === 1 ? '1 caller' : `${count.toLocaleString('en')} callers`;
  return `${callers} ${concurrency.isPerNode ? 'for each node' : 'in all'}`;
}

export function describeSeries(point: Point): string {
  return `${point.load.title}, ${describeCallers(point)}`;
}

export function describeLayout({ nodes, isSharded }: Layout): string {
  return isSharded ? `${nodes} nodes` : 'One group';
}
