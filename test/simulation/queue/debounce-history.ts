/** The actual history of each debounce key's values, rebuilt from the store's changes. */
import assert from 'node:assert/strict';
import type { Change } from '../../../src/exports/coterie.ts';
import { QUEUE } from './history.ts';

export interface DebouncedValue {
  readonly key: string;
  readonly producer: string;
  /** Serial number, which increases with each call. */
  readonly serial: number;
}

/** A value that was stored as the body of a job. */
export interface StoredValue extends DebouncedValue {
  readonly id: string;
  readonly revision: number;
  isClaimed: boolean;
}

const JOB_KEY = /^(body|x\/(?:waiting|delayed|active|failed|blocked))\/(?:.*\/)?(debounce:([^:]+):\w+)$/;

export class DebounceHistory {
  /** The stored values, in revision order. */
  readonly values: StoredValue[] = [];
  revision = 0;
  /** The debounce key and the state of each job in the queue, by its state key. */
  readonly #jobs = new Map<string, { readonly key: string; readonly state: string }>();

  get unfinished(): string[] {
    return [...this.#jobs].filter(([, { state }]) => state !== 'x/failed').map(([stateKey]) => stateKey);
  }

  /** Applies the changes of one transaction. */
  apply(changes: readonly Change[]): void {
    for (const { keyText, kv, revision } of changes) {
      this.revision = revision;
      const [, state, id, key] = JOB_KEY.exec(keyText.slice(`queue/${QUEUE}/`.length)) ?? [];
      if (id === undefined) continue;
      if (state === 'body') {
        if (kv !== null) this.values.push({ ...(kv.json() as DebouncedValue), id, revision, isClaimed: false });
      } else if (kv === null) this.#jobs.delete(keyText);
      else {
        this.#jobs.set(keyText, { key, state });
        if (state === 'x/active' && kv.version === 1) this.#claim(id, key);
      }
    }
    for (const [key, jobs] of Map.groupBy(this.#jobs.values(), (job) => job.key)) {
      const states = jobs.map(({ state }) => state);
      const blocked = states.filter((state) => state === 'x/blocked').length;
      const admitted = states.filter((state) => state !== 'x/blocked' && state !== 'x/failed').length;
      assert.ok(admitted <= 1 && blocked <= 1, `at ${this.revision}, ${key} has too many jobs: ${states}`);
    }
  }

  #claim(id: string, key: string): void {
    const value = this.values.findLast((each) => each.id === id) ?? assert.fail(`${id} was claimed without a value`);
    const newer = this.values.find((each) => each.key === key && each.isClaimed && each.revision > value.revision);
    assert.ok(newer === undefined, `at ${this.revision}, stale value ${value.serial} runs after ${newer?.serial}`);
    value.isClaimed = true;
  }
}
