import type { Endpoint } from '../../../runtimes/host/net/endpoint.ts';

/** One instance (running copy) of an application that calls `open()` with `cluster`. */
export interface InstanceSettings {
  /**
   * The instance's name in `cluster`, such as `a`. Its cluster member starts with the same name, and is replaced by
   * `a.2`, `a.3`, … each time the instance loses its data.
   */
  readonly name: string;
  /** Address of each instance. One port serves both peers and clients. */
  readonly cluster: ReadonlyMap<string, Endpoint>;
  /** The address at which the other instances reach this one. */
  readonly advertised: Endpoint;
  /** Receives the reason why start-up is slow, once for each new reason. */
  readonly onWaiting: (reason: string) => void;
}
