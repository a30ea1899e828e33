import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import {
  inputOf,
  nextLedger,
  ofHistory,
  PromptServer,
  SessionServer,
  SlowServer,
  type SystemOptions,
  systemOf,
} from '../../../test/request-reply/system.ts';
import { explore, type Input, type ProcessModelOptions, processModel, type Result } from '../../exports/check.ts';
import { RequestClient } from './client.ts';
import { ReplyCache } from './reply-cache.ts';
import { type Ledger, requestReplySpec } from './spec.ts';

interface Check extends SystemOptions, Partial<Omit<ProcessModelOptions<Ledger>, 'inputs'>> {
  readonly inputs: readonly Input[];
}

const isAnswered = ({ history }: { readonly history: Ledger }): boolean =>
  Object.values(history).some(({ outcome }) => outcome?.type === 'answered');

function check(given: Check): Result<unknown, unknown> {
  const { agreement, tries, server, client, serverOptions, clientOptions, ...options } = given;
  const model = processModel<Ledger>({
    nodes: systemOf({ agreement, tries, server, client, serverOptions, clientOptions }),
    inputOrder: 'listed',
    /** Loses, doubles, delays and reorders at will. */
    network: 'set',
    history: { start: {}, next: nextLedger },
    invariants: ofHistory(requestReplySpec),
    goals: { isAnswered },
    ...options,
  });
  return explore(model, { limits: { states: 300_000 } });
}

function holds(options: Check, states: number): void {
  const result = check(options);
  assert.deepEqual([result.verdict, result.states], ['holds', states]);
}

function isCaught(options: Check, property: string): void {
  const [violation] = check(options).violations;
  assert.ok(violation?.type === 'invariant', violation?.type);
  assert.equal(violation.property, property);
}

const ONE_CALL = [inputOf('c', 1, 'atMostOnce')];
const TWO_CALLS = [...ONE_CALL, inputOf('c', 2, 'atMostOnce')];
const CRASH = { budgets: { crashes: 1 }, crashing: ['server'] };
/** The cache has room for one of them, and for one refusal. */
const LARGE = { cacheBytesMax: 1_700, methods: { add: { idempotent: false, replyBytesMax: 1_000 } } };

const executed = (times: number) => ({
  [`is executed ${times} times`]: ({ history }: { readonly history: Ledger }) => history['c1']?.executions === times,
});

describe('each semantics keeps its promise', () => {
  test('maybe: executed once or not at all, if the network does not double', () => {
    const options = { inputs: [inputOf('c', 1, 'maybe')], budgets: { drops: 2 } };
    const invariants = {
      once: ({ history }: { history: Ledger }) => ((history['c1']?.executions ?? 0) > 1 ? 'twice' : null),
    };
    holds({ ...options, network: 'multiset', invariants, goals: executed(0) }, 107);
    isCaught({ ...options, invariants }, 'once');
  });

  test('at least once: answered means executed, perhaps many times, also across a crash', () => {
    const inputs = [inputOf('c', 1, 'atLeastOnce')];
    holds({ inputs, ...CRASH, server: SlowServer, goals: { isAnswered, ...executed(3) } }, 386);
  });

  test('at most once: two calls, of which the second acknowledges the first', () => {
    holds({ inputs: TWO_CALLS, tries: 2, server: SlowServer }, 636);
  });

  test('at most once, across a crash of the server', () => {
    holds({ inputs: TWO_CALLS, tries: 2, server: SlowServer, ...CRASH }, 7_840);
  });

  test('at most once, across a crash of the client', () => {
    holds({ inputs: TWO_CALLS, tries: 2, budgets: { crashes: 1 }, crashing: ['c'] }, 2_891);
  });

  test('at most once, refused because the cache is full', () => {
    const goals = { isAnswered, isRefused: ({ history }: { history: Ledger }) => isOverloaded(history) };
    holds({ inputs: TWO_CALLS, tries: 2, server: SlowServer, serverOptions: LARGE, goals }, 770);
  });

  test('exactly once, in a session that outlives every crash', () => {
    const inputs = [inputOf('c', 1, 'exactlyOnce')];
    holds({ inputs, server: SessionServer, ...CRASH, budgets: { crashes: 2 } }, 619);
  });
});

function isOverloaded(history: Ledger): boolean {
  const outcome = history['c2']?.outcome;
  return outcome?.type === 'answered' && outcome.result.type === 'overloaded';
}

describe('the checker finds what is wrong with', () => {
  const base = { inputs: TWO_CALLS, tries: 2 };

  test('a server that remembers nothing', () => {
    const methods = { add: { idempotent: true, replyBytesMax: 100 } };
    isCaught({ ...base, serverOptions: { methods } }, 'atMostOnce');
  });

  test('a server that accepts requests for another incarnation', () => {
    class Mutant extends PromptServer {
      protected override isForThisLife(): boolean {
        return true;
      }
      protected override isTimely(): boolean {
        return true;
      }
    }
    isCaught({ ...base, server: Mutant }, 'truthfulOutcomes');
  });

  test('a server that always reports its first incarnation', () => {
    class Mutant extends PromptServer {
      override readonly life: number = 1;
    }
    isCaught({ ...base, ...CRASH, server: Mutant }, 'atMostOnce');
  });

  test('a client that sends an old call to the new incarnation of the server', () => {
    class Mutant extends RequestClient {
      protected override mayChangeLife(): boolean {
        return true;
      }
    }
    isCaught({ ...base, ...CRASH, client: Mutant }, 'atMostOnce');
  });

  test('a client that restarts its sequence numbers after a crash, in the same incarnation', () => {
    class Mutant extends RequestClient {
      override readonly life: number = 1;
    }
    isCaught({ ...base, client: Mutant, budgets: { crashes: 1 }, crashing: ['c'] }, 'truthfulOutcomes');
  });

  test('a cache that forgets what was acknowledged', () => {
    class Forgetful extends ReplyCache {
      override isOver(): boolean {
        return false;
      }
    }
    class Mutant extends PromptServer {
      override cache: ReplyCache = new Forgetful(10_000, 1_000);
    }
    isCaught({ ...base, server: Mutant }, 'atMostOnce');
  });

  test('a cache that forgets whom it refused', () => {
    class Forgetful extends ReplyCache {
      override refuse(): boolean {
        return true;
      }
    }
    class Mutant extends SlowServer {
      override cache: ReplyCache = new Forgetful(LARGE.cacheBytesMax, 1_000);
    }
    isCaught({ ...base, server: Mutant, serverOptions: LARGE }, 'truthfulOutcomes');
  });

  test('a service that forgets what it executed in a session', () => {
    class Mutant extends SessionServer {
      override onRecord(): void {}
    }
    isCaught({ inputs: [inputOf('c', 1, 'exactlyOnce')], server: Mutant, ...CRASH }, 'atMostOnce');
  });
});
