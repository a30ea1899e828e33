import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Address, address } from './address.ts';
import { type AnyProcess, type Boot, type NodeDefinition, Process, type Timer } from './process.ts';
import { MAX_KEY, type Storage } from './storage/storage.ts';

/** A node under test, and the outputs that it may produce. */
export interface Scenario {
  /** The definition of the node, which is named `n`. */
  readonly definition: NodeDefinition;
  /** If true, the node crashes once, at any moment, and restarts. */
  readonly crashes: boolean;
  /** If true, the node outputs nothing before its crash. */
  readonly isSilentAtFirst?: boolean;
  /** Duration of a pause after the node starts. Its clock keeps running. */
  readonly pauseMs?: number;
  /** The allowed outcomes. Each is the node's outputs over the whole run, joined by spaces. */
  readonly outcomes: readonly string[];
}

export interface SuiteOptions {
  /** True if the runtime explores every execution, and must therefore produce every allowed outcome. */
  readonly isExhaustive: boolean;
}

/**
 * The conformance suite for runtimes, which ensures that a process behaves alike on all of them. `observe` runs a node
 * with as many crashes, pauses and slow disks as the runtime supports, and returns the outcomes that occurred.
 */
export function nodeSuite(
  runtime: string,
  observe: (scenario: Scenario) => Promise<readonly string[]>,
  { isExhaustive }: SuiteOptions,
): void {
  for (const [claim, scenario] of Object.entries(SCENARIOS)) {
    test(`${runtime}: ${claim}`, async () => {
      const seen = [...new Set(await observe(scenario))].sort();
      const allowed = scenario.outcomes.toSorted();
      const expected = isExhaustive ? allowed : allowed.filter((outcome) => seen.includes(outcome));
      assert.ok(seen.length > 0, 'nothing was seen');
      assert.deepEqual(seen, expected);
    });
  }

  test(`${runtime}: a write to another process's storage throws`, async () => {
    const definition: NodeDefinition = ({ storage }) =>
      new Map<string, AnyProcess>([
        ['owner', new Silent()],
        ['other', new Keeper(storage('owner'), 1)],
      ]);
    const run = observe({ definition, crashes: false, outcomes: [] });
    await assert.rejects(run, /n\/other must not write to the storage of n\/owner/);
  });

  test(`${runtime}: a timer that never fires is refused, as one beside it might not fire either`, async () => {
    const run = observe({ definition: () => new Endless(), crashes: false, outcomes: [] });
    await assert.rejects(run, /a timer needs 0 <= minMs <= maxMs, and a finite minMs: got Infinity, Infinity/);
  });

  test(`${runtime}: a storage of no process is refused`, async () => {
    const definition: NodeDefinition = ({ storage }) => new Map([['keeper', new Keeper(storage('rows'), 1)]]);
    const run = observe({ definition, crashes: false, outcomes: [] });
    await assert.rejects(
      run,
      /node 'n' has no process 'rows', but its definition asks for the storage of that process/,
    );
  });
}

type Told = { readonly type: string };

/** Outputs each message that it receives. */
class Listener extends Process<Told, never, never, string> {
  override onMessage(_from: Address, { type }: Told): void {
    this.output(type);
  }
}

class Endless extends Process<never, string> {
  override onStart(): void {
    this.setTimer('never', Number.POSITIVE_INFINITY);
  }

  override onMessage(): void {}
}

class Silent extends Process<never> {
  override onMessage(): void {}
}

/**
 * Persists a record at its first start. During recovery, checks whether the node's first process has already started.
 */
class Booting extends Process<never, never, number, string> {
  private readonly name: string;
  private readonly life: number;
  private readonly first: Storage;
  private records = 0;
  private found = '';

  constructor(name: string, { life, storage }: Boot) {
    super();
    this.name = name;
    this.life = life;
    this.first = storage('first');
  }

  override onRecord(): void {
    this.records += 1;
    this.found += this.first.get(`${this.life}`) === undefined ? '' : 'late';
  }

  override onStart(): void {
    if (this.name === 'first') this.first.set(`${this.life}`, Uint8Array.of(1));
    this.output(`${this.name}${this.life}:${this.records}${this.found}`);
    if (this.life === 1) this.persist(1);
  }

  override onMessage(): void {}
}

class Speaker extends Process<Told, never, never, string> {
  override onStart(): void {
    this.send(address('n', 'nobody'), { type: 'lost' });
    this.send(address('n', 'listener'), { type: 'one' });
    this.send(address('n', 'listener'), { type: 'two' });
    this.output('spoken');
  }

  override onMessage(): void {}
}

class Careful extends Process<Told, never, number, string> {
  private readonly life: number;
  private records = '';

