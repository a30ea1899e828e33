import { readWriteSetOf } from '../../api/read-write-set.ts';
import { owns, type Shard } from '../../api/shard.ts';
import { batchLength, decodeBatch } from '../formats/command-batch.ts';
import { groupCommandV6, groupQueryV6 } from '../formats/requests.ts';
import { decodeEnvelope, decodeRequest, type GroupCommand, type GroupQuery } from '../messages.ts';
import type { GroupMachine } from '../shard/machine.ts';
import type { GroupUsage } from './messages.ts';
import type { Settings } from './settings.ts';
import { chooseBounds, isWorthSplitting, type Sample, sampleSizes } from './split-points.ts';

const SAMPLES_PER_PERIOD = 128;
/**
 * Used to choose which requests to sample. Multiples of the golden ratio are evenly spread modulo 1, so a periodic
 * request pattern does not bias the sample.
 */
const GOLDEN_RATIO = 0.6180339887498949;

/**
 * Measures a group's request rate on its leader, and finds a key at which to split the shard. It samples keys only
 * while the rate exceeds the `splitLoad` setting.
 */
export class LoadSampler {
  requests = 0;
  sinceMs = 0;
  /** Fraction of requests to sample, from 0 to 1. */
  sampleRate = 0;
  keys: string[] = [];
  /**
   * Median of the keys requested in the previous measuring period. It becomes the split point only if the next period's
   * requests also fall on both sides of it. This rules out append-only workloads, which a split would not help.
   */
  median: string | null = null;
  load = 0;
  splitPoint: GroupUsage['splitPoint'] = null;

  /** Counts an encoded query, a command, or each command of a batch. */
  count(encoded: Uint8Array, shard: Shard): void {
    const first = this.requests + 1;
    this.requests += Math.max(1, batchLength(encoded));
    if (this.sampleRate === 0) return;
    let messages: readonly (GroupCommand | GroupQuery | null)[] | null = null;
    for (let request = first; request <= this.requests && this.keys.length < 4 * SAMPLES_PER_PERIOD; request += 1) {
      if ((request * GOLDEN_RATIO) % 1 >= this.sampleRate) continue;
      messages ??= decodeBatch(encoded) ?? [
        decodeEnvelope(groupCommandV6, encoded) ?? decodeEnvelope(groupQueryV6, encoded),
      ];
      const key = requestedKeys(messages[request - first] ?? null).find((one) => owns(shard, one));
      if (key !== undefined) this.keys.push(key);
    }
  }

  /** Ends a measuring period, and updates `load` and `splitPoint`. */
  measure(
    { splitState, shard, versions }: GroupMachine,
    { reportMs, splitBytes, splitLoad }: Settings,
    nowMs: number,
  ): void {
    const seconds = Math.max(reportMs / 2, nowMs - this.sinceMs) / 1000;
    const maySplit = splitState.phase === 'settled' && shard.partition === null;
    const loads = this.keys.map((key): Sample => [key, 1 / this.sampleRate / seconds]);
    const sizes = maySplit && versions.bytes > splitBytes ? sampleSizes(versions) : [];
    const [middle] = chooseBounds(sizes, 2);
    this.load = Math.round(this.requests / seconds);
    const isBusy = maySplit && this.load > splitLoad;
    const byLoad =
      isBusy && this.median !== null && isWorthSplitting(loads, this.median, splitLoad) ? this.median : null;
    const at = middle !== undefined && isWorthSplitting(sizes, middle, splitBytes) ? middle : byLoad;
    this.splitPoint = at === null ? null : { epoch: shard.epoch, at };
    this.median = chooseBounds(loads, 2)[0] ?? null;
    this.sampleRate = isBusy ? Math.min(1, SAMPLES_PER_PERIOD / this.requests) : 0;
    [this.requests, this.sinceMs, this.keys] = [0, nowMs, []];
  }
}

function requestedKeys(message: GroupCommand | GroupQuery | null): string[] {
  if (message?.type === 'keys') return [message.span.from];
  if (message?.type !== 'write' && message?.type !== 'prepare') return [];
  return readWriteSetOf(decodeRequest(message.body)).keys.map(({ span }) => span.from);
}
