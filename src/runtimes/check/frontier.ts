import { EventQueue } from '../../kernel/event-queue.ts';
import { Fifo } from '../../kernel/fifo.ts';

/** A state waiting to be expanded, with its number in the visited set and its depth. */
export interface FrontierEntry<S> {
  readonly state: S;
  readonly number: number;
  readonly depth: number;
}

/** The states found but not yet expanded. The order of `take` determines the search strategy. */
export interface Frontier<S> {
  readonly size: number;
  push(found: FrontierEntry<S>): void;
  take(): FrontierEntry<S> | undefined;
}

/** FIFO frontier, for breadth-first search. */
export class Queue<S> implements Frontier<S> {
  readonly #found = new Fifo<FrontierEntry<S>>();

  get size(): number {
    return this.#found.length;
  }

  push(found: FrontierEntry<S>): void {
    this.#found.push(found);
  }

  take(): FrontierEntry<S> | undefined {
    return this.#found.shift();
  }
}

/** LIFO frontier, for depth-first search. */
export class Stack<S> implements Frontier<S> {
  readonly #found: FrontierEntry<S>[] = [];

  get size(): number {
    return this.#found.length;
  }

  push(found: FrontierEntry<S>): void {
    this.#found.push(found);
  }

  take(): FrontierEntry<S> | undefined {
    return this.#found.pop();
  }
}

/**
 * Priority frontier, for best-first search. The highest score comes first. Ties go to the older state, for determinism.
 */
export class BestFirst<S> implements Frontier<S> {
  readonly #found = new EventQueue<FrontierEntry<S>>();
  readonly #score: (state: S) => number;

  constructor(score: (state: S) => number) {
    this.#score = score;
  }

  get size(): number {
    return this.#found.size;
  }

  push(found: FrontierEntry<S>): void {
    this.#found.push(-this.#score(found.state), found);
  }

  take(): FrontierEntry<S> | undefined {
    return this.#found.pop();
  }
}
