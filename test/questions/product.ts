import { SERVER } from '../../examples/questions/processes.ts';
import type { Call, CallsQuestion, Observation, Report } from '../../examples/questions/question.ts';
import { explore, processModel, type WorldState } from '../../src/exports/check.ts';
import { decode, encode, type NodeDefinition, type NodeId } from '../../src/exports/kernel.ts';
import { requestReply } from '../../src/exports/protocols.ts';

const { DEFAULT_AGREEMENT, RequestClient, RequestServer } = requestReply;

/** Coterie's own client of request-reply calls one step of a program after the other. */
class ProgramClient extends RequestClient {
  observed: Observation[] = [];
  isContradicted = false;
  readonly program: readonly Call[];
  readonly semantics: requestReply.Semantics;

  constructor({ program, semantics, retries }: CallsQuestion, life: number) {
    const agreement = { ...DEFAULT_AGREEMENT, retry: { ...DEFAULT_AGREEMENT.retry, tries: retries + 1 } };
    super({ client: 'client', life, server: SERVER, agreement });
    this.program = program;
    this.semantics = semantics === 'atMostTwice' ? 'atMostOnce' : semantics;
  }

  get isOver(): boolean {
    return this.isContradicted || (this.sequence === this.program.length && this.pending.size === 0);
  }

  override onStart(): void {
    super.onStart();
    this.callNext();
  }

  private callNext(): void {
    const next = this.program[this.sequence];
    if (next === undefined) return;
    const how = { semantics: this.semantics, session: 0, metadata: {}, timeoutMs: null };
    this.onMessage(this.self, { type: 'call', call: this.sequence + 1, method: next.type, body: encode(next), ...how });
  }

  protected override output(outcome: requestReply.Outcome): void {
    const result = outcome.type === 'answered' ? outcome.result : null;
    const value = result?.type === 'done' ? (decode(result.body) as string | null) : null;
    const report: Report = result === null ? 'timeout' : result.type === 'done' ? 'success' : 'noKey';
    const call = this.program[outcome.call - 1];
    if (call?.type === 'get') this.observed.push(value === null ? { report } : { value });
    this.isContradicted = call?.reported.includes(report) === false;
    if (!this.isContradicted) this.callNext();
  }
}

/** Coterie's own server of request-reply, with keys and values in memory. */
class StoreServer extends RequestServer {
  values: Map<string, string>;

  constructor({ initially }: CallsQuestion, life: number) {
    const methods = { put: RULES, get: RULES, remove: RULES, increment: RULES };
    super({ life, agreement: DEFAULT_AGREEMENT, methods, cacheBytesMax: 1_000_000 });
    this.values = new Map(life === 1 ? initially : []);
  }

  protected override execute({ id, body }: requestReply.Execute): void {
    const { type, key, value } = decode(body) as Call;
    const before = this.values.get(key);
    const isMissing = before === undefined && (type === 'get' || type === 'remove');
    if (type === 'put') this.values.set(key, value);
    if (type === 'increment') this.values.set(key, String(Number(before ?? 0) + 1));
    if (type === 'remove') this.values.delete(key);
    const answer = encode(type === 'get' ? before : null);
    const result = isMissing
      ? ({ type: 'rejected', message: 'no key' } as const)
      : ({ type: 'done', body: answer } as const);
    this.onExecuted({ type: 'executed', id, result });
  }
}

const RULES: requestReply.MethodRules = { idempotent: false, replyBytesMax: 1_000 };

/** Returns what the reads of a question see if Coterie's own client and server run its program, in every order of events. */
export function observedOfProduct(question: CallsQuestion): Set<string> {
  const model = processModel({
    nodes: new Map<NodeId, NodeDefinition>([
      ['client', ({ life }) => new ProgramClient(question, life)],
      [SERVER, ({ life }) => new StoreServer(question, life)],
    ]),
    network: 'set',
    budgets: { crashes: question.server.crashes },
    crashing: [SERVER],
    unordered: ['values'],
  });
  const clientIn = (state: WorldState): ProgramClient | undefined => model.world(state).all(ProgramClient)[0]?.[1];
  const { outcomes, cuts } = explore({
    ...model,
    actions: (state) => (clientIn(state)?.isOver === true ? [] : model.actions(state)),
    properties: {
      outcomes: {
        observed: (state) => {
          const client = clientIn(state);
          return client?.isOver && !client.isContradicted ? JSON.stringify(client.observed) : '';
        },
      },
    },
  });
  if (cuts.length > 0) throw new Error('not everything was searched');
  return new Set([...(outcomes['observed']?.keys() ?? [])].filter((observed) => observed !== ''));
}
