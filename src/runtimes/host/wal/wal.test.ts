import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32 } from 'node:zlib';
import { MemoryDisk } from '../memory-disk.fixture.ts';
import { WalCorruptError, type WalWriteError } from './errors.ts';
import { BATCH_HEAD_BYTES, SEGMENT_HEADER_BYTES } from './format.ts';
import { recover } from './recovery.ts';
import { eraseMark } from './wal.fixture.ts';
import { Wal } from './wal.ts';

const OWNER = 'cluster/node';
const SEGMENT_BYTES = SEGMENT_HEADER_BYTES + 1024;

test("recovery returns each process's records in order", async () => {
  const disk = new MemoryDisk();
  const { log, wal } = await open(disk);
  log.append('a', 'one');
  log.append('b', 'uno');
  await log.durable();
  log.append('a', 'two');
  await wal.close();
  assert.deepEqual((await open(disk)).records, { a: ['one', 'two'], b: ['uno'] });
});

test('records appended during a write form the next batch', async () => {
  const disk = new MemoryDisk();
  const { log } = await open(disk, { segmentBytes: 65_536 });
  const written = disk.writes;
  let release = (): void => undefined;
  disk.beforeWrite = () => new Promise((resolve) => (release = resolve));
  log.append('a', 'first');
  await turn();
  for (let index = 0; index < 50; index += 1) log.append('a', `${index}`);
  await turn();
  assert.equal(disk.writes - written, 1);
  assert.equal(log.durablePosition, 0);
  disk.beforeWrite = async () => undefined;
  release();
  await log.durable();
  assert.equal(disk.writes - written, 2);
  assert.equal(log.durablePosition, 51);
});

test('a log allocates a buffer of the size that its batches need, and reuses it', async (t) => {
  const allocations = t.mock.method(Buffer, 'allocUnsafeSlow');
  const allocatedBytes = (): number => allocations.mock.calls.reduce((sum, { arguments: [bytes] }) => sum + bytes, 0);
  const disk = new MemoryDisk();
  const { log, wal } = await open(disk, { segmentBytes: 1 << 20 });
  const records = [10, 10_000, 10, ...Array(20).fill(10_000), 15_000].map((length) => 'x'.repeat(length));
  for (const record of records) {
    log.append('a', record);
    await log.durable();
  }
  await wal.close();
  assert(allocatedBytes() > 15_000 && allocatedBytes() < 100_000, `allocated ${allocatedBytes()} bytes`);
  assert.deepEqual((await open(disk)).records, { a: records });
});

test('a log continues over many segments and many restarts', async () => {
  const disk = new MemoryDisk();
  const expected: string[] = [];
  for (let life = 0; life < 5; life += 1) {
    const { log, wal, records } = await open(disk);
    assert.deepEqual(records, life === 0 ? {} : { a: expected });
    for (let index = 0; index < 40; index += 1) {
      expected.push(`record ${life}/${index} ${'x'.repeat(index)}`);
      log.append('a', expected.at(-1) ?? '');
      if (index % 7 === 0) await log.durable();
    }
    await wal.close();
  }
  assert.ok(disk.files.size > 10);
  assert.deepEqual((await open(disk)).records, { a: expected });
});

test('a process with an empty checkpoint retains no segment, and disappears from the log', async () => {
  const disk = new MemoryDisk();
  const { log, wal } = await open(disk);
  for (const name of ['gone', 'again']) {
    log.append(name, 'x'.repeat(200));
    log.checkpoint(name, []);
  }
  log.append('again', 'new');
  for (let index = 0; index < 60; index += 1) {
    log.checkpoint('busy', ['y'.repeat(200)]);
    await log.durable();
  }
  await wal.close();
  assert.ok(disk.files.size <= 3);
  assert.deepEqual((await open(disk)).records, { again: ['new'], busy: ['y'.repeat(200)] });
});

