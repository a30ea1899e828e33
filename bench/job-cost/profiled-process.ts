/** Preloaded with `--import`. One SIGUSR2 starts a CPU profile of the main thread, and the next writes it to `PROFILE_FILE`. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { Session } from 'node:inspector/promises';

const file = process.env['PROFILE_FILE'] ?? assert.fail('PROFILE_FILE must be set');
let session: Session | null = null;

process.on('SIGUSR2', async () => {
  if (session === null) {
    session = new Session();
    session.connect();
    await session.post('Profiler.enable');
    await session.post('Profiler.start');
  } else {
    const { profile } = await session.post('Profiler.stop');
    writeFileSync(file, JSON.stringify(profile));
  }
});
