/** A question about calls that may be lost, delayed or duplicated. Fields are named as in the JSON file. */
export interface CallsQuestion {
  /** Asks what the reads can return, or what the calls can report. */
  readonly asks: 'values' | 'outcomes';
  readonly title: string;
  readonly semantics: Semantics;
  /** Maximum number of retransmissions per call. */
  readonly retries: number;
  /** True if a caller that retries indefinitely may give up at a deadline. */
  readonly deadline: boolean;
  /** True if requests acknowledge finished calls, so that the server drops their late duplicates. */
  readonly acknowledges: boolean;
  /** Initial contents of the store. */
  readonly initially: readonly (readonly [key: string, value: string])[];
  readonly program: readonly Call[];
  readonly server: {
    /** Where the reply cache is kept. */
    readonly cache: 'none' | 'memory' | 'disk';
    /** Where keys and values are kept. */
    readonly store: 'memory' | 'disk';
    readonly crashes: number;
    /** True if a restarted server refuses requests addressed to an earlier incarnation. */
    readonly incarnations: boolean;
    /** True if the server may report a failure, whether or not it executed the call. */
    readonly fails: boolean;
    /** Whether a duplicate GET returns the cached reply or the current value. */
    readonly gets: 'cached' | 'current';
  };
  readonly network: {
    /** Whether messages may be reordered. */
    readonly order: 'any' | 'fifo';
    readonly loses: boolean;
    readonly duplicates: boolean;
    /** Maximum number of executions per call, or null for no limit. */
    readonly deliveriesMax: number | null;
  };
}

/** The two generals' problem: can they agree to attack over a lossy channel? */
export interface GeneralsQuestion {
  readonly asks: 'generals';
  readonly title: string;
  readonly messages: number;
  readonly lossesMax: number;
}

/** An answer, as text and as JSON data. */
export interface Answer {
  readonly text: string;
  /** What the question assumes. It does not give away the result. */
  readonly assumptions: string;
  readonly data: object;
  /** True if the search was exhaustive. Otherwise more results may be possible. */
  readonly complete: boolean;
}

export const SEMANTICS = ['maybe', 'atLeastOnce', 'atMostOnce', 'atMostTwice', 'exactlyOnce'] as const;
export type Semantics = (typeof SEMANTICS)[number];

export const REPORTS = ['success', 'noKey', 'timeout', 'failure'] as const;
export type Report = (typeof REPORTS)[number];

/** A call is observed by what it reported, or by the value that it returned. */
export type Observation = { readonly report: Report } | { readonly value: string };

export const OPERATIONS = ['put', 'get', 'remove', 'increment'] as const;

/** One step of a program. It starts when the previous call has returned. */
export interface Call {
  readonly type: (typeof OPERATIONS)[number];
  readonly key: string;
  /** Value written by a put; empty for other operations. */
  readonly value: string;
  /** The call is known to have reported one of these. */
  readonly reported: readonly Report[];
}

/** Returns true if the client retries a call until it gets a reply. */
export function isPatient({ semantics }: Pick<CallsQuestion, 'semantics'>): boolean {
  return semantics === 'atLeastOnce' || semantics === 'exactlyOnce';
}

/** Returns the maximum number of executions per call, as long as the reply cache survives. */
export function executionsMax({ semantics, server }: CallsQuestion): number {
  if (semantics === 'atMostTwice') return 2;
  return server.cache === 'none' ? Number.POSITIVE_INFINITY : 1;
}

/** Returns true if the state space is infinite: unlimited duplicates can each increment a counter. */
export function isEndless(question: CallsQuestion): boolean {
  const { program, network } = question;
  const isUnbounded = executionsMax(question) === Number.POSITIVE_INFINITY && network.deliveriesMax === null;
  return isUnbounded && network.duplicates && program.some(({ type }) => type === 'increment');
}

export function describeCall({ type, key, value }: Call): string {
  return `${type.toUpperCase()}(${describeText(key)}${type === 'put' ? `, ${describeText(value)}` : ''})`;
}

/** Names a call of a program by its number, from 1, which tells it apart from others that look the same. */
export function nameOf(program: readonly Call[], number: number): string {
  const names = program.map(describeCall);
  const name = names[number - 1] ?? '';
  const count = (among: readonly string[]): number => among.filter((other) => other === name).length;
  return count(names) > 1 ? `${name} number ${count(names.slice(0, number))}` : name;
}

/** Quotes a key or value only if it would otherwise be ambiguous. */
export function describeText(text: string): string {
  const isPlain = /^[\p{L}\p{N}_.:/@+-]+$/u.test(text) && !['success', 'timeout', 'failure', 'nothing'].includes(text);
  return isPlain ? text : JSON.stringify(text);
}

export function describeReport(report: Report): string {
  return report === 'noKey' ? 'no key' : report;
}

export function listed(items: readonly string[], last: 'and' | 'or'): string {
  return items.length < 2 ? items.join('') : `${items.slice(0, -1).join(', ')} ${last} ${items.at(-1)}`;
}
