import type { Address } from '../../kernel/address.ts';
import type { Goal, Invariant, Spec, StepInvariant, World } from '../../kernel/spec.ts';
import { REPLY_MS, timeoutsOfAtLeast } from '../node-spec.ts';
import { Node } from './chord.ts';
import type { Peer } from './identifiers.ts';

/** Only the order of identifiers matters here, so the largest identifier space stands for every smaller one. */
const RING = 2 ** 32;

/** Returns an identifier's position when the ring is cut open after `from`, which itself comes last. */
const unrolled = (from: number, id: number): number => (id > from ? id : id + RING);
const isBetween = (from: number, id: number, to: number): boolean => unrolled(from, id) < unrolled(from, to);

/** Returns the nodes in clockwise order, starting with the first at or after `id`. */
function clockwiseFrom(id: number, peers: readonly Peer[]): Peer[] {
  return peers.toSorted((a, b) => unrolled(id - 1, a.place) - unrolled(id - 1, b.place));
}

const nodesOf = (world: World): Node[] => world.all(Node).map(([, node]) => node);
const peersOf = (nodes: readonly Node[]): Peer[] => nodes.map(({ own }) => own);
const namesOf = (peers: readonly Peer[]): string => peers.map(({ at }) => at).join(', ');
const valuesOf = (nodes: readonly Node[]): Map<number, string> =>
  new Map(nodes.flatMap(({ options }) => [...options.values]));

function memberAt(world: World, at: Address): Node | undefined {
  const node = world.process(at);
  return node instanceof Node && node.successors.length > 0 ? node : undefined;
}

/** Zave's OneLiveSuccessor, AtLeastOneRing, AtMostOneRing, OrderedRing and ConnectedAppendages. */
function oneOrderedRing(world: World): string | null {
  const bestSuccessors = new Map<Node, Node>();
  for (const [at, node] of world.all(Node)) {
    if (node.successors.length === 0) continue;
    const live = node.successors.find((peer) => memberAt(world, peer.at) !== undefined);
    const best = live && memberAt(world, live.at);
    if (best === undefined) return `${at} has no live successor among ${namesOf(node.successors)}`;
    bestSuccessors.set(node, best);
  }
  // Repeatedly following all pointers leaves only the nodes on cycles. One ordered ring is exactly one turn long.
  let onCycles = new Set(bestSuccessors.keys());
  for (let size = -1; size !== onCycles.size;) {
    size = onCycles.size;
    const next = new Set<Node>();
    for (const [node, best] of bestSuccessors) if (onCycles.has(node)) next.add(best);
    onCycles = next;
  }
  let length = 0;
  for (const [node, best] of bestSuccessors)
    if (onCycles.has(node)) length += unrolled(node.own.place, best.own.place) - node.own.place;
  return length <= RING ? null : `the best successors go around the identifier space ${length / RING} times`;
}

/** Zave's OrderedSuccessorLists and NoDuplicates, and SufficientPrincipals for the stable base. */
function successorListsAreValid(world: World): string | null {
  for (const [at, { own, successors, options }] of world.all(Node)) {
    let previous = own;
    for (const peer of successors) {
      if (previous !== own && !isBetween(own.place, previous.place, peer.place)) {
        return `the successor list of ${at} is out of order: ${namesOf(successors)}`;
      }
      const skipped = options.base.find(({ place }) => isBetween(previous.place, place, peer.place));
      if (skipped !== undefined) return `the successor list of ${at} skips ${skipped.at}, which is in the stable base`;
      previous = peer;
    }
  }
  return null;
}

/** Zave's Rectify: a predecessor gives way only to a closer one. A dead one is forgotten first. */
const predecessorsOnlyGetCloser: StepInvariant = (before, after) => {
  for (const [at, { own, predecessor }] of after.all(Node)) {
    const earlier = memberAt(before, at)?.predecessor ?? null;
    if (earlier === null || predecessor === null || predecessor.at === earlier.at) continue;
    if (!isBetween(earlier.place, predecessor.place, own.place)) {
      return `${at} replaces its predecessor ${earlier.at} by ${predecessor.at}, which is not closer`;
    }
  }
  return null;
};