  constructor({ life }: Boot) {
    super();
    this.life = life;
  }

  override onRecord(record: number): void {
    this.records += record;
  }

  override onStart(): void {
    if (this.life > 1) {
      this.output(`found${this.records}`);
      return;
    }
    this.persist(1);
    this.output('one');
    this.output('early', { early: true });
    this.persist(2);
    this.output('two');
  }

  override onMessage(): void {}
}

/** Sends one message after a record, and another in a later step, when the record may or may not be durable. */
class Patient extends Process<Told, string, number, string> {
  override onStart(): void {
    this.persist(1);
    this.send(address('n', 'listener'), { type: 'first' });
    this.setTimer('later', 0, 10);
  }

  override onTimer(): void {
    this.send(address('n', 'listener'), { type: 'second' });
  }

  override onMessage(): void {}
}

class Checkpointing extends Process<never, never, string, string> {
  private readonly life: number;
  private records = '';

  constructor({ life }: Boot) {
    super();
    this.life = life;
  }

  override onRecord(record: string): void {
    this.records += record;
  }

  override onStart(): void {
    if (this.life > 1) {
      this.output(`found${this.records}`);
      return;
    }
    for (const record of ['a', 'b']) this.persist(record);
    this.checkpoint(['c', 'd']);
    this.persist('e');
    this.output('done');
  }

  override onMessage(): void {}
}

type Ring = { readonly type: 'ring'; readonly at: number; readonly of?: string };

/** Sets timers that look different but are equal, and timers that look alike but are not. */
class Ringing extends Process<never, Timer, never, string> {
  override onStart(): void {
    const ring: Ring = { type: 'ring', at: 1, of: 'a' };
    const same: Ring = { of: 'a', at: 1, type: 'ring' };
    this.setTimer(ring, 1);
    this.setTimer(same, 2);
    this.setTimer({ type: 'ring', at: 0 } as Timer, 3);
    this.setTimer({ type: 'ring', at: -0 } as Timer, 4);
    this.setTimer('ring', 5);
    this.setTimer({ type: 'ring' }, 6);
    this.setTimer({ type: 'ring', at: 7 } as Timer, 7);
    this.cancelTimer({ at: 7, type: 'ring' } as Timer);
  }

  override onTimer(timer: Timer): void {
    const { at, of = '' } = typeof timer === 'string' ? { at: 'text' } : (timer as Partial<Ring>);
    this.output(`${Object.is(at, -0) ? '-0' : at}${of}`);
  }

  override onMessage(): void {}
}

/**
 * Postpones a timer by setting it again, and cancels a timer from the handler of another that is due at the same time.
 */
class Snoozing extends Process<never, string, never, string> {
  override onStart(): void {
    this.setTimer('snoozed', 1);
    this.setTimer('bell', 4);
    this.setTimer('cancelled', 4);
    this.setTimer('snoozed', 8, 12);
    this.setTimer('last', 12, 16);
  }

  override onTimer(timer: string): void {
    this.output(timer);
    if (timer === 'bell') this.cancelTimer('cancelled');
  }

  override onMessage(): void {}
}

/** Restarts or cancels timers that all became due during a pause. */
class Sleeper extends Process<never, string, number, string> {
  override onStart(): void {
    for (const [index, timer] of ['first', 'postponed', 'cancelled', 'kept'].entries()) this.setTimer(timer, 2 + index);
    this.persist(1);
    this.output('started');
  }

  override onTimer(timer: string): void {
    this.output(timer);
    if (timer !== 'first') return;
    this.setTimer('postponed', 10);
    this.cancelTimer('cancelled');
  }

  override onMessage(): void {}
}

class Alternating extends Process<never, string, never, string> {
  override onStart(): void {
    this.setTimer('short', 0, 10);
    this.setTimer('long', 10, 20);
    this.setTimer('anytime', 0, 20);
  }

  override onTimer(timer: string): void {
    this.output(timer);
  }

  override onMessage(): void {}
}

/** Sets several timers in one step, the longest first. */
class Descending extends Process<never, string, never, string> {
  override onStart(): void {
    this.setTimer('long', 20);
    this.setTimer('between', 4, 12);
    this.setTimer('short', 6);
    this.setTimer('again', 6);
  }

  override onTimer(timer: string): void {
    this.output(timer);
  }

  override onMessage(): void {}
}

/** Writes and flushes at its first start. After a restart, outputs the storage's content. */
class Keeper extends Process<Told, never, never, string> {
  private readonly storage: Storage;
  private readonly life: number;

  constructor(storage: Storage, life: number) {
    super();
    this.storage = storage;
    this.life = life;
  }

