import type { Address } from '../../kernel/address.ts';
import { assert } from '../../kernel/assert.ts';
import type { Json } from '../../kernel/data/json.ts';
import { type Message, type NodeDefinition, Process } from '../../kernel/process.ts';
import { writeJson } from './exact-json.ts';
import { excerpt, type Program, ProgramError } from './program.ts';
import { bodyText, parseReply, type Reply, recordText } from './reply.ts';
import type { ReplyCache } from './reply-cache.ts';

/** Options of an external node. */
export interface ExternalOptions {
  /** If true, every event carries the node's clock as `now`. Few steps can then be cached. Default: false. */
  readonly clock?: boolean | undefined;
  /** The nodes to which this node may send. A message to any other is an error. Default: no check. */
  readonly peers?: readonly string[] | undefined;
  /**
   * Parses the replies, without a check of `peers`. No process in the run may modify a message. Default: none.
   * @internal
   */
  readonly replyCache?: ReplyCache;
  /**
   * Gets the `warning` of a reply, with its node and event. Default: warnings are ignored.
   * @internal
   */
  readonly onWarning?: ((warning: string) => void) | undefined;
}

/** The constant part of an external node. */
interface Binding {
  readonly program: Program;
  /** The node's configuration, as JSON text. */
  readonly config: string;
  readonly hasClock: boolean;
  readonly parse: (line: string, self: string) => Reply;
  readonly onWarning: ExternalOptions['onWarning'];
}

/** Each node has its own subclass, which leads to its binding, because a process's fields must be plain data. */
const bindings = new WeakMap<object, Binding>();

/** A process whose handlers are in an external program. It holds the state that the program last returned. */
export abstract class ExternalProcess extends Process<Message, string, unknown, unknown> {
  /** Null until the node has started. An integer beyond 2^53 is a bigint. */
  state: Json = null;
  /** The text of `state`. Present only while JavaScript cannot hold all of it, such as the order of keys "2" and "1". */
  declare exactState?: string;
  /** The durable records. Present only during a boot, until the start event passes them on. */
  declare records?: unknown[];

  override onRecord(record: unknown): void {
    this.records ??= [];
    this.records.push(record);
  }

  override onStart(): void {
    const records = (this.records ?? []).map(recordText);
    delete this.records;
    this.handle('start', `"records":[${records}]`, () => 'at its start');
  }

  override onMessage(from: Address, message: Message): void {
    const envelope = `{"src":${JSON.stringify(from)},"dest":${JSON.stringify(this.self)},"body":${bodyText(message)}}`;
    this.handle(
      'message',
      `${this.stateField()},"message":${envelope}`,
      () => `on message '${excerpt(message.type)}' from ${from}`,
    );
  }

  override onTimer(timer: string): void {
    this.handle('timer', `${this.stateField()},"timer":${JSON.stringify(timer)}`, () => `on timer '${excerpt(timer)}'`);
  }

  private stateField(): string {
    return `"state":${this.exactState ?? JSON.stringify(this.state)}`;
  }

  private handle(event: string, fields: string, describe: () => string): void {
    const binding = bindings.get(this.constructor);
    assert(binding !== undefined, 'only externalNode() creates an ExternalProcess');
    const { program, config, hasClock, parse, onWarning } = binding;
    const now = hasClock ? `,"now":${this.now()}` : '';
    const line = `{"event":"${event}","node":${JSON.stringify(this.self)},"config":${config},${fields}${now}}`;
    try {
      const reply = parse(program.call(line), this.self);
      if (reply.warning) onWarning?.(`node ${this.self}, ${describe()}: ${reply.warning}`);
      this.apply(reply);
    } catch (error) {
      if (!(error instanceof ProgramError)) throw error;
      throw new ProgramError(error.code, `node ${this.self}, ${describe()}: ${error.message}`);
    }
  }

  private apply({ state, exactState, checkpoint, persist, send, timers, output }: Reply): void {
    this.state = state;
    if (exactState !== null) this.exactState = exactState;
    else if (this.exactState !== undefined) delete this.exactState;
    if (checkpoint !== null) this.checkpoint(checkpoint);
    for (const record of persist) this.persist(record);
    for (const { dest, body } of send) this.send(dest as Address, body);
    for (const timer of timers) {
      if (timer.type === 'set') this.setTimer(timer.name, timer.minMs, timer.maxMs);
      else this.cancelTimer(timer.name);
    }
    for (const value of output) this.output(value);
  }
}

/**
 * Defines a node whose handlers are in `program`. One program can serve any number of nodes.
 * @param config  sent to the program with every event
 * @throws TypeError if `config` is not JSON
 */
export function externalNode(program: Program, config: Json, options: ExternalOptions = {}): NodeDefinition {
  const binding: Binding = {
    program,
    config: writeJson(config, 'config'),
    hasClock: options.clock ?? false,
    parse: (line, self) => options.replyCache?.parse(line, self) ?? parseReply(line, self, options.peers ?? null),
    onWarning: options.onWarning,
  };
  class Bound extends ExternalProcess {}
  bindings.set(Bound, binding);
  Object.defineProperty(Bound, 'name', { value: ExternalProcess.name });
  return () => new Bound();
}
