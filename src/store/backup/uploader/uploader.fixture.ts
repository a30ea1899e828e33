/** An uploader of a member in this process, with a clock that the test moves, and a plain reader of its chains. */
import assert from 'node:assert/strict';
import { eventually, until } from '../../../../test/support/until.ts';
import { fromByteString, toByteString } from '../../api/byte-string.ts';
import type { StoreRequest } from '../../api/command_pb.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import { isRefused } from '../../api/refusal.ts';
import type { ResponseTo } from '../../api/response.ts';
import { EVERYTHING, put, range } from '../../machine/requests.ts';
import type { Member } from '../../server/api.ts';
import { LONG_TIMEOUT } from '../../server/served.fixture.ts';
import type { Manifest, Segment } from '../continuous/format.ts';
import { type Chain, listChains } from '../continuous/layout.ts';
import type { Destination } from '../destinations/destination.ts';
import { followMember } from './member-store.ts';
import type { UploaderClock } from './timing.ts';
import { Uploader, type UploaderOptions } from './uploader.ts';

export const NO_SIGNAL: AbortSignal = new AbortController().signal;
const SHORT_DELAY_MS = 2_000;
const TICK_MS = 5;

/** A test clock that stands still until `advance`. Short timers fire by themselves, so probes and retries continue. */
export class TestClock implements UploaderClock {
  #nowMs = Date.UTC(2027, 2, 1);
  readonly #pendingDelaysMs = new Map<unknown, number>();

  wallMs(): number {
    return this.#nowMs;
  }

  elapsedMs(): number {
    return this.#nowMs;
  }

  advance(ms: number): void {
    this.#nowMs += ms;
  }

  get pendingDelaysMs(): number[] {
    return [...this.#pendingDelaysMs.values()];
  }

  /**
   * Waits until `count` timers with this delay are pending. Call it before `advance`, which does not fire timers that
   * start later.
   */
  async untilTimerOf(delayMs: number, count = 1): Promise<void> {
    const pending = (): number => this.pendingDelaysMs.filter((ms) => ms === delayMs).length;
    await eventually(() => pending() >= count, `${count} timers of ${delayMs} ms`);
  }

  after(delayMs: number, call: () => void): () => void {
    const dueMs = this.#nowMs + delayMs;
    const timer = setInterval(() => {
      if (delayMs > SHORT_DELAY_MS && this.#nowMs < dueMs) return;
      cancel();
      call();
    }, TICK_MS);
    const cancel = (): void => {
      clearInterval(timer);
      this.#pendingDelaysMs.delete(timer);
    };
    this.#pendingDelaysMs.set(timer, delayMs);
    return cancel;
  }
}

export class TestUploader extends Uploader {
  readonly warnings: string[];

  constructor(member: Member, destination: Destination, clock: UploaderClock, options: Partial<UploaderOptions> = {}) {
    const warnings: string[] = [];
    const onWarning = (code: string, message: string): void => void warnings.push(`${code}: ${message}`);
    super({ store: followMember(member), destination, clock, onWarning, ...options });
    this.warnings = warnings;
  }

  async reaches(revision: number): Promise<void> {
    await eventually(() => (this.status().revision ?? 0) >= revision, `the backup of revision ${revision}`);
  }

  async warns(pattern: RegExp): Promise<void> {
    await until(
      () => this.warnings.find((warning) => pattern.test(warning)),
      () => `no warning matches ${pattern}: ${this.warnings.join('; ')}`,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close(0);
  }
}

export async function call<Request extends StoreRequest>(
  member: Member,
  request: Request,
): Promise<ResponseTo<Request>> {
  const response = await member.call(request, LONG_TIMEOUT);
  if (isRefused(response)) assert.fail(response.message);
  return response;
}

/** Puts a key, and returns the revision. */
export async function write(member: Member, key: string, value = key): Promise<number> {
  return (await call(member, put(fromByteString(key), fromByteString(value)))).revision;
}

export async function openChains(destination: Destination): Promise<Chain[]> {
  const chains = await Promise.all((await listChains(destination, NO_SIGNAL)).map((folder) => folder.open()));
  return chains.filter((chain) => chain !== null);
}

export async function readSegments(chain: Chain): Promise<Segment[]> {
  const numbers = (await Array.fromAsync(chain.folder.listSegments())).flat();
  return Promise.all(numbers.map((number) => chain.readSegment(number)));
}

export async function readManifests(chain: Chain): Promise<Manifest[]> {
  return Promise.all((await chain.folder.listManifests()).map((backup) => chain.readManifest(backup)));
}

const describeVersion = ({ key, value, ...numbers }: KeyValue): string =>
  [
    toByteString(key),
    toByteString(value),
    numbers.createRevision,
    numbers.modRevision,
    numbers.version,
    numbers.lease,
  ].join();

/** Checks that each of a chain's full backups, with the segments after it, gives the member's current keys. */
export async function assertChainEquals(chain: Chain | undefined, member: Member): Promise<void> {
  assert(chain !== undefined, 'the chain exists');
  const expected = (await call(member, range(EVERYTHING.key, EVERYTHING))).kvs.map(describeVersion).sort();
  const manifests = await readManifests(chain);
  assert.notEqual(manifests.length, 0, 'the chain has a full backup');
  for (const manifest of manifests)
    assert.deepEqual((await replay(chain, manifest)).map(describeVersion).sort(), expected);
}

async function replay(chain: Chain, manifest: Manifest): Promise<KeyValue[]> {
  const keys = new Map<string, KeyValue>();
  const apply = (change: Uint8Array): void => {
    const kv = KeyValue.decode(change);
    if (kv.version === 0) keys.delete(toByteString(kv.key));
    else keys.set(toByteString(kv.key), kv);
  };
  for (let part = 1; part <= manifest.parts; part += 1)
    (await chain.readPart(manifest.backup, part)).keys.forEach(apply);
  const segments = (await readSegments(chain)).filter(({ number }) => number >= manifest.firstSegment);
  let incomplete: Uint8Array[] = [];
  for (const [at, { number, commits, previousRevision }] of segments.entries()) {
    assert.equal(number, manifest.firstSegment + at);
    if (at > 0) assert.equal(previousRevision, segments[at - 1]?.position.revision);
    for (const { revision, offset, changes, isComplete } of commits) {
      if (revision <= manifest.revision) continue;
      incomplete = offset === 0 ? [] : incomplete;
      assert.equal(offset, incomplete.length);
      incomplete.push(...changes);
      if (isComplete) incomplete.forEach(apply);
    }
  }
  return [...keys.values()];
}
