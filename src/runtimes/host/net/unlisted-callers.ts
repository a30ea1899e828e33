/**
 * Keeps a copy of a member's directory, started in another environment, out of the original cluster.
 *
 * A copy that lacks no data looks like the member at a new address, and it dials the addresses stored in its data. What
 * sets it apart is that neither configuration lists the other. So a node that dials an address which is not in its own
 * configuration says so, and gives its own address (`Hello.unlistedCaller`). The receiver accepts such a caller only if
 *   - it knows the member at that address, from its configuration or from the membership, or
 *   - it has seen the member leave: they were connected since the receiver started, and are not any more. That is a
 *     deploy which changes all addresses, one member at a time.
 *
 * An up-to-date copy that first starts while its original is down passes the second test. It looks just like a move.
 */

/** The addresses that the operator has given a node, as opposed to those stored in its data. */
export interface ConfiguredAddresses {
  readonly own: string;
  readonly all: readonly string[];
}

/** What the receiver of a handshake knows about the member that the caller claims to be. */
export interface KnownMember {
  /** The addresses at which the receiver would dial the member. */
  readonly addresses: readonly string[];
  /** The incarnation with which the receiver was last connected since its own start, or null for none. */
  readonly incarnation: string | null;
  readonly isConnected: boolean;
}

/** Decides on a caller that has passed the check for lost data. */
export function acceptsUnlistedCaller(
  caller: { readonly address: string; readonly incarnation: string },
  known: KnownMember,
): boolean {
  if (known.addresses.includes(caller.address) || known.incarnation === caller.incarnation) return true;
  return known.incarnation !== null && !known.isConnected;
}

export function describeUnlistedCaller(caller: string, address: string, receiver: string): string {
  return (
    `node "${caller}" at ${address} may be a copy: it and node "${receiver}" do not have each other's address in their ` +
    `list of the cluster. If "${caller}" has moved, restart "${receiver}" with the new address`
  );
}
