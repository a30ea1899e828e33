/** Relates the instances in the `cluster` of `open()` to the members that they run. */

/** Returns the instance after which a member is named, or null. Instance `c` runs `c`, and later `c.2`, `c.3`, … */
export function namesakeOf(member: string, instances: ReadonlyMap<string, unknown>): string | null {
  return [member, member.replace(/\.\d+$/, '')].find((name) => instances.has(name)) ?? null;
}

/**
 * Returns the addresses of the instances that may run a member. Usually that is only its namesake. But a store that
 * began in one process keeps its member's name, whichever instance has it. So a member without a namesake of its own
 * may be at any instance after which no member is named.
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
