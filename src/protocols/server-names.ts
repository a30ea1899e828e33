import { type Address, address, type NodeId } from '../kernel/address.ts';
import { requireNames } from './bounds.ts';

/**
 * Returns the addresses of a cluster's servers. Throws a RangeError if there are fewer than `minimum`, or if a name is
 * repeated or is one of `reserved`, the names of the cluster's other nodes.
 */
export function serverAddresses(names: readonly NodeId[], minimum: number, reserved: readonly NodeId[]): Address[] {
  requireNames('servers', names, minimum);
  requireNames('nodes', [...names, ...reserved], minimum);
  return names.map((name) => address(name));
}
