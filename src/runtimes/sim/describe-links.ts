import type { NodeId } from '../../kernel/address.ts';
import { EVERY_NODE } from './domains.ts';
import type { DirectedLink } from './faults.ts';

/**
 * Describes links by the groups that they separate: `{s3, c1} | the rest` for both directions, and `{a, b} -> c` for one.
 * @param nodes  all nodes on the network. Default: unknown, so every group is listed.
 */
export function describeLinks(links: readonly DirectedLink[], nodes: readonly NodeId[] = []): string {
  const targets = targetsBySender(links);
  const isMutual = ([from, to]: DirectedLink): boolean => targets.get(to)?.has(from) === true;
  const parts = [
    ...describeMutual(links.filter(isMutual), nodes),
    ...groupsOf(links.filter((link) => !isMutual(link))).map(({ from, to }) => describeOneWay(from, to, nodes)),
  ];
  return parts.length === 0 ? 'no links' : parts.join('; ');
}

function describeMutual(links: readonly DirectedLink[], nodes: readonly NodeId[]): string[] {
  const size = (group: readonly NodeId[]): number => (group.includes(EVERY_NODE) ? Infinity : group.length);
  const groups = groupsOf(links).sort((a, b) => size(a.from) - size(b.from));
  const count = groups.reduce((sum, { from }) => sum + from.length, 0);
  const sides = (...all: readonly (readonly NodeId[])[]): string =>
    all.map((side, index) => (index === all.length - 1 && isRest(side, all, nodes) ? REST : braced(side))).join(' | ');
  if (count > 0 && groups.every(({ from, to }) => from.length + to.length === count))
    return [sides(...groups.map(({ from }) => from))];
  const described = new Set<NodeId>();
  return groups.flatMap(({ from, to }) => {
    const others = to.filter((node) => !described.has(node));
    for (const node of from) described.add(node);
    return others.length === 0 ? [] : [sides(from, others)];
  });
}

function describeOneWay(from: readonly NodeId[], to: readonly NodeId[], nodes: readonly NodeId[]): string {
  const name = (side: readonly NodeId[], isLarger: boolean): string => {
    if (isLarger && isRest(side, [from, to], nodes)) return REST;
    return side.length === 1 ? side.join() : braced(side);
  };
  return `${name(from, from.length > to.length)} -> ${name(to, to.length >= from.length)}`;
}

const REST = 'the rest';

function isRest(side: readonly NodeId[], sides: readonly (readonly NodeId[])[], nodes: readonly NodeId[]): boolean {
  if (side.includes(EVERY_NODE)) return true;
  const named = new Set(sides.flat());
  return side.length > 1 && nodes.length > 0 && nodes.every((node) => named.has(node));
}

function braced(group: readonly NodeId[]): string {
  return `{${group.join(', ')}}`;
}

function targetsBySender(links: readonly DirectedLink[]): Map<NodeId, Set<NodeId>> {
  const targets = new Map<NodeId, Set<NodeId>>();
  for (const [from, to] of links) targets.set(from, (targets.get(from) ?? new Set<NodeId>()).add(to));
  return targets;
}

/** Groups the senders that have the same receivers. */
function groupsOf(links: readonly DirectedLink[]): { readonly from: NodeId[]; readonly to: NodeId[] }[] {
  const groups = Map.groupBy(targetsBySender(links), ([, to]) => [...to].sort().join());
  return Array.from(groups.values(), (senders) => ({
    from: senders.map(([from]) => from),
    to: [...(senders[0]?.[1] ?? [])],
  }));
}
