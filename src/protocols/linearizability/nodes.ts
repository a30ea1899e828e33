import { type Address, address } from '../../kernel/address.ts';
import type { Nodes } from '../entry.ts';
import type { Operation } from '../key-value.ts';
import { Clients, Follower, Primary } from './linearizability.ts';

export const GET: Operation = { type: 'get', key: 'x' };

export function put(value: string): Operation {
  return { type: 'put', key: 'x', value };
}

/** Cid reads from the follower, and the other clients from the primary. */
export function store(
  operations: Readonly<Record<string, readonly Operation[]>>,
  makePrimary = (follower: Address): Primary => new Primary(follower),
): Nodes {
  const follower = address('follower');
  return {
    clients: () => new Clients(address('primary'), { cid: follower }, { operations, pauseMs: 20 }),
    primary: () => makePrimary(follower),
    follower: () => new Follower(),
  };
}
