import {
  type Address,
  type AnyProcess,
  address,
  type Message,
  type NodeDefinition,
  type NodeId,
} from '../kernel/index.ts';

/** `coterie protocols` tells this of an entry, beside what it reads off the module itself. */
export interface About {
  /** Says in one line what the protocol achieves. */
  readonly what: string;
  readonly paper: string;
  readonly year: number;
  /** Says what it costs, with `n` nodes. */
  readonly cost: string;
}

/** A mistake has this beside it, for whoever learns from it: he predicts what comes of it, and then sees. */
export interface Lesson {
  /** Says in a sentence what can be seen to go wrong. */
  readonly goal: string;
  readonly question: string;
  /** The first is right; whoever shows them mixes them. */
  readonly answers: readonly [right: string, ...wrong: string[]];
  readonly because: string;
  /** The question is about the moment so many steps before the end of the shortest run into the mistake. */
  readonly stepsLeft: number;
  /** That run, as `coterie check` tells it, has these words after that moment: they show that the answer is right. */
  readonly shown: string;
}

export type Nodes = Readonly<Record<NodeId, NodeDefinition>>;

/** A module that exports `variants` holds many small ones, each named as in `sharded-store/without/epochs`. */
export type Variants = ReadonlyMap<string, object>;

/** Matches a name in the catalogue: an entry, perhaps one of its modules, and perhaps one of that module's variants. */
export const SUBJECT: RegExp = /^([a-z][a-z-]*)(?:\/([a-z-]+)(?:\/([a-z-]+))?)?$/;

type Exports = Readonly<Record<string, unknown>> & { readonly variants?: Variants };

/** Returns the variant that a subject names, or the module itself if it has none. */
export function variantOf(module: Exports, subject: string): Exports {
  const [, entry, file, name] = SUBJECT.exec(subject) ?? [];
  const { variants } = module;
  if (entry === undefined || (variants === undefined && name === undefined)) return module;
  if (variants === undefined) throw new Error(`${entry}/${file} has no variants: leave out '/${name}'`);
  const variant = variants.get(name ?? '');
  if (variant !== undefined) return { ...variant };
  throw new Error(`write ${entry}/${file}/NAME, with one of ${[...variants.keys()].join(', ')}`);
}

/** An input is a message from outside, given once. */
export interface Input {
  readonly to: Address;
  readonly message: Message & Readonly<Record<string, unknown>>;
  readonly atMs?: number;
}

/** An entry that takes files exports `fromFiles`, which makes messages of these. */
export interface TextFile {
  readonly name: string;
  readonly text: string;
}

/** Holds the options for the checker, as `export const check` gives them; the checker itself verifies their names. */
export type Checked = Readonly<Record<string, unknown>>;

/** These exports make the same protocol as large as the simulator and real machines bear it. */
export interface Larger {
  readonly nodes: Nodes;
  readonly [other: string]: unknown;
}

/** A protocol that keeps nothing on a disk may bear all of these, and no crash, which forgets. */
export const ALL_BUT_CRASHES: readonly string[] = 'pauses drops duplicates reordering delays partitions clocks'.split(
  ' ',
);

/** Puts the same process on each node; each gets the addresses of the others. */
export function peers(names: readonly NodeId[], make: (others: readonly Address[]) => AnyProcess): Nodes {
  const all = names.map((name) => address(name));
  return Object.fromEntries(names.map((name, at) => [name, () => make(all.toSpliced(at, 1))]));
}

/** Puts the same process on each node; each gets the address of the next one, the last that of the first. */
export function ring(names: readonly NodeId[], make: (next: Address, index: number) => AnyProcess): Nodes {
  const after = (at: number): Address => address(names[(at + 1) % names.length] ?? '');
  return Object.fromEntries(names.map((name, at) => [name, () => make(after(at), at)]));
}