test('large records are written once, without zero-filling first', async () => {
  const disk = new MemoryDisk();
  const { log } = await open(disk, { segmentBytes: 16 << 20 });
  let written = 0;
  disk.beforeWrite = async (_path, bytes) => {
    written += bytes.length;
  };
  const record = 'x'.repeat(100_000);
  for (let index = 0; index < 300; index += 1) {
    log.append('a', record);
    if (index % 3 === 0) await log.durable();
  }
  await log.durable();
  assert.ok(written < 300 * record.length * 1.05, `${written} bytes were written`);
});

test('a checkpoint replaces the records of its process, however long, and frees the segments before it', async () => {
  const disk = new MemoryDisk();
  const { log, wal } = await open(disk);
  log.append('quiet', 'a promise');
  for (let index = 0; index < 100; index += 1) log.append('busy', `${index}${'x'.repeat(100)}`);
  await log.durable();
  const before = disk.files.size;
  const long = 'y'.repeat(3 * SEGMENT_BYTES);
  log.checkpoint('busy', [long, 'end']);
  log.append('busy', 'after');
  await wal.close();
  assert.ok(before > 10);
  assert.ok(disk.files.size <= 3, [...disk.files.keys()].join());
  assert.deepEqual((await open(disk)).records, { quiet: ['a promise'], busy: [long, 'end', 'after'] });
});

test('superseded segment files are recycled, and their old content is never read', async () => {
  const disk = new MemoryDisk();
  let { log, wal } = await open(disk);
  for (let round = 0; round < 200; round += 1) {
    for (let index = 0; index < 5; index += 1) log.append('a', `${round}/${index} ${'x'.repeat(index * 30)}`);
    log.checkpoint('a', [`checkpoint ${round}`]);
    log.append('a', `after ${round}`);
    await log.durable();
    if (round % 3 > 0) continue;
    const killed = new MemoryDisk(disk.files);
    assert.deepEqual((await open(killed)).records, { a: [`checkpoint ${round}`, `after ${round}`] });
  }
  assert.ok(disk.creations < 12, `${disk.creations} files were filled with zeros`);
  await wal.close();
  ({ log, wal } = await open(disk));
});

test('a failure to delete a segment leaves no gap in the log', async () => {
  const disk = new MemoryDisk();
  const { log } = await open(disk);
  const rename = disk.rename.bind(disk);
  let refused = 0;
  disk.rename = async (from, to) => {
    if (from.endsWith('2.wal') && refused < 3) {
      refused += 1;
      throw new Error('EIO');
    }
    return rename(from, to);
  };
  for (let round = 0; round < 12; round += 1) {
    for (let index = 0; index < 5; index += 1) log.append('a', 'x'.repeat(150));
    log.checkpoint('a', [`checkpoint ${round}`]);
    await log.durable();
    await turn();
    assert.deepEqual((await open(new MemoryDisk(disk.files))).records, { a: [`checkpoint ${round}`] });
  }
  assert.equal(refused, 3);
  assert.ok(disk.files.size < 6);
});

test('a failed write is reported, and nothing is durable from then on', async () => {
  const disk = new MemoryDisk();
  const { log, wal } = await open(disk);
  log.append('a', 'kept');
  await log.durable();
  disk.beforeWrite = async () => {
    throw new Error('ENOSPC: no space left on device, write');
  };
  log.append('a', 'lost');
  const error = await log.failed;
  assert.match(error.message, /cannot write to "wal\/0000000001.wal": ENOSPC.*The node stops/);
  disk.beforeWrite = async () => undefined;
  log.append('a', 'also lost');
  await turn();
  assert.equal(log.durablePosition, 1);
  await wal.close();
  assert.deepEqual((await open(disk)).records, { a: ['kept'] });
});

test('a full disk makes the log wait, and it resumes when space is free', async () => {
  const disk = new MemoryDisk();
  const { log, wal } = await open(disk);
  log.append('a', 'kept');
  await log.durable();
  disk.room = 0;
  const expected = Array.from({ length: 20 }, (_, index) => `${index}${'x'.repeat(100)}`);
  for (const text of expected) log.append('a', text);
  await log.full;
  assert.deepEqual((await open(new MemoryDisk(disk.files))).records, { a: ['kept'] });
  disk.room = 10 * SEGMENT_BYTES;
  await log.durable();
  await wal.close();
  assert.deepEqual((await open(disk)).records, { a: ['kept', ...expected] });
});

