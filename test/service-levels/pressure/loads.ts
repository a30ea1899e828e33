/** The loads of the pressure tests, and their measurements. */
import { type Call, REGIONS, Regions, type Setting } from './regions.ts';

export const MEGABYTE = new Uint8Array(1e6);
const SECONDS = 10;
/** Time after the last call within which behaviour must return to normal. */
const RECOVERY_MS = 3_000;

export interface PressureLoad {
  readonly prepare?: (regions: Regions) => Promise<unknown>;
  /** Applies any pressure other than slow links, and returns a function that removes it. */
  readonly press?: (regions: Regions) => () => void;
  readonly run: (regions: Regions) => Promise<Call[]>;
  /** Number of successful calls that the links allow during the load, if that is fewer than the load offers. */
  readonly capacity?: number;
  /** Number of the bystander client's small writes that may fail because they queue behind large ones. Default: 0. */
  readonly bystanderErrorsMax?: number;
}

const putLarge = ({ stores }: Regions) => stores.b.put('a/large', MEGABYTE);
const getLarge = ({ stores }: Regions) => stores.b.get('a/large');
/** Megabytes that a link of 25 Mbit/s carries in a second. */
export const LINK_RATE = 25 / 8;

export const LOADS = {
  'small writes': {
    run: (regions) => regions.offer(10, SECONDS, (turn) => regions.stores[REGIONS[turn % 3]].put(`k/${turn}`, 'x')),
  },
  'a 1 MB put a second': { run: (regions) => regions.offer(1, SECONDS, () => putLarge(regions)) },
  'a 1 MB get a second': { prepare: putLarge, run: (regions) => regions.offer(1, SECONDS, () => getLarge(regions)) },
  'five 1 MB puts at once': { run: (regions) => regions.offer(500, 0.01, () => putLarge(regions)) },
  'a 1 MB put a second on slow disks': {
    press: ({ deployment: { simulation } }) => {
      const ends = REGIONS.map((member) => simulation.slowDisk(member, 100));
      return () => {
        for (const end of ends) end();
      };
    },
    run: (regions) => regions.offer(1, SECONDS, () => putLarge(regions)),
  },
  'fifty callers on one key': {
    run: (regions) => regions.offer(50, 4, (turn) => regions.stores[REGIONS[turn % 3]].increment('k/counter')),
  },
  'puts at three times the capacity': {
    run: (regions) => regions.offer(3 * LINK_RATE, SECONDS, () => putLarge(regions)),
    capacity: LINK_RATE * SECONDS,
  },
  'puts from all regions at three times the capacity': {
    run: (regions) =>
      regions.offer(3 * LINK_RATE, SECONDS, (turn) => regions.stores[REGIONS[turn % 3]].put('a/large', MEGABYTE)),
    capacity: LINK_RATE * SECONDS,
    bystanderErrorsMax: 1,
  },
  'puts from thirty clients at three times the capacity': {
    run: (regions) => {
      const stores = Array.from({ length: 30 }, () => regions.deployment.addInstance().store);
      return regions.offer(3 * LINK_RATE, SECONDS, (turn) => stores[turn % 30].put('a/large', MEGABYTE));
    },
    capacity: LINK_RATE * SECONDS,
    // Over five seeds, between zero and four writes failed, in either read mode.
    bystanderErrorsMax: 1,
  },
  'gets at three times the capacity': {
    prepare: putLarge,
    run: (regions) => regions.offer(3 * LINK_RATE, SECONDS, () => getLarge(regions)),
    capacity: LINK_RATE * SECONDS,
  },
} satisfies Record<string, PressureLoad>;

/**
 * Runs a load alongside a bystander client, which makes a small write every second. Without slow links, this is the
 * baseline run.
 */
export function measure(setting: Setting, load: PressureLoad) {
  return Regions.run(setting, async (regions) => {
    const { deployment, stores } = regions;
    const writeSmall = (seconds: number) => regions.offer(1, seconds, () => stores.c.put('a/small', 'x'));
    await load.prepare?.(regions);
    const before = await writeSmall(2);
    const { elections } = deployment.meter;
    const endPressure = setting.links === null ? undefined : load.press?.(regions);
    let [calls, bystander]: Call[][] = [[], []];
    const cost = await deployment.meter.count(async () => {
      [calls, bystander] = await Promise.all([load.run(regions), writeSmall(SECONDS)]);
    });
    endPressure?.();
    await deployment.sleep(RECOVERY_MS);
    const after = await writeSmall(2);
    const successes = calls.filter(({ error }) => error === null).length;
    return {
      successes,
      errors: errorsOf(calls),
      bystanderErrors: errorsOf([...bystander, ...after]),
      bytesPerSuccess: cost.bytes / successes,
      writesPerSuccess: cost.writes / successes,
      elections: deployment.meter.elections - elections,
      slowestMs: { before: slowestMs(before), during: slowestMs(calls), after: slowestMs(after) },
    };
  });
}

function errorsOf(calls: readonly Call[]): string[] {
  return calls.flatMap(({ error }) => error ?? []);
}

function slowestMs(calls: readonly Call[]): number {
  return Math.max(...calls.map(({ startMs, endMs }) => endMs - startMs));
}
