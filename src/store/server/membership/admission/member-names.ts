/** Names a new member. A peer that knew an earlier member of the same name would refuse the new one for lost data. */
import { REMOVED_MAX } from '../../../../replication/membership/membership.ts';
import type { Member } from '../../api.ts';

/**
 * Returns `wanted`, with a suffix if that name may have been used before. Scripts address a server by the name that
 * they gave it, so a server gets a suffix only if the name is known to be used. An instance requests the same name on
 * every host.
 * @param wanted  empty for any name
 */
export function chooseName(wanted: string, isInstance: boolean, member: Pick<Member, 'status' | 'hasMet'>): string {
  const { members, removed = [] } = member.status();
  const used = new Set([
    ...members.flatMap((listed) => [listed.name, listed.advertised?.name || []].flat()),
    ...removed,
  ]);
  const isListComplete = removed.length < REMOVED_MAX;
  if (wanted === '') return isListComplete ? unusedLetter(used) : newestName('m', used);
  if (isListComplete) return unusedName(wanted, used);
  const hasNamesake = used.values().some((name) => name === wanted || baseName(name) === wanted);
  return isInstance || hasNamesake || member.hasMet(wanted) ? newestName(wanted, used) : wanted;
}

/** Returns the first letter never used as a member name. After `z` come `m.2`, `m.3` and so on. */
function unusedLetter(used: ReadonlySet<string>): string {
  return [...'abcdefghijklmnopqrstuvwxyz'].find((each) => !used.has(each)) ?? unusedName('m', used);
}

/**
 * Returns `name` with a suffix above all those in `used`. Once the membership has dropped old removed members, a name
 * with a lower suffix may belong to one of them.
 */
function newestName(name: string, used: ReadonlySet<string>): string {
  const suffixes = Array.from(used, (each) => Number(/\.(\d{1,9})$/.exec(each)?.[1] ?? 0));
  return `${name}.${Math.max(used.size, ...suffixes) + 1}`;
}

/** Strips the replacement suffix: `a.2` becomes `a`. */
export function baseName(name: string): string {
  return name.replace(/\.\d+$/, '');
}

/**
 * Returns `name` if it was never used, otherwise the first unused of `name.2`, `name.3` and so on. A replacement's name
 * thus shows which member it replaces.
 */
function unusedName(name: string, used: ReadonlySet<string>): string {
  let free = name;
  for (let number = 2; used.has(free); number += 1) free = `${name}.${number}`;
  return free;
}
