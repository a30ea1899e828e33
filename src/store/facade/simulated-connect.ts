/**
 * Lets `simulate()` intercept the `connect()` and `open()` of a simulated program, without the client importing the
 * simulator.
 */

import type { Endpoint } from '../../runtimes/host/net/endpoint.ts';
import type { RetentionPolicy } from '../api/member-status.ts';
import type { StoreNodeOptions } from '../machine/node.ts';
import type { RequestLimits } from '../machine/validate.ts';
import type { Store } from './store.ts';

/** The arguments of `connect()` that matter in a simulation, after validation. */
export interface ConnectSettings {
  readonly addresses: readonly string[];
  readonly discover: boolean;
  readonly timeoutMs: number;
  readonly user: { readonly name: string; readonly password: string } | null;
}

/** The arguments of `open()` for a member, after validation. */
export interface OpenSettings extends Pick<StoreNodeOptions, 'reads' | 'timing' | 'domain' | 'leaderDomain'> {
  readonly name: string;
  /** Null for a store in memory. */
  readonly directory: string | null;
  readonly cluster: ReadonlyMap<string, Endpoint> | null;
  readonly keepHistory: RetentionPolicy | undefined;
  readonly requestLimits: RequestLimits | undefined;
  readonly memoryBytes: number;
  readonly signal: AbortSignal | undefined;
  readonly timeoutMs: number | undefined;
}

export interface SimulatedConnect {
  (settings: ConnectSettings): Store;
  open(settings: OpenSettings): Promise<Store>;
}

/**
 * The global key of the simulation's hook. It is a registered symbol, because a test runner or bundler may load the
 * client twice.
 */
export const SIMULATED_CONNECT: symbol = Symbol.for('coterie.simulatedConnect');

/** Returns the `connect` of the simulated machine whose code is running, or undefined outside a simulation. */
export function simulatedConnect(): SimulatedConnect | undefined {
  return Reflect.get(globalThis, SIMULATED_CONNECT);
}
