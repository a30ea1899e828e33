import type { Endpoint } from './addresses.ts';

export interface Binding extends Endpoint {
  /** Whether a binding to `::` excludes IPv4, as with IPV6_V6ONLY. */
  readonly isIpv6Only: boolean;
  /** Whether other bindings with this flag may have the same address and port. */
  readonly isShared: boolean;
}

function covers(binding: Binding, address: string): boolean {
  if (binding.address === '::') return !binding.isIpv6Only || address.includes(':');
  if (binding.address === '0.0.0.0') return !address.includes(':');
  return binding.address === address;
}

/** The bound ports of one protocol on one machine. */
export class PortTable<T extends Binding> {
  readonly #bindings = new Set<T>();

  /** Returns false if the address is in use. */
  add(binding: T): boolean {
    for (const other of this.#bindings) {
      if (other.port !== binding.port || (other.isShared && binding.isShared)) continue;
      if (covers(other, binding.address) || covers(binding, other.address)) return false;
    }
    this.#bindings.add(binding);
    return true;
  }

  delete(binding: T): void {
    this.#bindings.delete(binding);
  }

  /** Returns the bindings that receive what is sent to an address and port. */
  matching(address: string, port: number): T[] {
    return [...this.#bindings].filter((binding) => binding.port === port && covers(binding, address));
  }

  find(test: (binding: T) => boolean): T | undefined {
    return [...this.#bindings].find(test);
  }
}
