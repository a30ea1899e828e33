import type { Input, Seen } from '../../src/exports/check.ts';
import { type Address, address, type NodeDefinition, nodeOf } from '../../src/exports/kernel.ts';
import {
  type Agreement,
  type Call,
  type ClientOptions,
  DEFAULT_AGREEMENT,
  type Execute,
  type Ledger,
  type LedgerInvariant,
  type MethodRules,
  type Observation,
  type Outcome,
  RequestClient,
  RequestServer,
  type Semantics,
  type ServerOptions,
  type ServerOutput,
} from '../../src/protocols/request-reply/protocol.ts';

export const SERVER: Address = address('server');

/** Executes at once, and says so; the body of a call is its name, and its answer. */
export class PromptServer extends RequestServer {
  protected override execute(call: Execute): void {
    this.output(call);
    this.onExecuted({ type: 'executed', id: call.id, result: { type: 'done', body: call.body } });
  }
}

/** Executes, and knows only in another step that it did. */
export class SlowServer extends RequestServer {
  protected override execute(call: Execute): void {
    this.output(call);
    this.send(this.self, { type: 'executed', id: call.id, result: { type: 'done', body: call.body } });
  }
}

/** Its service filters by sessions, and writes down what it executes as one with that it did. */
export class SessionServer extends RequestServer {
  readonly executed: Set<string> = new Set();

  override onRecord(name: unknown): void {
    this.executed.add(String(name));
  }

  protected override execute(call: Execute): void {
    const name = new TextDecoder().decode(call.body);
    if (!this.executed.has(name)) {
      this.executed.add(name);
      this.persist(name);
      this.output(call);
    }
    this.onExecuted({ type: 'executed', id: call.id, result: { type: 'done', body: call.body } });
  }
}

export interface SystemOptions {
  readonly agreement?: Partial<Agreement>;
  readonly tries?: number;
  readonly server?: typeof RequestServer;
  readonly client?: typeof RequestClient;
  readonly serverOptions?: Partial<ServerOptions>;
  readonly clientOptions?: Partial<ClientOptions>;
}

export const METHODS: Readonly<Record<string, MethodRules>> = {
  add: { idempotent: false, replyBytesMax: 100 },
  read: { idempotent: true, replyBytesMax: 100 },
};

/** A server, and a client on each of the nodes named. */
export function systemOf(options: SystemOptions, clients: readonly string[] = ['c']): Map<string, NodeDefinition> {
  const { server: Server = PromptServer, client: Client = RequestClient, tries } = options;
  const given = { ...DEFAULT_AGREEMENT, ...options.agreement };
  const agreement = { ...given, retry: { ...given.retry, tries: tries ?? given.retry.tries } };
  const nodes = new Map<string, NodeDefinition>();
  for (const name of clients) {
    const clientOptions = { client: name, server: SERVER, agreement };
    nodes.set(name, ({ life }) => new Client({ life, ...clientOptions, ...options.clientOptions }));
  }
  const serverOptions = { agreement, methods: METHODS, cacheBytesMax: 10_000, ...options.serverOptions };
  nodes.set(nodeOf(SERVER), ({ life }) => new Server({ life, ...serverOptions }));
  return nodes;
}

/** Whoever observes knows a call by who called, and the caller's number for it. */
export function nameOf(client: string, call: number): string {
  return `${client}${call}`;
}

export function callMessage(client: string, call: number, semantics: Semantics, method = 'add'): Call {
  const body = new TextEncoder().encode(nameOf(client, call));
  const session = semantics === 'exactlyOnce' ? 1 : 0;
  return { type: 'call', call, method, body, semantics, session, metadata: {}, timeoutMs: null };
}

export function inputOf(client: string, call: number, semantics: Semantics, method = 'add'): Input {
  return { to: address(client), message: callMessage(client, call, semantics, method) };
}

const UNSEEN: Observation = { semantics: 'atMostOnce', executions: 0, outcome: null };

/** Returns the ledger after one more observation of a call. */
export function observe(ledger: Ledger, name: string, change: (seen: Observation) => Partial<Observation>): Ledger {
  const seen = ledger[name] ?? UNSEEN;
  return { ...ledger, [name]: { ...seen, ...change(seen) } };
}

/** Folds what comes out of the processes into a ledger. */
export function observeOutput(ledger: Ledger, at: Address, output: Outcome | ServerOutput): Ledger {
  switch (output.type) {
    case 'execute':
      return observe(ledger, new TextDecoder().decode(output.body), ({ executions }) => ({
        executions: Math.min(3, executions + 1),
      }));
    case 'orphaned':
      return ledger;
    default:
      return observe(ledger, nameOf(nodeOf(at), output.call), () => ({ outcome: output }));
  }
}

export function nextLedger(ledger: Ledger, seen: Seen): Ledger {
  switch (seen.type) {
    case 'input': {
      const call = seen.message as Call;
      return observe(ledger, nameOf(nodeOf(seen.to), call.call), () => ({ semantics: call.semantics }));
    }
    case 'output':
      return observeOutput(ledger, seen.at, seen.output as Outcome | ServerOutput);
    case 'departed':
      return ledger;
    default:
      return seen satisfies never;
  }
}

/** Turns invariants of a ledger into invariants of the worlds whose history it is. */
export function ofHistory(
  invariants: Readonly<Record<string, LedgerInvariant>>,
): Record<string, (world: { readonly history: Ledger }) => string | null> {
  return Object.fromEntries(
    Object.entries(invariants).map(([name, invariant]) => [name, ({ history }) => invariant(history)]),
  );
}
