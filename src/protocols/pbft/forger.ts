/**
 * For the model checker: one process, alone against the generic moves of `Adversary`. What a process accepts must be
 * valid whoever has signed it, so the forger holds every key except those of its victim and of the clients.
 */
import { type Address, address } from '../../kernel/address.ts';
import { type AnyProcess, Process } from '../../kernel/process.ts';
import { Adversary, type Signing } from '../adversary.ts';
import { type Message, type Request, sign, signRequest } from './messages.ts';
import type { Delivery, Script } from './script.ts';

interface Envelope extends Delivery {
  readonly type: 'deliver';
}

/** Number of scripted messages that follow the move, so that a message which was only stored can take effect. */
const MESSAGES_AFTER_MOVE = 3;

/** A faulty node that is not a replica. */
const ACCOMPLICE = address('eve');

function signingExcept(correct: readonly unknown[]): Signing {
  return {
    sign(part) {
      const { from, signature, ...body } = part;
      if (signature === undefined || correct.includes(from ?? part['client'])) return part;
      return from === undefined ? signRequest(part as unknown as Request) : sign(from as Address, body);
    },
  };
}

/**
 * Returns a process that plays `script`, and makes one move at any point: it replays any message of the whole run, or
 * edits the next message. It may then drop the next message.
 */
export function forgerOf({ receiver, deliveries, overheard }: Script, clients: readonly Address[]): () => AnyProcess {
  // What the forger knows never changes, so it is not part of the state.
  const adversary = new Adversary<Message>();
  for (const message of [...deliveries.map((each) => each.message), ...overheard]) adversary.observe(message);
  const signing = signingExcept([receiver, ...clients]);

  class Forger extends Process<Envelope, 'next' | 'resume'> {
    position = 0;
    /** The position at which the run ends, or null before the move. */
    end: number | null = null;

    override onStart(): void {
      this.setTimer('next', 1);
    }

    override onMessage(): void {}

    override onTimer(timer: 'next' | 'resume'): void {
      if (timer === 'resume' && this.choose(['deliver', 'drop']) === 'drop') this.position += 1;
      const next = deliveries[this.position];
      if (this.end === null && this.choose(['deliver', 'move']) === 'move') this.move(next);
      else if (next !== undefined && this.position !== this.end) {
        this.position += 1;
        this.send(receiver, { type: 'deliver', ...next });
        this.setTimer('next', 1);
      }
    }

    private move(next: Delivery | undefined): void {
      const isReplay = next === undefined || this.choose(['replay', 'edit']) === 'replay';
      const message = isReplay ? adversary.replay() : adversary.edit(next.message, signing);
      const from = next?.from ?? ACCOMPLICE;
      // Without a signature, only the sender's address distinguishes one vote from another.
      const senders = message.type === 'reply' && clients.includes(receiver) ? [from, from, ACCOMPLICE] : [from];
      for (const each of senders) this.send(receiver, { type: 'deliver', from: each, message });
      this.end = this.position + MESSAGES_AFTER_MOVE;
      this.setTimer('resume', 1);
    }
  }
  return () => new Forger();
}

/** Returns a subclass that hears only the forger, which names each message's sender. It has no peers and no timeouts. */
export function isolated<C extends new (...given: never[]) => AnyProcess>(Base: C): C {
  const Concrete = Base as unknown as new () => Process<Message | Envelope, string, unknown> & {
    onMessage(from: Address, message: Message): void;
  };
  class Isolated extends Concrete {
    override onMessage(_forger: Address, envelope: Message | Envelope): void {
      if (envelope.type === 'deliver') super.onMessage(envelope.from, envelope.message);
    }

    protected override send(): void {}
    protected override setTimer(): void {}
    protected override persist(): void {}
    protected override checkpoint(): void {}
  }
  return Isolated as unknown as C;
}
