/** Maps the instances in the `cluster` option of `open()` to the members that they run. */

/** Returns the instance after which a member is named, or null. Instance `c` runs `c`, and later `c.2`, `c.3`, … */
export function namesakeOf(member: string, instances: ReadonlyMap<string, unknown>): string | null {
  return [member, member.replace(/\.\d+$/, '')].find((name) => instances.has(name)) ?? null;
}

/**
 * Returns the addresses of the instances that may run a member. Usually that is only the instance with the member's
 * name. But a store that began as a single process keeps its member's name, whichever instance runs it. So a member
 * that matches no instance name may be at any instance that matches no member name.
 */
export function possibleAddresses<Address>(
  member: string,
  members: readonly string[],
  instances: ReadonlyMap<string, Address>,
): Address[] {
  const own = namesakeOf(member, instances);
  const ofOthers = new Set(members.filter((other) => other !== member).map((other) => namesakeOf(other, instances)));
  const isAmbiguous = own === null || ofOthers.has(own);
  return [...instances].filter(([name]) => name === own || (isAmbiguous && !ofOthers.has(name))).map(([, at]) => at);
}