/** Makes one call of a disk's method fail for lack of descriptors, after `skipped` calls. */
function failOnce(t, disk, method, skipped) {
  const { mock } = t.mock.method(disk, method);
  const shortage = Object.assign(new Error('EMFILE: too many open files'), { code: 'EMFILE' });
  mock.mockImplementationOnce(() => Promise.reject(shortage), skipped);
}

test('without a free descriptor for the next segment, the log waits, and loses nothing', async (t) => {
  const disk = new MemoryDisk();
  const { log, wal } = await open(disk);
  const shortage = Object.assign(new Error('EMFILE: too many open files'), { code: 'EMFILE' });
  const { mock } = t.mock.method(disk, 'create', () => Promise.reject(shortage));
  const expected = Array.from({ length: 20 }, (_, index) => `${index}${'x'.repeat(100)}`);
  for (const text of expected) log.append('a', text);
  await log.full;
  mock.restore();
  await log.durable();
  await wal.close();
  assert.deepEqual((await open(disk)).records, { a: expected });
});

test('running out of file descriptors while creating or deleting segments leaves no stray file', async (t) => {
  for (const [method, skipped] of ['create', 'open', 'syncDirectory'].flatMap((name) =>
    [0, 1, 2, 3].map((n) => [name, n]),
  )) {
    const disk = new MemoryDisk();
    const { log, wal } = await open(disk);
    failOnce(t, disk, method, skipped);
    for (let round = 0; round < 100; round += 1) {
      log.checkpoint('a', [`${round}${'x'.repeat(100)}`]);
      await log.durable();
      await turn();
    }
    await wal.close();
    assert.ok(disk.files.size <= 2, `${method} ${skipped}: ${[...disk.files.keys()]}`);
    assert.deepEqual((await open(disk)).records, { a: [`99${'x'.repeat(100)}`] });
  }
});

test('a log that waits for disk space can be closed', async () => {
  const disk = new MemoryDisk();
  const { log, wal } = await open(disk);
  disk.room = 0;
  for (let index = 0; index < 20; index += 1) log.append('a', 'x'.repeat(100));
  await log.full;
  await wal.close();
  disk.room = SEGMENT_BYTES;
  const { a = [] } = (await open(disk)).records;
  assert.ok(a.length < 20, 'what was in the first segment');
});

test('a torn tail is discarded, wherever it is torn, and the log continues from there', async () => {
  const whole = new MemoryDisk();
  const { log } = await open(whole);
  log.append('a', 'acknowledged');
  await log.durable();
  const before = new MemoryDisk(whole.files);
  log.append('a', 'never acknowledged');
  log.append('b', 'never acknowledged');
  await log.durable();
  const after = new MemoryDisk(whole.files);
  const [path, full] = [...after.files][0] ?? assert.fail();
  eraseMark(full);
  const start = before.files.get(path) ?? assert.fail();
  const changed = [...full.keys()].filter((at) => full[at] !== start[at]);
  for (const tornAt of changed) {
    for (const half of ['first half', 'second half'] as const) {
      const disk = new MemoryDisk(after.files);
      const torn = disk.files.get(path) ?? assert.fail();
      if (half === 'first half') start.copy(torn, tornAt, tornAt);
      else start.copy(torn, 0, 0, tornAt + 1);
      const isUntouched = torn.equals(start);
      const { log: next, wal, records, discarded } = await open(disk);
      assert.deepEqual(records, { a: ['acknowledged'] });
      if (isUntouched) assert.deepEqual(discarded, []);
      else if (half === 'first half' && tornAt > (changed[0] ?? 0) + BATCH_HEAD_BYTES)
        assert.deepEqual(discarded, [path]);
      next.append('a', 'next');
      await wal.close();
      assert.deepEqual((await open(disk)).records, { a: ['acknowledged', 'next'] });
    }
  }
});

