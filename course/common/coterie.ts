/** Connects your handlers to Coterie. You do not need to change this file. PROTOCOL.md describes what it does. */
import { Console } from 'node:console';
import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';

/** The body of a message: JSON data with a `type`. */
export interface Body {
  readonly type: string;
}

/** A node, as its handlers see it. What you request here happens after the handler returns. */
export class Node<Config = unknown> {
  /** This node's name. */
  readonly id: string;
  /** This node's configuration. The handout lists its fields. */
  readonly config: Config;
  readonly effects: { send: object[]; timers: object[]; persist: unknown[]; checkpoint?: unknown[] } = {
    send: [],
    timers: [],
    persist: [],
  };

  constructor(id: string, config: Config) {
    this.id = id;
    this.config = config;
  }

  /** Sends a copy of `body`. The network may lose, delay, duplicate or reorder it. */
  send<Sent extends Body>(dest: string, body: Sent): void {
    this.effects.send.push({ src: this.id, dest, body: copy(body, 'the message') });
  }

  /** Calls `onTimer(name)` once, after `ms`, or at a random time between `ms` and `maxMs`. Restarts a pending timer of that name. */
  setTimer(name: string, ms: number, maxMs: number = ms): void {
    this.effects.timers.push({ name, ms, max_ms: maxMs });
  }

  cancelTimer(name: string): void {
    this.effects.timers.push({ name, cancel: true });
  }

  /** Appends a copy of `record` to the node's disk. It is durable before any message of this handler leaves. */
  persist(record: unknown): void {
    this.effects.persist.push(copy(record, 'the record'));
  }

  /** Replaces all records on the node's disk, atomically. */
  checkpoint(records: readonly unknown[]): void {
    this.effects.checkpoint = copy([...records], 'the checkpoint');
    this.effects.persist = [];
  }
}

/** The handlers of one role. `State` must be JSON data, and is all that a node remembers between events. */
export interface Handlers<Config, State, Received extends Body = Body, Persisted = unknown> {
  /** Returns the state of a node that boots. After a crash, `records` has what it persisted, oldest first. */
  onStart(node: Node<Config>, records: Persisted[]): State;
  /** Changes `state` in place. What it returns is ignored. */
  onMessage(node: Node<Config>, state: State, src: string, body: Received): void;
  /** Changes `state` in place. What it returns is ignored. */
  onTimer?(node: Node<Config>, state: State, name: string): void;
}

/** Returns a short hash of JSON data. Data that is equal, including the order of its keys, has the same checksum. */
export function checksum(data: unknown): string {
  return createHash('sha256').update(JSON.stringify(data)).digest('hex').slice(0, 12);
}

type Roles = Readonly<Record<string, Handlers<unknown, unknown>>>;

type Event = { readonly node: string; readonly config: { readonly role: string } } & (
  | { readonly event: 'start'; readonly records: unknown[] }
  | { readonly event: 'message'; readonly state: unknown; readonly message: { src: string; body: Body } }
  | { readonly event: 'timer'; readonly state: unknown; readonly timer: string }
);

// Standard output carries the protocol, so `console.log` goes to standard error.
globalThis.console = new Console(process.stderr);

/** Answers events until the input ends. `roles` has the handlers for each value of `config.role`. */
export function serve(roles: Roles): void {
  // `node:readline` would also end a line at U+2028, which a JSON string may contain.
  let unfinished = '';
  process.stdin.setEncoding('utf8').on('data', (text: string) => {
    const lines = (unfinished + text).split('\n');
    unfinished = lines.splice(-1).join();
    for (const line of lines) process.stdout.write(`${JSON.stringify(answer(roles, line))}\n`);
  });
}

function answer(roles: Roles, line: string): object {
  try {
    return handle(roles, JSON.parse(line));
  } catch (error) {
    const lines = String(error instanceof Error ? error.stack : error).split('\n');
    return { error: lines.filter((frame) => !/^ +at .*(?:node:|coterie\.ts:)/.test(frame)).join('\n') };
  }
}

function handle(roles: Roles, event: Event): object {
  const { role } = event.config;
  const handlers = roles[role];
  if (handlers === undefined) throw new Error(`there are no handlers for the role '${role}': add them in serve()`);
  const node = new Node(event.node, event.config);
  const state = event.event === 'start' ? handlers.onStart(node, event.records) : event.state;
  if (typeof state !== 'object' || state === null)
    throw new Error(`onStart of '${role}' must return the state, an object`);
  let returned: unknown;
  if (event.event === 'message') returned = handlers.onMessage(node, state, event.message.src, event.message.body);
  if (event.event === 'timer') {
    if (handlers.onTimer === undefined)
      throw new Error(`the timer '${event.timer}' fired, but '${role}' has no onTimer`);
    returned = handlers.onTimer(node, state, event.timer);
  }
  if (returned instanceof Promise) throw new Error('handlers must not be async: use node.setTimer and node.send');
  requireJson(state, 'the state');
  if (!isNewState(returned, state)) return { state, ...node.effects };
  const handler = event.event === 'message' ? 'onMessage' : 'onTimer';
  const warning = `${handler} of '${role}' returned a new state, which is ignored: change \`state\` in place`;
  return { state, ...node.effects, warning };
}

/** Whether a result looks like `{ ...state, count: 1 }`. An arrow function may return anything else by accident. */
function isNewState(returned: unknown, state: object): boolean {
  if (typeof returned !== 'object' || returned === null || returned === state) return false;
  const isMessage = 'type' in returned && !('type' in state);
  if (isMessage || Object.values(state).includes(returned)) return false;
  return Object.keys(state).every((key) => key in returned) && !isDeepStrictEqual(returned, state);
}

function copy<T>(data: T, what: string): T {
  requireJson(data, what);
  return JSON.parse(JSON.stringify(data));
}

/** Throws for data that JSON would change, such as a Map, which would silently become `{}`. */
function requireJson(data: unknown, what: string): void {
  const path = pathOfNonJson(data);
  if (path === null) return;
  const allowed = 'null, booleans, finite numbers, strings, arrays without holes, and plain objects';
  throw new Error(`${what} must consist of ${allowed} (no Map, Set or class): see ${path || 'its top level'}`);
}

function pathOfNonJson(data: unknown): string | null {
  if (data === null || typeof data === 'string' || typeof data === 'boolean' || Number.isFinite(data)) return null;
  if (Array.isArray(data)) {
    for (let index = 0; index < data.length; index += 1) {
      const path = pathOfNonJson(data[index]);
      if (path !== null) return `[${index}]${path}`;
    }
    return null;
  }
  if (typeof data !== 'object') return '';
  const prototype = Object.getPrototypeOf(data);
  if (prototype !== Object.prototype && prototype !== null) return '';
  // This runs over the whole state after each event, and `Object.entries` would take several times as long.
  for (const key in data) {
    const value = (data as Record<string, unknown>)[key];
    const path = value === undefined ? null : pathOfNonJson(value);
    if (path !== null) return `.${key}${path}`;
  }
  return null;
}
