import assert from 'node:assert/strict';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { open } from '../../src/exports/coterie.ts';
import { passHours } from '../../src/store/server/closed-time/clock-file.fixture.ts';
import { ageSamples } from '../../src/store/server/maintenance/retention.fixture.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { assertLevelsOff, HOUR_MS, runService } from './service.ts';

const INTERVAL_HOURS = 6;
/** The log has at most three segments of 16 MiB. */
const OTHER_BYTES_MAX = 50 * 2 ** 20;
const VISITORS = 20;
const VISITS_EACH = 25;

function directoryBytes(directory: string): number {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  return files.reduce((sum, { parentPath, name }) => sum + statSync(join(parentPath, name)).size, 0);
}

/** Returns the size of the data file. */
async function runOnce(directory: string): Promise<number> {
  await using store = await open(directory);
  await runService(store, async (visit) => {
    const visitRepeatedly = async () => {
      for (let count = 0; count < VISITS_EACH; count += 1) await visit();
    };
    await Promise.all(Array.from({ length: VISITORS }, visitRepeatedly));
  });
  return (await store.status()).storageBytes;
}

test('with default settings, the files of a program that runs every six hours level off within a week', async (t) => {
  const directory = temporaryDirectory(t);
  const peaks = [];
  for (let day = 0; day < 7; day += 1) {
    let peak = 0;
    for (let hour = 0; hour < 24; hour += INTERVAL_HOURS) {
      peak = Math.max(peak, await runOnce(directory));
      const otherBytes = directoryBytes(directory) - peak;
      assert(otherBytes < OTHER_BYTES_MAX, `the other files have ${otherBytes} bytes on day ${day}`);
      passHours(directory, INTERVAL_HOURS);
      ageSamples(directory, INTERVAL_HOURS * HOUR_MS);
    }
    peaks.push(peak);
  }
  assertLevelsOff('the size of the data file', peaks, 0.15);
});
