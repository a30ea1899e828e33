import { type Address, Process } from '../../kernel/index.ts';
import { type Again, Connection, type Segment } from '../transport/transport.ts';

const NUMBERS_A_LIFE = 1_000;

/** Reads the lines of a message up to the empty one that ends its head, and of its body as many as it says. */
function messageIn(
  lines: readonly string[],
): { readonly head: readonly string[]; readonly body: readonly string[] } | null {
  const end = lines.indexOf('');
  const head = lines.slice(0, end);
  const length = Number(head.find((line) => line.startsWith('Lines: '))?.slice(7) ?? 0);
  return end === -1 || lines.length < end + 1 + length ? null : { head, body: lines.slice(end + 1) };
}

/** It speaks HTTP/1.0 (Berners-Lee, Fielding and Frystyk, 1996) on the catalogue's own transport. */
export class Browser extends Process<Segment, Again> {
  connection: Connection;
  page: string | null = null;
  readonly path: string;

  constructor(server: Address, life: number, path: string) {
    super();
    this.connection = new Connection(server, life * NUMBERS_A_LIFE, null);
    this.path = path;
  }

  override onStart(): void {
    this.connection.write(`GET ${this.path} HTTP/1.0`, '');
  }

  override onMessage(_from: Address, segment: Segment): void {
    this.connection.onSegment(segment);
    const response = messageIn(this.connection.received);
    if (response === null) return;
    const isFound = response.head[0] === 'HTTP/1.0 200 OK';
    this.page = isFound ? response.body.join('\n') : (response.head[0] ?? '');
  }

  override onTimer(): void {
    this.connection.transmitAgain();
  }
}

export class Server extends Process<Segment, Again> {
  /** @internal */
  connections: Map<string, Connection> = new Map();
  /** @internal */
  answered: Set<string> = new Set();
  /** @internal */
  numbers: number;
  /** @internal */
  readonly pages: Readonly<Record<string, string>>;

  constructor(life: number, pages: Readonly<Record<string, string>>) {
    super();
    this.numbers = life * NUMBERS_A_LIFE;
    this.pages = pages;
  }

  override onMessage(from: Address, segment: Segment): void {
    const name = `${from} ${segment.from}`;
    const connection = this.connections.get(name) ?? this.meet(name, from, segment);
    if (connection === undefined) return;
    if (segment.type === 'call') connection.transmit();
    connection.onSegment(segment);
    if (this.answered.has(name) || !this.isWhole(connection.received)) return;
    this.answered.add(name);
    connection.write(...this.respond(connection.received[0] ?? ''));
  }

  override onTimer({ of }: Again): void {
    for (const connection of this.connections.values()) if (connection.number === of) connection.transmitAgain();
  }

  protected isWhole(received: readonly string[]): boolean {
    return messageIn(received) !== null;
  }

  private respond(request: string): readonly string[] {
    const [, path = ''] = /^GET (.+) HTTP/.exec(request) ?? [];
    const page = this.pages[path];
    if (page === undefined) return ['HTTP/1.0 404 Not Found', ''];
    const lines = page.split('\n');
    return ['HTTP/1.0 200 OK', `Lines: ${lines.length}`, '', ...lines];
  }

  private meet(name: string, from: Address, segment: Segment): Connection | undefined {
    if (segment.type !== 'call') return undefined;
    this.numbers += 1;
    const connection = new Connection(from, this.numbers, segment.from);
    this.connections.set(name, connection);
    return connection;
  }
}
