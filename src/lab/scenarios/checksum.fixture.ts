/** A sender retransmits an amount until it is acknowledged. The receiver may verify a checksum, or trust the amount. */
import { type Address, address, type NodeDefinition, Process, type Spec } from '../../exports/kernel.ts';

type Message = { readonly type: 'pay'; readonly amount: number; readonly checksum: number } | { readonly type: 'ack' };

const AMOUNT = 40;

function checksumOf(amount: number): number {
  return 7 * amount;
}

class Sender extends Process<Message, 'resend'> {
  override onStart(): void {
    this.onTimer();
  }

  override onTimer(): void {
    this.send(address('bank'), { type: 'pay', amount: AMOUNT, checksum: checksumOf(AMOUNT) });
    this.setTimer('resend', 100);
  }

  override onMessage(): void {
    this.cancelTimer('resend');
  }
}

class Bank extends Process<Message> {
  readonly verifies: boolean;
  received: number | null = null;

  constructor(verifies: boolean) {
    super();
    this.verifies = verifies;
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type !== 'pay' || (this.verifies && message.checksum !== checksumOf(message.amount))) return;
    this.received = message.amount;
    this.send(from, { type: 'ack' });
  }
}

export function nodesOf({ verifies }: { readonly verifies: boolean }): ReadonlyMap<string, NodeDefinition> {
  return new Map<string, NodeDefinition>([
    ['ann', () => new Sender()],
    ['bank', () => new Bank(verifies)],
  ]);
}

export const nodes: ReadonlyMap<string, NodeDefinition> = nodesOf({ verifies: false });

export const check: { readonly budgets: { readonly timers: number } } = { budgets: { timers: 1 } };

export const spec: Spec = {
  invariants: {
    asSent: (world) => {
      const wrong = world.all(Bank).find(([, { received }]) => received !== null && received !== AMOUNT);
      return wrong === undefined ? null : `the bank received ${wrong[1].received}`;
    },
  },
};