/** Zave's correction of Stabilize: a member learns of a new first successor only from that node's own answer. */
const newSuccessorsHaveAnswered: StepInvariant = (before, after) => {
  for (const [at, { successors }] of after.all(Node)) {
    const earlier = memberAt(before, at);
    const first = successors[0]?.at;
    if (earlier === undefined || first === undefined || first === earlier.queried) continue;
    if (!earlier.successors.some((peer) => peer.at === first)) return `${at} adopts ${first} without querying it`;
  }
  return null;
};

/** Zave's ideal state: all nodes are members, and all their successors and predecessors are correct. */
function ringIsIdeal(world: World): boolean {
  const nodes = nodesOf(world);
  return nodes.every(({ own, successors, predecessor, options }) => {
    const others = clockwiseFrom(own.place + 1, peersOf(nodes));
    const isListCorrect = namesOf(successors) === namesOf(others.slice(0, options.successorCount));
    return isListCorrect && predecessor?.at === (others.at(-2) ?? own).at;
  });
}

/** Each key is stored by its owner and the next r - 1 nodes, and by no other node. */
function keysAreReplicated(world: World): boolean {
  const nodes = nodesOf(world);
  return [...valuesOf(nodes)].every(([key, value]) => {
    const order = clockwiseFrom(key, peersOf(nodes));
    return nodes.every(
      ({ own, store, options }) => (store.get(key) === value) === order.indexOf(own) < options.successorCount,
    );
  });
}

/** Every node knows its successor, and each lookup has returned the key's owner and value. */
function allIsFound(world: World): boolean {
  const nodes = nodesOf(world);
  const values = valuesOf(nodes);
  const ownerOf = (id: number): Address | undefined => clockwiseFrom(id, peersOf(nodes))[0]?.at;
  return nodes.every(
    ({ own, successors, keys, results }) =>
      successors[0]?.at === ownerOf(own.place + 1) &&
      keys.every((key) => {
        const result = results.get(key);
        return result !== undefined && result.owner === ownerOf(key) && result.value === (values.get(key) ?? null);
      }),
  );
}

export const liveness: Readonly<Record<string, Goal>> = { allIsFound, ringIsIdeal, keysAreReplicated };

/** Zave's proof assumes that only a dead node times out. */
const timeoutsAreLongEnough: Invariant = timeoutsOfAtLeast(Node, () => ({
  'successor timeout': REPLY_MS,
  'predecessor timeout': REPLY_MS,
}));

export const spec: Spec = {
  invariants: {
    oneOrderedRing,
    successorListsAreValid,
    noKeyIsLost: (world) => {
      const nodes = nodesOf(world);
      for (const [key, value] of valuesOf(nodes)) {
        if (!nodes.some(({ store }) => store.get(key) === value)) return `no live node stores key ${key}`;
      }
      return null;
    },
    timeoutsAreLongEnough,
  },
  steps: { predecessorsOnlyGetCloser, newSuccessorsHaveAnswered },
  goals: {
    aKeyMovesToAJoinedNode: (world) =>
      nodesOf(world).some(({ own, store, options }) => store.size > 0 && !options.base.some(({ at }) => at === own.at)),
    aFirstSuccessorFails: (world) =>
      nodesOf(world).some(({ successors: [first] }) => first !== undefined && memberAt(world, first.at) === undefined),
  },
  eventually: liveness,
};

/** For nodes with full finger tables and evenly spread identifiers. */
export const fingerLiveness: Readonly<Record<string, Goal>> = {
  lookupsTakeLogNHops: (world) => {
    const nodes = nodesOf(world);
    // The number of bits in n - 1 is log n, rounded up.
    const hopsMax = (nodes.length - 1).toString(2).length;
    return nodes.every(({ keys, results }) =>
      keys.every((key) => (results.get(key)?.hops ?? Number.POSITIVE_INFINITY) <= hopsMax),
    );
  },
  fingersAreCorrect: (world) => {
    const nodes = nodesOf(world);
    return nodes.every(({ own, fingers, options: { identifierBits = 6 } }) =>
      fingers.every((finger, index) => {
        const start = (own.place + 2 ** index) % 2 ** identifierBits;
        return finger?.at === clockwiseFrom(start, peersOf(nodes))[0]?.at;
      }),
    );
  },
};
