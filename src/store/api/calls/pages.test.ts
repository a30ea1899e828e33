import assert from 'node:assert/strict';
import { describe, it, test } from 'node:test';
import { RangeRequest } from '../kv_pb.ts';
import { refuse } from '../refusal.ts';
import { PageSize, readPages } from './pages.ts';

const MIB = 1 << 20;

describe('the adaptive page size', () => {
  it('grows to its maximum while values are small', () => {
    const size = new PageSize();
    const sizes = [size.keys];
    for (let page = 0; page < 3; page += 1) {
      size.adapt(kvs(size.keys, 10));
      sizes.push(size.keys);
    }
    assert.deepEqual(sizes, [16, 128, 512, 512]);
  });

  it('targets 4 MiB per page, with at least one key', () => {
    const size = new PageSize();
    size.adapt(kvs(16, MIB - 1));
    assert.equal(size.keys, 4);
    size.adapt(kvs(4, 9 * MIB));
    assert.equal(size.keys, 1);
    size.adapt([]);
    assert.equal(size.keys, 1);
  });

  it('never exceeds the requested maximum', () => {
    const size = new PageSize(3);
    assert.equal(size.keys, 3);
    size.adapt(kvs(3, 1));
    assert.equal(size.keys, 3);
    assert.equal(size.shrink(), false);
  });

  it('resets to the initial size after a failed read, and then reports that it cannot shrink further', () => {
    const size = new PageSize();
    assert.equal(size.shrink(), false);
    size.adapt(kvs(16, 1));
    assert.equal(size.shrink(), true);
    assert.equal(size.keys, 16);
    assert.equal(size.shrink(), false);
  });
});

function kvs(count: number, bytes: number): Parameters<PageSize['adapt']>[0] {
  return new Array(count).fill({ key: new Uint8Array(1), value: new Uint8Array(bytes) });
}

for (const isCompactedMeanwhile of [false, true]) {
  test(`a read continues one key at a time if two values exceed the size limit${isCompactedMeanwhile ? ', after a compaction' : ''}`, async () => {
    const value = new Uint8Array(5 << 20);
    const all = Array.from({ length: 30 }, (_, at) => ({ key: Uint8Array.of(at + 1), value, modRevision: 1 }));
    const read = async ({ key, limit, revision, minModRevision }) => {
      if (isCompactedMeanwhile && revision > 0) return refuse('compacted');
      const rest = all.filter((kv) => Buffer.compare(kv.key, key) >= 0);
      const kvs = minModRevision > 1 ? [] : rest.slice(0, limit);
      if (kvs.length > 1) return refuse('requestTooLarge');
      return { type: 'range', revision: 1, kvs, more: rest.length > 1, count: rest.length };
    };
    const whole = RangeRequest.of({ key: Uint8Array.of(1), end: Uint8Array.of(255) });
    const pages = await Array.fromAsync(readPages(whole, new PageSize(), read));
    assert.deepEqual(
      pages.flatMap(({ kvs, code }) => kvs?.length ?? code),
      all.map(() => 1),
    );
  });
}
