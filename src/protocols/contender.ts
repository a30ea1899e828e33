import { type Message, Process, type Spec, type Timer } from '../kernel/index.ts';

const WORK_MS = 10;

/** A contender needs to be alone at times, by any algorithm of mutual exclusion: it asks, works inside, and leaves. */
export abstract class Contender<M extends Message, T extends Timer = never> extends Process<M, T | 'work is done'> {
  isInside = false;
  /** @internal */
  turnsLeft: number;

  constructor(turns: number) {
    super();
    this.turnsLeft = turns;
  }

  override onStart(): void {
    if (this.turnsLeft > 0) this.ask();
  }

  override onTimer(_timer: T | 'work is done'): void {
    this.isInside = false;
    this.leave();
    if (this.turnsLeft > 0) this.ask();
  }

  protected enter(): void {
    this.isInside = true;
    this.turnsLeft -= 1;
    this.setTimer('work is done', WORK_MS);
  }

  protected abstract ask(): void;
  protected abstract leave(): void;
}

/** Mutual exclusion is for this: nobody is disturbed, and everybody's turn comes. */
export const spec: Spec = {
  invariants: {
    alone: (world) => {
      const inside = world.all(Contender).filter(([, { isInside }]) => isInside);
      return inside.length > 1 ? `${inside.map(([at]) => at).join(' and ')} are inside at once` : null;
    },
  },
  eventually: {
    allHadTheirTurns: (world) =>
      world.all(Contender).every(([, { turnsLeft, isInside }]) => turnsLeft === 0 && !isInside),
  },
};
