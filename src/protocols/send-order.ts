/**
 * Bounds a search to the runs in which messages arrive in the order in which they were sent. Where every node sends to
 * every other, a large system has far too many orders to try. The search still tries every choice and every timer.
 */
import type { Address } from '../kernel/address.ts';
import type { SentMessage } from '../kernel/node.ts';
import type { AnyProcess, Message, Process, Timer } from '../kernel/process.ts';
import type { ProcessClass, World } from '../kernel/spec.ts';
import type { Checked } from './entry.ts';

/** Describes `inSendOrder`, for an instance's `restrictions`. */
export const IN_SEND_ORDER =
  'All messages arrive in the order in which they were sent, even on different links. A run is therefore not followed past a lost or duplicated message, or one that a node misses while it is down.';

/** The messages of one step. */
interface Traffic {
  /** Null if the step did not begin with a message. */
  readonly receivedFrom: Address | null;
  readonly sentTo: readonly Address[];
}

/** What the checker reports of a step: its traffic, and then each message to an address at which there is no node. */
type Observation =
  | { readonly type: 'output'; readonly at: Address; readonly output: Traffic }
  | { readonly type: 'departed'; readonly message: SentMessage };

/** The links of the messages in flight, oldest message first, or null once a message has overtaken another. */
type InFlight = readonly string[] | null;

/**
 * Returns a subclass that outputs the traffic of each step, which `inSendOrder` needs.
 * @param name  the class name that counterexamples and the studio show
 */
export function reportingTraffic<C extends new (...given: never[]) => AnyProcess>(
  Base: C,
  name: string = Base.name,
): C {
  const Concrete = Base as unknown as new () => Process<Message, Timer, unknown, Traffic> & {
    onMessage(from: Address, message: Message): void;
  };
  // The recipients of the current step. This is not a field, because it is no part of the state that students inspect.
  let sentTo: Address[] = [];
  class Reporting extends Concrete {
    override onStart(): void {
      this.report(null, () => super.onStart());
    }

    override onTimer(timer: Timer): void {
      this.report(null, () => super.onTimer(timer));
    }

    override onMessage(from: Address, message: Message): void {
      this.report(from, () => super.onMessage(from, message));
    }

    protected override send(to: Address, message: Message): void {
      sentTo.push(to);
      super.send(to, message);
    }

    private report(receivedFrom: Address | null, step: () => void): void {
      sentTo = [];
      step();
      if (receivedFrom !== null || sentTo.length > 0) this.output({ receivedFrom, sentTo });
    }
  }
  return Object.defineProperty(Reporting, 'name', { value: name }) as unknown as C;
}

export interface SendOrderOptions {
  /** The nodes that ignore all messages, and their class. The search discards the messages to them. Default: none. */
  readonly silent?: { readonly at: readonly Address[]; readonly kind: ProcessClass<AnyProcess> };
  /** A further bound on the search. */
  readonly prune?: (world: World) => boolean;
}

/** Returns the checker's options for a system without inputs and faults, whose senders are all `reportingTraffic`. */
export function inSendOrder({ silent, prune }: SendOrderOptions = {}): Checked {
  const next = (inFlight: InFlight, seen: Observation): InFlight => {
    if (inFlight === null) return null;
    if (seen.type === 'departed') return inFlight.filter((link) => link !== `${seen.message.from} ${seen.message.to}`);
    const { at, output } = seen;
    const { receivedFrom, sentTo } = output;
    if (receivedFrom !== null && inFlight[0] !== `${receivedFrom} ${at}`) return null;
    const sent = sentTo.filter((to) => !silent?.at.includes(to)).map((to) => `${at} ${to}`);
    return [...inFlight.slice(receivedFrom === null ? 0 : 1), ...sent];
  };
  return {
    network: 'fifo',
    prunedFaults: ['drops', 'duplicates', 'partitions'],
    history: { start: [], next },
    ...(silent && { obsolete: (_: Message, receiver: AnyProcess) => receiver instanceof silent.kind }),
    prune: (world: World & { readonly history: InFlight }) => world.history === null || prune?.(world) === true,
  };
}
