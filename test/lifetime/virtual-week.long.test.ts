import { test } from 'node:test';
import { encode } from '../../src/kernel/data/encode.ts';
import { defineMemberNode } from '../../src/store/server/member/node-definition.ts';
import { connectFrom } from '../../src/store/simulated/client.ts';
import { SimulatedStore } from '../support/simulated-store.ts';
import { assertLevelsOff, HOUR_MS, runService } from './service.ts';

const DAY_MS = 24 * HOUR_MS;
/** A day of these has about 12,000 revisions, which is more than a store always keeps. */
const VISIT_INTERVAL_MS = 60_000;
/** A virtual day takes half a minute of CPU time, and over a minute with shards. */
const OPTIONS = { timeout: 1_800_000 };

class OneMember extends SimulatedStore {
  constructor() {
    super({
      simulation: { seed: 1, network: { fifo: true } },
      initialMembers: ['a'],
      define: defineMemberNode,
      pollMs: 50,
      waitMsMax: DAY_MS,
    });
  }

  /** Counts everything on the member's disk: the rows of all its groups, and its log. */
  get storedBytes(): number {
    const { disk } = this.machines.get('a');
    let bytes = encode([...disk.records().values()]).length;
    for (const storage of disk.storages.values()) {
      for (const [key, value] of storage.entries('', '\uffff')) bytes += key.length + value.length;
    }
    return bytes;
  }
}

/** Deploys the service anew each day, and returns the most bytes that were stored on each day. */
async function serveFor(days: number, member: OneMember): Promise<number[]> {
  const peaks = [];
  for (let day = 0; day < days; day += 1) {
    await using store = connectFrom(member.addMachine(`service-${day}`), ['a']);
    let peak = 0;
    await runService(store, async (visit) => {
      for (let ms = 0; ms < DAY_MS; ms += VISIT_INTERVAL_MS) {
        await visit();
        await member.sleep(VISIT_INTERVAL_MS);
        if (ms % HOUR_MS === 0) peak = Math.max(peak, member.storedBytes);
      }
    });
    peaks.push(peak);
  }
  return peaks;
}

test('with default settings, the bytes that a store needs level off within a week', OPTIONS, async () => {
  const member = new OneMember();
  await member.run(async () => {
    await member.untilLeader();
    assertLevelsOff('stored bytes', await serveFor(7, member), 0.02);
  });
});

test('the bytes of a sharded store level off too', OPTIONS, async () => {
  const member = new OneMember();
  await member.run(async () => {
    await member.grow({ bounds: ['_coterie/r', 't'] });
    assertLevelsOff('stored bytes', await serveFor(4, member), 0.02);
  });
});
