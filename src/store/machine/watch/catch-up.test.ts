import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seedCount } from '../../../../test/support/seeds.ts';
import { op } from '../../../exports/coterie.ts';
import { MemoryStorage, Random } from '../../../exports/kernel.ts';
import { toByteString } from '../../api/byte-string.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import { includes } from '../../api/span.ts';
import { WatchCreate } from '../../api/watch_pb.ts';
import { execute } from '../execute.fixture.ts';
import { StoreMachine } from '../machine.ts';
import { rowKey } from '../mvcc/row.ts';
import { compact } from '../requests.ts';
import type { Watch } from './watches.ts';

const describe = ({ key, modRevision, version }: KeyValue) => `${toByteString(key)} ${modRevision} ${version}`;

/** Returns a watch's expected events, by a plain scan of the history that uses no index. */
function scan(
  { versions }: StoreMachine,
  { span, request: { filters } }: Watch,
  from: number,
  through: number,
): string[] {
  return [...versions.storage.entries(rowKey(from, 0), rowKey(through + 1, 0))]
    .map(([, row]) => KeyValue.decode(row))
    .filter(
      ({ key, version }) => includes(span, toByteString(key)) && !filters.includes(version ? 'noPut' : 'noDelete'),
    )
    .map(describe);
}

function randomKeys(random: Random) {
  const digits = String(random.integer(1_000)).padStart(3, '0');
  return random.chance(0.2) ? digits : { prefix: digits.slice(0, 1 + random.integer(2)) };
}

function randomWrite(random: Random) {
  if (random.chance(0.1)) return op.delete(randomKeys(random));
  const keys = Array.from({ length: random.pick([1, 1, 3, 40]) }, () => String(random.integer(1_000)).padStart(3, '0'));
  return op.txn({ success: [...new Set(keys)].map((key) => op.put(key, 'value')) });
}

/** A client that reads its watch one step at a time, and checks each complete revision against a scan. */
class Reader {
  events: string[] = [];
  slices = null;
  isEnded = false;
  checked = 0;

  constructor(machine: StoreMachine, request: WatchCreate) {
    Object.assign(this, { machine, watch: machine.openWatch(request, () => {}), from: request.startRevision });
  }

  step(): void {
    const { machine, watch } = this;
    this.slices ??= machine.readWatch(watch);
    const { done, value: part } = this.slices.next();
    if (!done) return;
    this.slices = null;
    assert.equal(part.type === 'compacted', this.from < machine.compaction.revision);
    if (part.type === 'events') this.events.push(...part.events.map(({ kv }) => describe(kv)));
    if (part.type === 'events' && !part.isPartial) {
      assert.deepEqual(this.events, scan(machine, watch, this.from, part.through));
      this.checked += this.events.length;
      [this.events, this.from] = [[], part.through + 1];
    }
    this.isEnded = part.type === 'compacted' || watch.buffer !== null;
    if (this.isEnded) machine.closeWatch(watch);
  }
}

test('catching-up watches match a history scan amid writes and compactions, including deletes at the compacted revision', () => {
  let checked = 0;
  for (let seed = 1; seed <= seedCount(12, 500); seed += 1) {
    const random = new Random(seed);
    const limits = {
      readRowsPerStep: random.pick([2, 10, 60]),
      watchEventsMax: random.pick([2, 1_000]),
      watchBytesMax: random.pick([200, 1_000_000]),
      indexCacheNodes: random.pick([4, 8_192]),
      indexNodeEntriesMax: 8,
    };
    const machine = new StoreMachine(new MemoryStorage(), { limits });
    let readers: Reader[] = [];
    for (let round = 0; round < 150; round += 1) {
      const write = randomWrite(random);
      const { revision } = execute(machine, write);
      if (write.type === 'delete' && random.chance(0.2)) execute(machine, compact(revision));
      const oldest = Math.max(1, machine.compaction.revision);
      const startRevision = random.chance(0.4) ? oldest : 1 + random.integer(revision);
      const { key, end } = op.get(randomKeys(random));
      const filters = random.pick([[], [], ['noPut'], ['noDelete']]);
      readers.push(new Reader(machine, WatchCreate.of({ key, end, startRevision, filters })));
      for (const reader of readers)
        for (let steps = random.integer(20); steps > 0 && !reader.isEnded; steps -= 1) reader.step();
      for (const reader of readers) if (reader.isEnded) checked += reader.checked;
      readers = readers.filter(({ isEnded }) => !isEnded);
    }
  }
  assert.ok(checked > 1_000, `only ${checked} events were checked`);
});
