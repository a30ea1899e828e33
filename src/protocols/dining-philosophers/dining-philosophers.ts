/**
 * The dining philosophers of "Hierarchical Ordering of Sequential Processes" (Dijkstra, 1971), solved by resource
 * ordering. Each fork is a lock with a FIFO queue.
 *   1. A philosopher acquires the lower-numbered of its two forks, and then the higher-numbered one.
 *   2. It eats, and releases both.
 * All acquire forks in the same global order, so the wait-for graph has no cycle and there is no deadlock.
 * A philosopher that crashes never releases its forks.
 */
import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';

interface Message {
  readonly type: 'take' | 'taken' | 'back';
}

const MEAL_MS = 10;

export class Fork extends Process<Message> {
  holder: Address | null = null;
  waiting: Address[] = [];

  override onMessage(from: Address, { type }: Message): void {
    if (type === 'back') this.holder = null;
    else this.waiting.push(from);
    if (this.holder !== null) return;
    this.holder = this.waiting.shift() ?? null;
    if (this.holder !== null) this.send(this.holder, { type: 'taken' });
  }
}

export class Philosopher extends Process<Message, 'has eaten'> {
  /** Number of forks held. The philosopher eats while it holds both. */
  held = 0;
  mealsLeft: number;
  /** The forks, in the order of acquisition. */
  readonly forks: readonly [first: Address, second: Address];

  constructor(forks: readonly [first: Address, second: Address], meals: number) {
    super();
    this.forks = forks;
    this.mealsLeft = meals;
  }

  override onStart(): void {
    this.startMeal();
  }

  override onMessage(): void {
    this.held += 1;
    if (this.held === 1) this.send(this.forks[1], { type: 'take' });
    else this.setTimer('has eaten', MEAL_MS);
  }

  override onTimer(): void {
    this.held = 0;
    this.mealsLeft -= 1;
    for (const fork of this.forks) this.send(fork, { type: 'back' });
    this.startMeal();
  }

  private startMeal(): void {
    if (this.mealsLeft > 0) this.send(this.forks[0], { type: 'take' });
  }
}
