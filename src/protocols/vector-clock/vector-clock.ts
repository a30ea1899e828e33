import { type Address, Process } from '../../kernel/index.ts';

export type Vector = ReadonlyMap<Address, number>;

interface Stamped {
  readonly type: 'stamped';
  readonly time: Vector;
  /** Names all events that led to it: the clock is compared with them. */
  readonly past: ReadonlySet<string>;
}

/** Records an event, its vector time, and the events that led to it. */
export interface Happened {
  readonly name: string;
  readonly time: Vector;
  readonly past: ReadonlySet<string>;
}

/** Tells whether all that one knows the other knows, too. */
export function isBefore(a: Vector, b: Vector): boolean {
  return [...a].every(([node, count]) => count <= (b.get(node) ?? 0));
}

/**
 * "Virtual Time and Global States of Distributed Systems" (Mattern, 1989; likewise Fidge, 1988): each node counts its own events,
 * and knows of how many of each other it has heard. Of two events one led to the other exactly if its vector is smaller.
 */
export class Clock extends Process<Stamped, 'tick'> {
  /** @internal */
  time: Map<Address, number> = new Map();
  /** @internal */
  happened: Happened[] = [];
  /** @internal */
  events: number;
  /** @internal */
  readonly others: readonly Address[];

  constructor(others: readonly Address[], events: number) {
    super();
    this.others = others;
    this.events = events;
  }

  override onStart(): void {
    this.setTimer('tick', 1, 10);
  }

  override onTimer(): void {
    this.events -= 1;
    const { time, past } = this.happen(new Set());
    this.send(this.choose(this.others), { type: 'stamped', time, past });
    if (this.events > 0) this.setTimer('tick', 1, 10);
  }

  override onMessage(_from: Address, { time, past }: Stamped): void {
    this.learn(time);
    this.happen(past);
  }

  protected learn(time: Vector): void {
    for (const [node, count] of time) this.time.set(node, Math.max(count, this.time.get(node) ?? 0));
  }

  private happen(cause: ReadonlySet<string>): Happened {
    const count = (this.time.get(this.self) ?? 0) + 1;
    const name = `${this.self}${this.happened.length + 1}`;
    this.time.set(this.self, count);
    const past = new Set([...(this.happened.at(-1)?.past ?? []), ...cause, name]);
    const event = { name, time: new Map(this.time), past };
    this.happened.push(event);
    return event;
  }
}
