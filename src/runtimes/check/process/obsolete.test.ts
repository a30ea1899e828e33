import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { type Address, type AnyProcess, address, Process, print } from '../../../exports/kernel.ts';
import { explore } from '../explore.ts';
import type { ProcessModelOptions } from './options.ts';
import { processModel } from './process-model.ts';

interface News {
  readonly type: 'news';
  readonly edition: number;
}

/** Outputs each version newer than the last one seen. A crash loses its state unless it was persisted. */
class Reader extends Process<News, never, number> {
  edition = 0;
  readonly keeps: boolean;

  constructor(keeps: boolean) {
    super();
    this.keeps = keeps;
  }

  override onRecord(edition: number): void {
    this.edition = edition;
  }

  override onMessage(_from: Address, { edition }: News): void {
    if (edition <= this.edition) return;
    this.edition = edition;
    if (this.keeps) this.checkpoint([edition]);
  }
}

/** Sends all versions at once; the network may reorder them. */
class Press extends Process<never> {
  override onStart(): void {
    for (const edition of [1, 2, 3, 4]) this.send(address('reader'), { type: 'news', edition } as never);
  }

  override onMessage(): void {}
}

function model(obsolete: ProcessModelOptions<null>['obsolete'], keeps = true) {
  const seen = new Set<string>();
  const result = explore(
    processModel({
      nodes: new Map<string, () => AnyProcess>([
        ['press', () => new Press()],
        ['reader', () => new Reader(keeps)],
      ]),
      budgets: { crashes: 1 },
      crashing: ['reader'],
      invariants: {
        look: (world) => {
          seen.add(print(world.all(Reader)));
          return null;
        },
      },
      ...(obsolete && { obsolete }),
    }),
  );
  return { result, seen };
}

const isOld = ({ edition }: News, reader: AnyProcess): boolean => reader instanceof Reader && edition <= reader.edition;

describe('messages that are declared obsolete', () => {
  test('make no states of their own, and properties see all that they saw', () => {
    const without = model(undefined);
    const { result, seen } = model(isOld);
    assert.deepEqual([result.verdict, seen], ['holds', without.seen]);
    assert.deepEqual([result.states, without.result.states], [15, 48]);
  });

  test('are refused if their receiver heeds one', () => {
    const obsolete = ({ edition }: News, reader: AnyProcess): boolean => reader instanceof Reader && edition < 3;
    assert.throws(
      () => model(obsolete),
      /'obsolete' declares that reader will always ignore \{type: "news", edition: 2\} from press, but the message has an effect: reader checkpoints its log as \[2\]/,
    );
  });

  test('are refused if their receiver heeds one later on, as after a crash', () => {
    assert.throws(
      () => model(isOld, false),
      /reader will always ignore .*, but the message has an effect, after .*reader crashes, reader restarts.*: reader: edition was 0/,
    );
  });
});
