import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytes } from '../../../../test/support/values.ts';
import { REMOTE_PAGE_ROWS_MIN, setDiskWaitDetector } from '../../../kernel/disk-waits.ts';
import { MemoryStorage } from '../../../kernel/storage/memory-storage.ts';
import { spanOf } from '../../api/span.ts';
import { execute } from '../../machine/execute.fixture.ts';
import { ROWS } from '../../machine/mvcc/row.ts';
import { EVERYTHING, put } from '../../machine/requests.ts';
import { CoreMachine } from '../core/machine.ts';
import { readHistoryPage } from './rows.ts';

test('a disk wait ends a page of history early, but pages do not shrink to one row each', (t) => {
  const machine = new CoreMachine(new MemoryStorage());
  for (let index = 0; index < 100; index += 1) execute(machine, put(bytes(`key ${index}`), bytes('value')));
  const query = { span: spanOf(EVERYTHING), from: ROWS, revision: machine.versions.revision };
  const whole = readHistoryPage(machine, query);
  t.after(() => setDiskWaitDetector(undefined));
  setDiskWaitDetector(() => true);
  const first = readHistoryPage(machine, query);
  assert.equal(first.rows.length, REMOTE_PAGE_ROWS_MIN);
  setDiskWaitDetector(undefined);
  assert.deepEqual([...first.rows, ...readHistoryPage(machine, { ...query, from: first.to }).rows], whole.rows);
});
