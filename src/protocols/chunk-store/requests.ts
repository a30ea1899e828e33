/** Inputs for the model checker and the simulator. */
import { address, type NodeId } from '../../kernel/address.ts';
import type { Input } from '../entry.ts';

export function write(client: string, text: string): Input {
  return { to: address('files'), message: { type: 'store', file: 'letter', text, client } };
}

export function read(client: string): Input {
  return { to: address('files'), message: { type: 'fetch', file: 'letter', client } };
}

export function destroy(server: NodeId): Input {
  return { to: address(server), message: { type: 'destroy' } };
}