test('corruption of the last record is detected as soon as it is acknowledged, also under load', async () => {
  const disk = new MemoryDisk();
  const { log, wal } = await open(disk);
  for (let count = 1; count <= 100; count += 1) {
    log.append('a', `record ${count}.`);
    await log.durable();
    const killed = new MemoryDisk(disk.files);
    const segment = [...killed.files.values()].findLast((bytes) => bytes.includes(`record ${count}.`)) ?? assert.fail();
    segment.write('X', segment.lastIndexOf(`record ${count}.`));
    await assert.rejects(open(killed), { code: 'walCorrupt' }, `record ${count}`);
  }
  await wal.close();
});

test('a complete last batch without its end mark causes no warning, even in a recycled file', async () => {
  const disk = new MemoryDisk();
  const { log, wal } = await open(disk);
  for (const bytes of disk.files.values()) bytes.fill(0xaa, SEGMENT_HEADER_BYTES);
  log.append('a', 'whole');
  await log.durable();
  const killed = new MemoryDisk(disk.files);
  for (const bytes of killed.files.values()) eraseMark(bytes);
  const again = await open(killed);
  assert.deepEqual([again.records, again.discarded], [{ a: ['whole'] }, []]);
  await Promise.all([wal.close(), again.wal.close()]);
});

for (const ending of ['closed', 'killed'] as const) {
  test(`a bit that flips anywhere in a log that was ${ending} is noticed or changes nothing`, async () => {
    const { disk, expected } = await smallLog(ending);
    let refused = 0;
    for (const { damaged, where } of eachFlip(disk)) {
      const records = await recordsOrDamage(damaged);
      if (records === null) refused += 1;
      else assert.deepEqual(records, expected, where);
    }
    assert.ok(refused > 1500, `${refused} refused`);
  });
}

test('a missing segment is noticed, unless it is an empty one', async () => {
  const { disk, expected } = await smallLog('closed');
  let noticed = 0;
  for (const path of disk.files.keys()) {
    const damaged = new MemoryDisk(disk.files);
    damaged.files.delete(path);
    const records = await recordsOrDamage(damaged);
    if (records === null) noticed += 1;
    else assert.deepEqual(records, expected);
  }
  assert.ok(noticed >= disk.files.size - 1 && noticed >= 2, `${noticed} of ${disk.files.size} noticed`);
});

test('corruption is reported with its location and the remedy', async () => {
  const { disk } = await smallLog('closed');
  const path = [...disk.files.keys()][0] ?? assert.fail();
  const bytes = disk.files.get(path) ?? assert.fail();
  bytes[SEGMENT_HEADER_BYTES + 60] = (bytes[SEGMENT_HEADER_BYTES + 60] ?? 0) ^ 1;
  await assert.rejects(open(disk), (error) => {
    assert.ok(error instanceof WalCorruptError);
    assert.equal(error.code, 'walCorrupt');
    assert.match(
      error.message,
      /"wal\/\d+.wal" at byte 41\d\d: the record's checksum is [0-9a-f]{8}, expected [0-9a-f]{8}/,
    );
    assert.match(error.message, /restore a single-member store/);
    assert.match(error.message, /start a replacement member.*'coterie serve --join HOST:PORT --replace NAME'/);
    return true;
  });
});

test('the log of another node is refused', async () => {
  const { disk } = await smallLog('closed');
  await assert.rejects(open(disk, { owner: 'cluster/other' }), /belongs to another node or another cluster/);
});

