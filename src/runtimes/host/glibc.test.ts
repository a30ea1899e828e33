import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dataFileMappings } from './glibc.ts';

test('only shared, read-only mappings of a data file are found', () => {
  const maps = [
    '1000-2000 rw-p 00000000 00:00 0                          [heap]',
    '2000-3000 r--s 00000000 fe:00 11                         /my data/storage/data.mdb',
    '3000-4000 rw-s 00000000 fe:00 12                         /my data/storage/lock.mdb',
    '4000-5000 rw-p 00000000 fe:00 11                         /my data/storage/data.mdb',
    '5000-6000 r--s 00000000 fe:00 13                         /my data/storage/data.mdb (deleted)',
    '6000-7000 r--s 00000000 fe:00 14                         /other',
    '7f0000000000-7f0000001000 r--s 00000000 fe:00 11         /my data/storage/data.mdb',
  ];
  assert.deepEqual(dataFileMappings(maps.join('\n')), [
    { start: 0x2000n, end: 0x3000n, path: '/my data/storage/data.mdb' },
    { start: 0x7f00_0000_0000n, end: 0x7f00_0000_1000n, path: '/my data/storage/data.mdb' },
  ]);
});
