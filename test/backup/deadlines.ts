/** Helpers for stores whose replicated clocks differ by days, and for checking their keys' remaining TTLs. */
import assert from 'node:assert/strict';
import { runRecorded } from '../../src/cli/recorded-terminal.fixture.ts';
import { DAY_MS } from '../../src/kernel/duration.ts';
import { fromByteString, toByteString } from '../../src/store/api/byte-string.ts';
import { CLOCK_ID, ttlId } from '../../src/store/api/deadline.ts';
import { LeaseGrantRequest, LeaseTimeToLiveRequest } from '../../src/store/api/lease_pb.ts';
import { restore } from '../../src/store/backup/restore/restore-directory.ts';
import { connectBackend } from '../../src/store/client/connection.ts';
import { EVERYTHING, put, range, txn } from '../../src/store/machine/requests.ts';
import { retentionRow } from '../../src/store/machine/retention-row.ts';
import { LONG_TIMEOUT, serveMember } from '../../src/store/server/served.fixture.ts';
import { pathsIn, temporaryDirectory } from '../support/temporary-directory.ts';

export const newPath = pathsIn(temporaryDirectory());
/** The longest that a test may take between a write and its check. */
const TEST_SECONDS = 120;
export const TTL_SECONDS = { hour: 3_600, 'hour/index': 3_600, month: 30 * 86_400 };

export const set = (key, lease = 0n) => put(fromByteString(key), fromByteString('v'), { lease });
export const grant = (id, ttlSeconds) => LeaseGrantRequest.of({ id, ttlSeconds });

export async function coterie(...words) {
  const { code, stdout, stderr } = await runRecorded(words);
  assert.equal(code, 0, stderr);
  return stdout;
}

/** Sends the requests in order, and returns the last response. */
export async function send({ address }, ...requests) {
  const backend = connectBackend([address], LONG_TIMEOUT);
  try {
    let response = null;
    for (const request of requests) {
      response = await backend.call(request, undefined);
      assert.notEqual(response.type, 'refused', response.message);
    }
    return response;
  } finally {
    await backend.close();
  }
}

/** Serves an empty store whose replicated clock starts at this day. */
export async function serveAtDay(day, { hasDeadlines = true } = {}) {
  const directory = newPath();
  async function* pages() {
    if (hasDeadlines) yield [retentionRow('all')];
  }
  const places = { members: new Map([['a', null]]), directories: new Map([['a', directory]]) };
  await restore({ id: directory, timeMs: day * DAY_MS, pages }, { ...places, revision: 1 });
  const served = { ...(await serveMember({ directory })), directory };
  assert.equal((await clockOf(served)) !== null, hasDeadlines);
  return served;
}

export async function clockOf(server) {
  return (await send(server, LeaseTimeToLiveRequest.of({ id: CLOCK_ID }))).clock;
}

/** Writes the keys of `TTL_SECONDS`, and one without a TTL. Returns the last revision. */
export async function writeKeys(server) {
  const expiring = (key) => set(key, ttlId(1_000 * TTL_SECONDS[key]));
  const entry = txn([], [expiring('hour'), expiring('hour/index')]);
  return (await send(server, entry, expiring('month'), set('plain'))).revision;
}

/** Returns the id of each key's lease, and the seconds that it has left. */
export async function leasesOf(server) {
  const found = {};
  for (const { key, lease: id } of (await send(server, range(EVERYTHING.key, EVERYTHING))).kvs) {
    const time = id === 0n ? null : await send(server, LeaseTimeToLiveRequest.of({ id }));
    found[toByteString(key)] = { id, seconds: time?.ttlSeconds ?? null };
  }
  return found;
}

export function assertLeft({ seconds }, expected) {
  const isRight = seconds >= expected - TEST_SECONDS && seconds <= ((expected + 1) * 17) / 16;
  assert(isRight, `${seconds} s are left, expected ${expected} s and at most a sixteenth more`);
}

/** Checks that the keys of `writeKeys` have leases in place of their deadlines. */
export async function assertConverted(server) {
  const leases = await leasesOf(server);
  for (const [key, seconds] of Object.entries(TTL_SECONDS)) {
    assert(leases[key].id > 0n, `${key} has the lease ${leases[key].id}`);
    assertLeft(leases[key], seconds);
  }
  assert.equal(leases.hour.id, leases['hour/index'].id);
  assert.equal(leases.plain.id, 0n);
  assert.notEqual((await clockOf(server))?.isUsed, true);
  return leases;
}

export async function serveRestored(source, ...flags) {
  const directory = newPath();
  const printed = await coterie('restore', source, '--data', directory, '--name', 'a', ...flags);
  return { ...(await serveMember({ directory })), printed };
}

export async function backUp({ address }) {
  const file = newPath();
  await coterie('backup', file, '--endpoints', address);
  return file;
}