  override onStart(): void {
    if (this.life > 1) {
      this.output(`found${[...this.storage.entries('', MAX_KEY)].map(([key]) => key).join('')}`);
      return;
    }
    this.storage.set('a', Uint8Array.of(1));
    this.flush({ type: 'kept' });
    this.storage.set('b', Uint8Array.of(1)); // still in this step, so the flush covers it
  }

  override onMessage(_from: Address, { type }: Told): void {
    this.storage.set('c', Uint8Array.of(1));
    this.output(type);
    if (this.storage.get('d') !== undefined) return;
    this.storage.set('d', Uint8Array.of(1));
    this.flush({ type: 'again' });
  }
}

/** Writes to its storage but never flushes it. */
class Careless extends Process<never, never, never, string> {
  private readonly storage: Storage;

  constructor(storage: Storage) {
    super();
    this.storage = storage;
  }

  override onStart(): void {
    this.output(this.storage.get('a') === undefined ? 'nothing' : 'something');
    this.storage.set('a', Uint8Array.of(1));
  }

  override onMessage(): void {}
}

class Flushing extends Process<Told, never, never, string> {
  override onStart(): void {
    this.flush({ type: 'flushed' });
  }

  override onMessage(from: Address, { type }: Told): void {
    this.output(from === this.self ? type : 'by another');
  }
}

/** Checks that a crash drops its memory, its timers and its messages to itself. */
class Mortal extends Process<Told, string, never, string> {
  private readonly life: number;

  constructor({ life }: Boot) {
    super();
    this.life = life;
  }

  override onStart(): void {
    if (this.life > 1) {
      this.output('again');
      return;
    }
    this.setTimer('timer', 5);
    this.send(this.self, { type: 'message' });
  }

  override onTimer(timer: string): void {
    this.output(timer);
  }

  override onMessage(_from: Address, { type }: Told): void {
    this.output(type);
  }
}

class Choosing extends Process<never, never, never, string> {
  override onStart(): void {
    const side = this.choose(['heads', 'tails']);
    this.output(side === 'heads' ? side : `${side}${this.choose([1, 2])}`);
  }

  override onMessage(): void {}
}

/** On request, writes its argument to its log and then to its storage. After a crash, outputs what survived. */
class Child extends Process<Told, string, string, string> {
  private readonly mark: string;
  private readonly life: number;
  private readonly storage: Storage;
  private records = '';

  constructor({ life, storage }: Boot, mark: string) {
    super();
    this.mark = mark;
    this.life = life;
    this.storage = storage();
  }

  override onRecord(record: string): void {
    this.records += record;
  }

  override onStart(): void {
    const rows = [...this.storage.entries('', MAX_KEY)].map(([key]) => key).join('');
    if (this.life > 1 || rows !== '') this.output(`${this.mark}:${this.records}:${rows}`);
  }

  override onMessage(_from: Address, { type }: Told): void {
    if (type === 'write') {
      this.checkpoint([this.mark]);
      this.send(this.self, { type: 'written' });
    } else if (type === 'written' || type === 'hurry') {
      this.storage.set(this.mark, Uint8Array.of(1));
      this.flush({ type: 'flushed' });
    } else if (type === 'flushed') this.send(address('n', 'parent'), { type: 'next' });
    else if (type === 'leave') this.leave();
    else this.output(`${this.mark}-${type}`);
  }

  private leave(): void {
    this.setTimer('late', 1);
    this.flush({ type: 'late' });
    this.send(this.self, { type: 'late' });
    this.send(address('n', 'parent'), { type: 'next' });
    this.retire('child/1');
  }

  override onTimer(timer: string): void {
    this.output(timer);
  }
}

/** Runs one line of its script at start, and the next line on each message: `+` spawns, `-` retires, `>` sends. */
class Parent extends Process<Told, never, never, string> {
  private script: readonly string[];

  constructor(script: readonly string[]) {
    super();
    this.script = script;
  }

  override onStart(): void {
    this.onMessage();
  }

  override onMessage(): void {
    for (const word of this.script[0]?.split(' ') ?? []) {
      if (word.startsWith('+')) this.spawn('child/1', word.slice(1));
      else if (word === '-') this.retire('child/1');
      else if (word.startsWith('>')) this.send(address('n', 'child/1'), { type: word.slice(1) }, { early: true });
      else this.output(word);
    }
    this.script = this.script.slice(1);
  }
}

/** The parent has one script per incarnation. */
function family(...scripts: (readonly string[])[]): NodeDefinition {
  return Object.assign(({ life }: Boot) => together({ parent: new Parent(scripts[life - 1] ?? []) }), {
    spawn: (boot: Boot, _name: string, mark: unknown) => new Child(boot, String(mark)),
  });
}

