/** Lets `simulate()` answer the `connect()` of a simulated program, without the client importing the simulator. */
import type { Store } from './store.ts';

/** The arguments of `connect()` that matter in a simulation, after validation. */
export interface ConnectSettings {
  readonly addresses: readonly string[];
  readonly discover: boolean;
  readonly timeoutMs: number;
  readonly user: { readonly name: string; readonly password: string } | null;
}

export type SimulatedConnect = (settings: ConnectSettings) => Store;

/** A registered symbol, because a test runner or bundler may load the client a second time. */
export const SIMULATED_CONNECT: symbol = Symbol.for('coterie.simulatedConnect');

/** Returns the `connect` of the simulated machine whose code is running, or undefined outside a simulation. */
export function simulatedConnect(): SimulatedConnect | undefined {
  return Reflect.get(globalThis, SIMULATED_CONNECT);
}
