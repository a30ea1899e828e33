/** The node names, keys and values that a run uses in place of those in its test's code, when there is a grading seed. */

import type { NodeId } from '../../kernel/address.ts';
import type { Random } from '../../kernel/random.ts';
import type { LabTest, Variation } from './lab.ts';

/** Translates the three kinds of string in one direction. */
export interface Translation {
  readonly key: (key: string) => string;
  readonly value: (value: string) => string;
  /** Any other string, such as a node's name or a sentence that mentions nodes. */
  readonly text: (text: string) => string;
}

const LETTERS = [...'abcdefghijklmnopqrstuvwxyz'];
const KEY_LETTERS = 4;
/** A value starts with a capital and four small letters that no other value has, so it can be found in any text. */
const HEAD = /[A-Z][a-z]{4}/g;
const HEAD_LENGTH = 5;
/** A value below this length gets a random length below it. Any other keeps its length, which a limit may depend on. */
const SHORT_LENGTH = 10;
const WORD = /[\w-]+/g;

export class Renaming {
  /** From the test's code to the run. */
  readonly forward: Translation = {
    key: (key) => this.#key(key),
    value: (value) => this.#value(value),
    text: (text) => replaceWords(text, this.#nodes),
  };
  /** From the run to the test's code. A value is found in any string, because a message may put it anywhere. */
  readonly backward: Translation = {
    key: (key) => this.#originalKeys.get(key) ?? key,
    value: (value) => this.#withOriginalValues(value),
    text: (text) => this.#withOriginalValues(replaceWords(text, this.#originalNodes)),
  };
  readonly #variation: Variation;
  readonly #random: Random;
  readonly #nodes: ReadonlyMap<NodeId, NodeId>;
  readonly #originalNodes: ReadonlyMap<NodeId, NodeId>;
  readonly #keys = new Map<string, string>();
  readonly #originalKeys = new Map<string, string>();
  readonly #values = new Map<string, string>();
  readonly #valuesByHead = new Map<string, { readonly original: string; readonly renamed: string }>();

  constructor(variation: Variation, nodes: LabTest['nodes'], random: Random) {
    this.#variation = variation;
    this.#random = random;
    this.#nodes = variation.nodes === true ? permutation(nodes, random.fork('nodes')) : new Map();
    this.#originalNodes = new Map([...this.#nodes].map(([original, renamed]) => [renamed, original]));
  }

  #key(original: string): string {
    const { keys } = this.#variation;
    if (keys === undefined) return original;
    let renamed = this.#keys.get(original);
    if (renamed !== undefined) return renamed;
    const random = this.#random.fork(`key ${original}`);
    renamed = keys(original, letters(random, KEY_LETTERS));
    // A function that ignores the letters returns the same key again, and then the two keys are one.
    for (let tries = 0; tries < 10 && this.#originalKeys.has(renamed); tries += 1)
      renamed = keys(original, letters(random, KEY_LETTERS));
    this.#keys.set(original, renamed);
    this.#originalKeys.set(renamed, original);
    return renamed;
  }

  #value(original: string): string {
    if (this.#variation.values !== true || original === '') return original;
    const known = this.#values.get(original);
    if (known !== undefined) return known;
    // Each value has its own generator, so that it stays the same when shrinking leaves out other requests.
    const random = this.#random.fork(`value ${original}`);
    let head: string;
    do head = letters(random, 1).toUpperCase() + letters(random, HEAD_LENGTH - 1);
    while (this.#valuesByHead.has(head));
    const rest =
      original.length < SHORT_LENGTH ? random.integer(SHORT_LENGTH - HEAD_LENGTH) : original.length - HEAD_LENGTH;
    const renamed = head + letters(random, rest);
    this.#values.set(original, renamed);
    this.#valuesByHead.set(head, { original, renamed });
    return renamed;
  }

  #withOriginalValues(text: string): string {
    let [result, end] = ['', 0];
    for (const { 0: head, index } of text.matchAll(HEAD)) {
      const value = this.#valuesByHead.get(head);
      if (value === undefined || !text.startsWith(value.renamed, index)) continue;
      result += text.slice(end, index) + value.original;
      end = index + value.renamed.length;
    }
    return result + text.slice(end);
  }
}

/** Shuffles the nodes that have the same configuration. The set of names stays as the handout gives it. */
function permutation(nodes: LabTest['nodes'], random: Random): Map<NodeId, NodeId> {
  const groups = Map.groupBy(Object.keys(nodes), (node) => JSON.stringify(nodes[node]));
  return new Map(
    [...groups.values()].flatMap((group) => {
      const shuffled = random.shuffle([...group]);
      return group.map((node, index) => [node, shuffled[index] ?? node] as const);
    }),
  );
}

function letters(random: Random, count: number): string {
  return Array.from({ length: count }, () => random.pick(LETTERS)).join('');
}

function replaceWords(text: string, words: ReadonlyMap<string, string>): string {
  return words.get(text) ?? text.replace(WORD, (word) => words.get(word) ?? word);
}
