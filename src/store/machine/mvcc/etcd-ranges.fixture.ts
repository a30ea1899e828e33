import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { bytes } from '../../../../test/support/values.ts';
import {
  type DeleteRequest,
  type PutRequest,
  RangeRequest,
  type RangeResponse,
  SortOrder,
  SortTarget,
} from '../../api/kv_pb.ts';
import { EVERYTHING, put, remove } from '../requests.ts';

/**
 * Writes that fill an empty store before the range requests, as revisions 2 to 17. Some keys have equal versions or
 * values.
 */
export const HISTORY: readonly (PutRequest | DeleteRequest)[] = [
  ...['c3', 'a1', 'h2', 'e1', 'b2', 'x1', 'a3', 'd12', 'g', 'a2', 'e2', 'f1', 'g3'].map(([key = '', ...value]) =>
    put(bytes(key), bytes(value.join(''))),
  ),
  remove(bytes('x')),
  ...['b1', 'h3'].map(([key = '', value = '']) => put(bytes(key), bytes(value))),
];
const PAST = 11;

/** Revision filters of the range requests, by their label in the table of expected responses. */
const BOUNDS: Readonly<Record<string, Partial<RangeRequest>>> = {
  'all revisions': {},
  'mod >= 10': { minModRevision: 10 },
  'mod <= 10': { maxModRevision: 10 },
  'create >= 4': { minCreateRevision: 4 },
  'create <= 9': { maxCreateRevision: 9 },
  'mod 6 to 14': { minModRevision: 6, maxModRevision: 14 },
};
const LIMITS = [0, 1, 2, 5, 8];

/**
 * Path of the file with etcd 3.4.23's responses. `test/e2e/etcd/real-etcd.long.test.ts` checks it against etcd, and
 * rewrites it with `--test-update-snapshots`.
 */
export const ETCD_RANGES: string = fileURLToPath(new URL('./etcd-ranges.txt', import.meta.url));

export function etcdRanges(): string {
  return readFileSync(ETCD_RANGES, 'utf8');
}

/**
 * Sends a range request for every sort order, sort target and revision filter. Returns a line for each, with one
 * response per limit.
 */
export async function tableOfRanges(ask: (request: RangeRequest) => Promise<RangeResponse>): Promise<string> {
  const lines = [
    `The keys in each answer, "+" for more, and how many there are, with the limits ${LIMITS.join(', ')}.`,
  ];
  for (const revision of [0, PAST]) {
    for (const order of SortOrder) {
      for (const sortBy of SortTarget) {
        for (const [name, bounds] of Object.entries(BOUNDS)) {
          const answers: string[] = [];
          for (const limit of LIMITS) {
            const { kvs, more, count } = await ask(
              RangeRequest.of({ ...EVERYTHING, ...bounds, revision, order, sortBy, limit }),
            );
            answers.push(`${kvs.map(({ key }) => String.fromCharCode(...key)).join('')}${more ? '+' : ''}/${count}`);
          }
          const asked = [revision === 0 ? 'now' : `at ${revision}`, `${order} by ${sortBy}`, name];
          lines.push(`${asked.join(', ').padEnd(42)} ${answers.join(' ')}`);
        }
      }
    }
  }
  return `${lines.join('\n')}\n`;
}

/** Returns every combination of range options, over a single key, a bounded range and an unbounded range. */
export function otherRanges(): RangeRequest[] {
  const ends = ['', 'f', '\0'].map((end) => ({ key: bytes('b'), end: bytes(end) }));
  return ends.flatMap((keys) =>
    [false, true].flatMap((keysOnly) =>
      [false, true].flatMap((countOnly) =>
        [0, 2, -1].flatMap((limit) =>
          [0, 1, PAST, -1].flatMap((revision) =>
            SortOrder.flatMap((order) =>
              SortTarget.map((sortBy) =>
                RangeRequest.of({ ...keys, keysOnly, countOnly, limit, revision, order, sortBy }),
              ),
            ),
          ),
        ),
      ),
    ),
  );
}
