import { type Address, address, type NodeId } from '../kernel/address.ts';
import type { AnyProcess, Message, Process } from '../kernel/process.ts';
import type { Input } from './entry.ts';

const START = 'start';

/**
 * Returns a subclass that answers its peers, but does not start until it gets the input of `startOf`. If all contenders
 * ask for a lock at once, none asks while another has been inside for a while.
 */
export function latecomer<C extends new (...given: never[]) => AnyProcess>(Base: C): C {
  const Concrete = Base as unknown as new () => Process<Message> & { onMessage(from: Address, message: Message): void };
  class Latecomer extends Concrete {
    override onStart(): void {}

    override onMessage(from: Address, message: Message): void {
      if (message.type === START) super.onStart();
      else super.onMessage(from, message);
    }
  }
  return Latecomer as unknown as C;
}

/** The model checker delivers this input at every possible step. */
export function startOf(node: NodeId): Input {
  return { to: address(node), message: { type: START } };
}
