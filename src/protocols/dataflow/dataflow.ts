import { type Address, Process } from '../../kernel/index.ts';

type Rows = readonly string[];

/** A dataset is made of others, part by part. */
interface Step {
  readonly of: string;
  /** A narrow step needs the same part of the other dataset, a wide one needs all of them. */
  readonly isWide: boolean;
  make(rows: Rows, part: number, parts: number): Rows;
}

function isIn(word: string, part: number, parts: number): boolean {
  return (word.codePointAt(0) ?? 0) % parts === part;
}

function counted(words: Rows): Rows {
  return [...new Set(words)].sort().map((word) => `${word} ${words.filter((each) => each === word).length}`);
}

/** In this graph `lines` are on disks, and all else can be made again from them. */
export const STEPS: Readonly<Record<string, Step>> = {
  words: { of: 'lines', isWide: false, make: (lines) => lines.flatMap((line) => line.split(' ')) },
  counts: {
    of: 'words',
    isWide: true,
    make: (words, part, parts) => counted(words.filter((word) => isIn(word, part, parts))),
  },
  often: { of: 'counts', isWide: false, make: (counts) => counts.filter((row) => !row.endsWith(' 1')) },
};

interface Part {
  readonly dataset: string;
  readonly part: number;
}

type Message = ({ readonly type: 'get' } & Part) | ({ readonly type: 'rows'; readonly rows: Rows | null } & Part);

const keyOf = ({ dataset, part }: Part): string => `${dataset} ${part}`;
const AGAIN_MS = 100;

/** Asks for parts until it has them all. */
abstract class Asker extends Process<Message, 'again', never, Rows> {
  /** @internal */
  has: Map<string, Rows> = new Map();
  /** @internal */
  needed: Map<string, Part> = new Map();
  /** @internal */
  readonly workers: readonly Address[];

  constructor(workers: readonly Address[]) {
    super();
    this.workers = workers;
  }

  override onTimer(): void {
    for (const part of this.needed.values()) this.ask(part);
    if (this.needed.size > 0) this.setTimer('again', AGAIN_MS);
  }

  protected need(part: Part): void {
    if (this.needed.has(keyOf(part))) return;
    if (this.needed.size === 0) this.setTimer('again', AGAIN_MS);
    this.needed.set(keyOf(part), part);
    this.ask(part);
  }

  protected take(part: Part, rows: Rows | null): void {
    if (rows === null || !this.needed.delete(keyOf(part))) return;
    this.has.set(keyOf(part), rows);
  }

  /** Part 2 of anything is with the third worker. */
  private ask({ dataset, part }: Part): void {
    const to = this.workers[part % this.workers.length];
    if (to !== undefined) this.send(to, { type: 'get', dataset, part });
  }
}

/**
 * "Resilient Distributed Datasets" (Zaharia and others, 2012): a worker keeps in memory what it has made. What a crash takes is not
 * copied anywhere; it is made again from what it was made of, as far back as that is gone, too.
 */
export class Worker extends Asker {
  /** These wait for a part that is not made yet. @internal */
  asked: Map<string, readonly Address[]> = new Map();
  /** Its parts of the lines lie on its disk. @internal */
  readonly lines: ReadonlyMap<number, Rows>;

  constructor(workers: readonly Address[], lines: ReadonlyMap<number, Rows>) {
    super(workers);
    this.lines = lines;
  }

  override onMessage(from: Address, message: Message): void {
    const { dataset, part } = message;
    if (message.type === 'get') {
      const waiting = this.asked.get(keyOf(message)) ?? [];
      this.asked.set(keyOf(message), waiting.includes(from) ? waiting : [...waiting, from]);
      this.make({ dataset, part });
    } else {
      this.take({ dataset, part }, message.rows);
      for (const key of [...this.asked.keys()])
        this.make({ dataset: key.split(' ')[0] ?? '', part: Number(key.split(' ')[1]) });
    }
  }

  /** Returns null if it has to be made first. */
  protected found(part: Part): Rows | null {
    return this.has.get(keyOf(part)) ?? null;
  }

  private make(part: Part): void {
    const rows = this.found(part) ?? this.made(part);
    if (rows === null) return;
    this.has.set(keyOf(part), rows);
    for (const each of this.asked.get(keyOf(part)) ?? []) this.send(each, { type: 'rows', ...part, rows });
    this.asked.delete(keyOf(part));
  }

  private made({ dataset, part }: Part): Rows | null {
    const step = STEPS[dataset];
    if (step === undefined) return this.lines.get(part) ?? [];
    const parts = this.workers.length;
    const sources = step.isWide ? this.workers.keys() : [part];
    const needed = [...sources].map((source) => ({ dataset: step.of, part: source }));
    for (const each of needed) if (!this.has.has(keyOf(each))) this.need(each);
    const rows = needed.map((each) => this.has.get(keyOf(each)));
    return rows.includes(undefined)
      ? null
      : step.make(
          rows.flatMap((each) => each ?? []),
          part,
          parts,
        );
  }
}

/** Wants a dataset, whatever it takes to make it. */
export class Driver extends Asker {
  result: Rows | null = null;
  readonly dataset: string;

  constructor(workers: readonly Address[], dataset: string) {
    super(workers);
    this.dataset = dataset;
  }

  override onStart(): void {
    for (const part of this.workers.keys()) this.need({ dataset: this.dataset, part });
  }

  override onMessage(_from: Address, message: Message): void {
    if (message.type !== 'rows' || this.result !== null) return;
    this.take(message, message.rows);
    if (this.needed.size > 0) return;
    this.result = [...this.has.values()].flat().sort();
    this.output(this.result);
  }
}
