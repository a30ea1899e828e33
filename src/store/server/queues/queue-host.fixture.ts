import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { PATIENCE_MS } from '../../../../test/support/until.ts';
import { connect, type Store } from '../../../exports/coterie.ts';
import type { ConnectOptions } from '../../client/connection.ts';
import { isIdempotent } from '../../machine/validate.ts';
import type { Served } from '../served.fixture.ts';

export function connectTo(t: TestContext, { address }: Served, options: ConnectOptions = {}): Store {
  const store = connect(address, { timeoutMs: PATIENCE_MS, ...options });
  t.after(() => store.close());
  return store;
}

/** Returns a list that gets a member's name whenever one of its dispatchers writes. */
export function recordSteps(cluster: readonly Served[]): string[] {
  const steps: string[] = [];
  for (const { member } of cluster) {
    const call = member.call.bind(member);
    member.call = (request, options) => {
      if (options?.client?.startsWith('queues') && !isIdempotent(request)) steps.push(member.name);
      return call(request, options);
    };
  }
  return steps;
}

/** Adds a job to the queue `mail`, whose workers must return its value. */
export async function runJob(store: Store, value: unknown = 'value'): Promise<void> {
  const queue = store.queue('mail');
  assert.deepEqual(await queue.result(await queue.add(value)), value);
}
