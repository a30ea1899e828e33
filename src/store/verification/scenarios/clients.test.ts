import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Address, address, type NodeDefinition, Process } from '../../../exports/kernel.ts';
import type { Call, CallOutcome } from '../../../exports/protocols.ts';
import { Simulation } from '../../../exports/sim.ts';
import { GATEWAY } from '../../machine/process-names.ts';
import { StoreClients } from './clients.ts';

test('a simulated client that retries until success backs off after each rejection', () => {
  let calls = 0;
  class Full extends Process<Call | CallOutcome> {
    override onMessage(from: Address, { id }: Call): void {
      calls += 1;
      this.send(from, { type: 'unavailable', id, reason: 'noSpace' });
    }
  }
  class Insisting extends StoreClients {
    override onStart(): void {
      const what = { type: 'put', key: 'key', value: '1' } as const;
      this.onMessage(address('clients'), { type: 'ask', client: 'ann', node: 'a', what, insists: true });
    }
  }
  const nodes = new Map<string, NodeDefinition>([
    ['a', () => new Map([[GATEWAY, new Full()]])],
    ['clients', () => new Insisting({ nodes: ['a'], accounts: 0, timeoutMs: 100, valueBytes: 0, backlogMax: 1 })],
  ]);
  new Simulation({ seed: 1, nodes }).run({ untilMs: 1_000 });
  assert.ok(calls >= 10 && calls <= 21, `${calls} calls in a second`);
});
