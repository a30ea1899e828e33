import assert from 'node:assert/strict';
import { test } from 'node:test';
import { refuse } from '../../api/refusal.ts';
import { checkLeases } from '../../health/capacity.ts';
import { FindingLog } from './finding-log.ts';

test('the log warns once while the leases hover around 80% of their limit, and again at the limit', () => {
  const logged = [];
  const log = new FindingLog((_, fields) => logged.push([fields?.level, fields?.event, fields?.leases]));
  for (const leases of [undefined, 79_999, 80_000, 79_000, 80_001, 100_000, 99_999, 100_000])
    log.check([...checkLeases({ statuses: [{ leases }] })]);
  assert.deepEqual(logged, [
    ['warn', 'nearLeaseLimit', 80_000],
    ['error', 'nearLeaseLimit', 100_000],
  ]);
});

test('the lease count is reported as a note from 80% of the limit and as a problem at the limit, even if one member omits it', () => {
  const found = [79_999, 80_000, 99_999, 100_000].map((leases) =>
    Array.from(checkLeases({ statuses: [{}, { leases }] }), ({ level, code }) => `${level} ${code}`).join(),
  );
  assert.deepEqual(found, ['', 'note nearLeaseLimit', 'note nearLeaseLimit', 'problem tooManyLeases']);
});

test('the error at the limit does not advise revoking leases, which running clients may be about to use', () => {
  const { message } = refuse('tooManyLeases');
  assert.match(message, /one long-lived client or use shorter TTLs/);
  assert.doesNotMatch(message, /revoke/);
});
