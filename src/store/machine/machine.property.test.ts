// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { clone } from '../../kernel/data/clone.ts';
import { hashHex } from '../../kernel/data/hash.ts';
import { MemoryStorage } from '../../kernel/storage/memory-storage.ts';
import { afterPrefix } from '../../kernel/storage/storage.ts';
import type { Outcome } from '../../replication/state-machine.ts';
import { StoreRequest } from '../api/command_pb.ts';
import { Compare } from '../api/kv_pb.ts';
import { StoreSpecification } from '../verification/scenarios/shards/specification.ts';
import { AT, apply, execute, executeCommand, read, rowsExceptIndex } from './execute.fixture.ts';
import { StoreMachine } from './machine.ts';
import { INDEX } from './mvcc/index-nodes.ts';
import type { StoreResult, Unfinished } from './outcome.ts';
import { EVERYTHING, range, txn } from './requests.ts';
import { RottingStorage } from './rotting-storage.fixture.ts';
import { someRequest } from './some-request.fixture.ts';

const bytes = (...values: number[]) => Uint8Array.from(values);
const A = 97;
const aRequest = someRequest();

const everything = { end: EVERYTHING.end };

type Incident = 'reload' | 'clone' | 'save' | 'crash' | 'damage' | 'none';
const incident = fc.constantFrom<Incident>(
  'none',
  'none',
  'none',
  'none',
  'none',
  'reload',
  'clone',
  'save',
  'crash',
  'damage',
);
const someHistory = fc.array(fc.record({ request: aRequest, incident }), { maxLength: 60, size: 'max' });

const RUNS = 400;

/** A machine that deletes or compares only one key per step, so that commands take many steps. */
class PartlyMachine extends StoreMachine {
  constructor(storage: MemoryStorage) {
    super(storage, { limits: { keysPerStep: 1 } });
  }
}

test('responses match the specification across reloads, clones, crashes and index damage', async () => {
  await fc.assert(
    fc.property(someHistory, (history) => {
      const specification = new StoreSpecification();
      let machine = new PartlyMachine(new RottingStorage());
      for (const step of history) {
        machine = afterIncident(step.incident, machine);
        assert.deepEqual(execute(machine, step.request), specification.execute(step.request));
        assert.equal(machine.stats().keys, specification.latest.size);
      }
      sweepAll(machine);
      assert.equal(machine.stats().rows, specification.rowsWhenSwept);
      assert.equal(machine.stats().revision, specification.revision);
    }),
    { numRuns: RUNS },
  );
});

test('machines that execute the same commands store the same rows, even if one reloads or crashes', async () => {
  await fc.assert(
    fc.property(someHistory, (history) => {
      const undisturbed = new PartlyMachine(new RottingStorage());
      let disturbed = new PartlyMachine(new RottingStorage());
      for (const step of history) {
        execute(undisturbed, step.request);
        disturbed = afterIncident(step.incident, disturbed);
        execute(disturbed, step.request);
        assert.equal(hashHex(rowsExceptIndex(disturbed)), hashHex(rowsExceptIndex(undisturbed)));
        assert.deepEqual(disturbed.stats(), undisturbed.stats());
      }
    }),
    { numRuns: RUNS / 2 },
  );
});

test('reads never see a partly executed transaction, and a clone of the machine can finish it', async () => {
  const isMissing = Compare.of({ key: bytes(A), target: 'create' });
  const questions = [
    range(EVERYTHING.key, everything),
    range(EVERYTHING.key, { ...everything, countOnly: true }),
    txn([isMissing], []),
  ];
  let parts = 0;
  await fc.assert(
    fc.property(fc.array(aRequest, { maxLength: 40, size: 'max' }), (requests) => {
      let machine = new PartlyMachine(new RottingStorage());
      const answers = () => questions.map((question) => read(machine, question));
      for (const request of requests) {
        const before = answers();
        const command = StoreRequest.encode(request);
        while (machine.apply(command, AT) === null) {
          parts += 1;
          assert.deepEqual(answers(), before);
          machine = clone(machine);
        }
      }
    }),
    { numRuns: RUNS / 2 },
  );
  assert.ok(parts > RUNS / 8, `there were ${parts} parts`);
});

test('a response rebuilt after later commands equals the original, unless its history is compacted', async () => {
  await assertAnswersLast(PartlyMachine);
  class Forgetful extends PartlyMachine {
    override answer(command: Uint8Array, [revision = 0, ...did]: Outcome): StoreResult | Unfinished {
      return super.answer(command, [revision < 0 ? revision : this.versions.revision, ...did]);
    }
  }
  await assert.rejects(
    assertAnswersLast(Forgetful),
    /Property failed/,
    'one that answers from the present state is found',
  );
});

async function assertAnswersLast(Machine: typeof StoreMachine): Promise<void> {
  await fc.assert(
    fc.property(fc.array(aRequest, { maxLength: 40, size: 'max' }), (requests) => {
      const machine = new Machine(new MemoryStorage());
      const told = requests.map((request) => {
        const command = StoreRequest.encode(request);
        const outcome = apply(machine, command);
        return { command, outcome, first: machine.answer(command, outcome) };
      });
      for (const { command, outcome, first } of told) {
        const again = machine.answer(command, outcome);
        if (again.type !== 'answerGone') assert.deepEqual(again, first);
        else assert.ok(machine.stats().compactRevision >= 0, 'only a compaction takes it');
      }
    }),
    { numRuns: RUNS },
  );
}

test('a request is unchanged after being encoded for the log and decoded', async () => {
  await fc.assert(
    fc.property(aRequest, (request) => {
      assert.deepEqual(StoreRequest.decode(StoreRequest.encode(request)), request);
    }),
  );
});

test('arbitrary bytes in the log never make the machine throw, and rejected commands change nothing', async () => {
  const command = fc.oneof(
    fc.uint8Array({ maxLength: 40 }),
    fc.tuple(aRequest, fc.nat(), fc.nat(255)).map(([request, place, byte]) => {
      const encoded = StoreRequest.encode(request);
      encoded[place % encoded.length] = byte;
      return encoded;
    }),
  );
  await fc.assert(
    fc.property(fc.array(command, { maxLength: 20 }), (commands) => {
      const machine = new PartlyMachine(new RottingStorage());
      for (const one of commands) {
        const before = machine.stats().revision;
        if (executeCommand(machine, one).type === 'refused') assert.equal(machine.stats().revision, before);
      }
    }),
  );
});

function afterIncident(what: Incident, machine: PartlyMachine): PartlyMachine {
  switch (what) {
    case 'none':
      return machine;
    case 'reload':
      while (!machine.reload());
      return machine;
    case 'clone':
      return clone(machine);
    case 'save':
      machine.save();
      return afterIncident('crash', machine);
    case 'crash': {
      const storage = storageOf(machine);
      storage.beginFlush();
      storage.completeFlush();
      storage.crash();
      return reloaded(new PartlyMachine(storage));
    }
    case 'damage': {
      while (!machine.save());
      const damaged = afterIncident('crash', machine);
      storageOf(damaged).rot(`${INDEX}0`, afterPrefix(INDEX));
      return damaged;
    }
    default:
      return what satisfies never;
  }
}

function sweepAll(machine: StoreMachine): void {
  while (machine.stats().sweeping) execute(machine, range(bytes(A)));
}

function storageOf(machine: StoreMachine): RottingStorage {
  const { storage } = machine.versions;
  assert.ok(storage instanceof RottingStorage);
  return storage;
}

function reloaded(machine: PartlyMachine): PartlyMachine {
  while (!machine.reload());
  return machine;
}
