import { type AnyProcess, address, type Spec, type World } from '../../kernel/index.ts';
import { type About, ALL_BUT_CRASHES, type Checked, type Larger, type Nodes } from '../entry.ts';
import { Node, RING } from './chord.ts';

export const about: About = {
  what: 'who has a key among many nodes that know few of each other',
  paper: 'Stoica and others, "Chord: A Scalable Peer-to-peer Lookup Service for Internet Applications"',
  year: 2001,
  cost: 'log n messages a lookup',
};

/** Finds the node that a key belongs to by consistent hashing: one that joins takes keys of one other only. */
export function ownerOf(key: number, places: Readonly<Record<string, number>>): string {
  const distance = (place: number): number => (place - key + RING) % RING;
  return Object.entries(places).sort(([, a], [, b]) => distance(a) - distance(b))[0]?.[0] ?? '';
}

const placesOf = (world: World): Readonly<Record<string, number>> =>
  Object.fromEntries(world.all(Node).map(([at, { own }]) => [at, own.place]));

export const spec: Spec = {
  eventually: {
    /** Everybody knows who is next to it, and finds each key where it belongs. */
    allIsFound: (world) => {
      const places = placesOf(world);
      return world.all(Node).every(([, { own, next, keys, owners }]) => {
        const isNext = next?.at === ownerOf((own.place + 1) % RING, places);
        return isNext && keys.every((key) => owners.get(key) === ownerOf(key, places));
      });
    },
  },
};

export type Make = (...given: ConstructorParameters<typeof Node>) => AnyProcess;

/** All join through the first, and look up these keys. */
export function ring(
  places: Readonly<Record<string, number>>,
  keys: readonly number[],
  fingers: number,
  make: Make,
): Nodes {
  const [first = ''] = Object.keys(places);
  return Object.fromEntries(
    Object.entries(places).map(([name, place]) => [
      name,
      () => make({ at: address(name), place }, address(first), keys, fingers),
    ]),
  );
}

const make: Make = (...given) => new Node(...given);

export const nodes: Nodes = ring({ a: 5, b: 20, c: 40 }, [], 0, make);

export const check: Checked = { timely: true };

const EIGHT = { a: 5, b: 20, c: 40, d: 11, e: 60, f: 33, g: 50, h: 1 };

export const larger: Larger = { nodes: ring(EIGHT, [0, 7, 21, 39, 55, 63], 6, make) };

export const faults: readonly string[] = ALL_BUT_CRASHES;