/** Makes a log of some segments; the last write is one record of process `a`. */
async function smallLog(
  ending: 'closed' | 'killed',
): Promise<{ disk: MemoryDisk; expected: { a: string[]; b: string[] } }> {
  const disk = new MemoryDisk();
  const { log, wal } = await open(disk);
  const expected: { a: string[]; b: string[] } = { a: [], b: [] };
  for (let index = 0; index < 24; index += 1) {
    const process = index % 3 === 0 ? 'b' : 'a';
    const record = `record ${index} ${'z'.repeat(index * 2)}`;
    expected[process].push(record);
    log.append(process, record);
    await log.durable();
    if (index === 10) {
      expected.b = ['b, compacted'];
      log.checkpoint('b', ['b, compacted']);
    }
  }
  await log.durable();
  if (ending === 'closed') await wal.close();
  else await turn(); // lets the work that directly follows an acknowledgement run
  return { disk: new MemoryDisk(disk.files), expected };
}

function* eachFlip(disk: MemoryDisk): Generator<{ damaged: MemoryDisk; where: string }> {
  for (const [path, bytes] of disk.files) {
    for (let at = 0; at < bytes.length; at += 1) {
      // Skip the interior of zero runs, where every offset behaves alike.
      if (bytes.subarray(Math.max(0, at - 40), at + 40).every((byte) => byte === 0)) continue;
      const damaged = new MemoryDisk(disk.files);
      const target = damaged.files.get(path) ?? assert.fail();
      target[at] = (target[at] ?? 0) ^ (1 << (at % 8));
      yield { damaged, where: `${path} at byte ${at}` };
    }
  }
}

async function recordsOrDamage(disk: MemoryDisk): Promise<Record<string, string[]> | null> {
  try {
    const { live } = await recover(disk, 'wal', crc32(OWNER));
    return textsOf([...live].map(([process, { records }]) => [process, records]));
  } catch (error) {
    if (error instanceof WalCorruptError) return null;
    throw error;
  }
}

/** Logs strings. */
class TextLog {
  durablePosition = 0;
  readonly #wal: () => Wal;
  readonly #failure = Promise.withResolvers<WalWriteError>();
  readonly #full = Promise.withResolvers<void>();
  #waiting: { position: number; resolve: () => void }[] = [];
  #last = 0;

  constructor(wal: () => Wal) {
    this.#wal = wal;
  }

  get full(): Promise<void> {
    return this.#full.promise;
  }

  get failed(): Promise<WalWriteError> {
    return this.#failure.promise;
  }

  append(process: string, text: string): void {
    this.#last = this.#wal().append(process, Buffer.from(text));
  }

  checkpoint(process: string, texts: readonly string[]): void {
    this.#last = this.#wal().checkpoint(
      process,
      texts.map((text) => [Buffer.from(text)]),
    );
  }

  durable(): Promise<void> {
    if (this.#last <= this.durablePosition) return Promise.resolve();
    return new Promise((resolve) => this.#waiting.push({ position: this.#last, resolve }));
  }

  onDurable(position: number): void {
    this.durablePosition = position;
    for (const waiting of this.#waiting) if (waiting.position <= position) waiting.resolve();
    this.#waiting = this.#waiting.filter((waiting) => waiting.position > position);
  }

  onFull(): void {
    this.#full.resolve();
  }

  onFailed(error: WalWriteError): void {
    this.#failure.resolve(error);
  }
}

async function open(
  disk: MemoryDisk,
  { owner = OWNER, segmentBytes = SEGMENT_BYTES } = {},
): Promise<{ log: TextLog; wal: Wal; records: Record<string, string[]>; discarded: string[] }> {
  const discarded: string[] = [];
  let wal: Wal | null = null;
  const log = new TextLog(() => wal ?? assert.fail());
  const opened = await Wal.open({
    directory: 'wal',
    owner,
    disk,
    segmentBytes,
    onDurable: (position) => log.onDurable(position),
    onFull: () => log.onFull(),
    onTailDiscarded: ({ file }) => discarded.push(file),
    onFailed: (error) => log.onFailed(error),
  });
  wal = opened.wal;
  return { log, wal, records: textsOf(opened.records), discarded };
}

function textsOf(records: Iterable<readonly [string, readonly Uint8Array[]]>): Record<string, string[]> {
  return Object.fromEntries(
    Array.from(records, ([process, all]) => [process, all.map((one) => `${Buffer.from(one)}`)]),
  );
}

function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