function together(processes: Readonly<Record<string, AnyProcess>>): ReadonlyMap<string, AnyProcess> {
  return new Map(Object.entries(processes));
}

export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  'every process has its records before any starts, and learns which life this is': {
    definition: (boot) => together({ first: new Booting('first', boot), second: new Booting('second', boot) }),
    crashes: true,
    outcomes: [
      'first1:0 second1:0 first2:0 second2:0',
      'first1:0 second1:0 first2:1 second2:0',
      'first1:0 second1:0 first2:1 second2:1',
    ],
  },
  'messages between processes of a node arrive once and in order, after the one that sends them is done': {
    definition: () => together({ speaker: new Speaker(), listener: new Listener() }),
    crashes: false,
    outcomes: ['spoken one two'],
  },
  'what follows a record waits until it is durable, but for what is early': {
    definition: (boot) => new Careful(boot),
    crashes: true,
    outcomes: [
      'early found',
      'early found1',
      'early found12',
      'early one found1',
      'early one found12',
      'early one two found12',
    ],
  },
  'what waits for a record is not overtaken by what is sent later': {
    definition: () => together({ patient: new Patient(), listener: new Listener() }),
    crashes: false,
    outcomes: ['first second'],
  },
  'a checkpoint replaces all records before it, at once': {
    definition: (boot) => new Checkpointing(boot),
    crashes: true,
    outcomes: ['found', 'founda', 'foundab', 'foundcd', 'foundcde', 'done foundcde'],
  },
  'timers are told apart by their value': {
    definition: () => new Ringing(),
    crashes: false,
    outcomes: ['1a 0 -0 text undefined'],
  },
  'a timer that is set again is put off, and one that is cancelled when it is due does not fire': {
    definition: () => new Snoozing(),
    crashes: false,
    outcomes: ['bell snoozed last'],
  },
  'a pause loses nothing, and timers that became due in it can still be put off or cancelled': {
    definition: () => new Sleeper(),
    crashes: false,
    pauseMs: 20,
    outcomes: ['started first kept postponed'],
  },
  'a timer whose time is over before that of a later one fires first': {
    definition: () => new Alternating(),
    crashes: false,
    outcomes: ['anytime short long', 'short anytime long', 'short long anytime'],
  },
  'of timers that are set together a shorter one fires first, and equal ones in the order in which they were set': {
    definition: () => new Descending(),
    crashes: false,
    outcomes: ['between short again long', 'short between again long', 'short again between long'],
  },
  'a flush covers all that its process wrote by the end of the step, and nothing later': {
    definition: ({ storage, life }) => new Keeper(storage(), life),
    crashes: true,
    outcomes: ['found', 'foundab', 'kept foundab', 'kept foundabcd', 'kept again foundabcd'],
  },
  "a flush covers no other process's storage": {
    definition: ({ storage }) =>
      together({ careless: new Careless(storage('careless')), flushing: new Flushing(), another: new Flushing() }),
    crashes: true,
    outcomes: [
      'nothing nothing flushed flushed',
      'nothing flushed nothing flushed flushed',
      'nothing flushed flushed nothing flushed flushed',
    ],
  },
  'a flush of a process without a storage is told to it': {
    definition: () => new Flushing(),
    crashes: false,
    outcomes: ['flushed'],
  },
  'a crash ends timers, and messages that a process sent to itself': {
    definition: (boot) => new Mortal(boot),
    crashes: true,
    outcomes: ['again', 'message again', 'timer again', 'message timer again', 'timer message again'],
  },
  'a spawned process is there once, and after a crash again if anybody has heard of it': {
    definition: family(['>lost +a +b >write spawned', 'kept']),
    crashes: true,
    outcomes: ['', 'a::', 'a:a:', 'spawned a::', 'spawned a:a:', 'spawned a:a:a', 'spawned kept a:a:a'],
  },
  'a retired process is whole or gone after a crash, and the next of its name finds nothing of it': {
    definition: family(['+a >write', '- gone +b >hurry']),
    crashes: true,
    outcomes: ['', 'a::', 'a:a:', 'a:a:a', 'b::', 'b::b', 'gone', 'gone b::', 'gone b::b'],
  },
  'the storage of a process whose birth was lost is not given to another': {
    definition: family(['+a >hurry'], ['+b']),
    crashes: true,
    isSilentAtFirst: true,
    outcomes: ['b::', 'a::', 'a::a'],
  },
  'timers, flushes and messages of a process that retires reach nobody': {
    definition: family(['+a >write', '>leave', '+b >hello']),
    crashes: false,
    outcomes: ['b-hello'],
  },
  'a choice is one of the options': {
    definition: () => new Choosing(),
    crashes: false,
    outcomes: ['heads', 'tails1', 'tails2'],
  },
};
