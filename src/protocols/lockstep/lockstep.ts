import { type Address, Process } from '../../kernel/index.ts';

/** With a request and what chance gave it, another machine comes to the same state. */
interface Entry {
  readonly number: number;
  readonly dice: number;
}

type Message =
  | { readonly type: 'roll'; readonly number: number }
  | { readonly type: 'rolled'; readonly number: number; readonly sum: number }
  | { readonly type: 'log'; readonly entry: Entry }
  | { readonly type: 'logged'; readonly number: number }
  | { readonly type: 'are you there?' };
type Timer = 'again' | 'silence';

const SIDES: readonly number[] = [1, 2];
const AGAIN_MS = 50;
const SILENCE_MS = 1_000;

/**
 * "The Design of a Practical System for Fault-Tolerant Virtual Machines" (Scales, Nelson and Venkitachalam, 2010), after
 * "Hypervisor-Based Fault-Tolerance" (Bressoud and Schneider, 1996): the backup repeats all that the first machine does, from a
 * log of what was not determined. **The output rule**: nothing is said to the world before the backup has the log up to it.
 */
export class Machine extends Process<Message, Timer> {
  /** @internal */
  sum = 0;
  /** @internal */
  done = 0;
  /** @internal */
  leads: boolean;
  /** Holds an answer that the backup does not know about yet. @internal */
  held: { readonly client: Address; readonly entry: Entry } | null = null;
  /** @internal */
  readonly other: Address;
  /** @internal */
  isAlone = false;

  constructor(other: Address, leads: boolean) {
    super();
    this.other = other;
    this.leads = leads;
  }

  override onStart(): void {
    this.setTimer(this.leads ? 'again' : 'silence', this.leads ? AGAIN_MS : SILENCE_MS);
  }

  override onTimer(timer: Timer): void {
    if (timer === 'silence') {
      this.leads = true;
      this.isAlone = true;
      return;
    }
    this.send(this.other, this.held === null ? { type: 'are you there?' } : { type: 'log', entry: this.held.entry });
    this.setTimer('again', AGAIN_MS);
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'roll' && this.leads) this.roll(from, message.number);
    if (from !== this.other || this.isAlone) return;
    if (message.type === 'log') {
      this.execute(message.entry);
      this.send(from, { type: 'logged', number: message.entry.number });
    }
    if (message.type === 'logged' && message.number === this.held?.entry.number) this.release();
    if (!this.leads) this.setTimer('silence', SILENCE_MS);
  }

  private roll(client: Address, number: number): void {
    if (this.held !== null) return;
    if (number === this.done) this.send(client, { type: 'rolled', number, sum: this.sum });
    if (number !== this.done + 1) return;
    const entry = { number, dice: this.choose(SIDES) };
    this.execute(entry);
    this.held = { client, entry };
    if (this.isAlone) this.release();
    else this.log(entry);
  }

  protected log(entry: Entry): void {
    this.send(this.other, { type: 'log', entry });
  }

  protected release(): void {
    if (this.held === null) return;
    const { client, entry } = this.held;
    this.held = null;
    this.send(client, { type: 'rolled', number: entry.number, sum: this.sum });
  }

  private execute({ number, dice }: Entry): void {
    if (number !== this.done + 1) return;
    this.done = number;
    this.sum += dice;
  }
}

/** A machine in whose place the other went on has nothing to say any more. */
export class Replaced extends Process<Message> {
  override onMessage(): void {}
}

/** Rolls again and again, of whichever machine answers. */
export class Player extends Process<Message, 'again'> {
  sums: number[] = [];
  readonly machines: readonly Address[];
  readonly rolls: number;

  constructor(machines: readonly Address[], rolls: number) {
    super();
    this.machines = machines;
    this.rolls = rolls;
  }

  override onStart(): void {
    this.onTimer();
  }

  override onTimer(): void {
    if (this.sums.length === this.rolls) return;
    for (const each of this.machines) this.send(each, { type: 'roll', number: this.sums.length + 1 });
    this.setTimer('again', 2 * AGAIN_MS);
  }

  override onMessage(_from: Address, message: Message): void {
    if (message.type !== 'rolled' || message.number !== this.sums.length + 1) return;
    this.sums.push(message.sum);
    this.onTimer();
  }
}
