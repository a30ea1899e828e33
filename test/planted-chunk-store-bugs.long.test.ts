import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { Runner } from '../scripts/mutate/runner.ts';

/** Bugs of the kind that people write, and the part of the default check that catches each. */
const BUGS = [
  {
    bug: 'the master does not log that a version is current',
    change: ['this.persist(metadata);', ''],
    caughtBy: 'checks/master-crashes: acknowledgedWriteSurvives',
  },
  {
    bug: 'an old replica is copied under the newest version number',
    change: [
      "{ type: 'copy', name, ",
      "{ type: 'copy', name: { ...name, version: this.versions.get(metadata.file) }, ",
    ],
    caughtBy: 'checks/repair-during-write: currentReplicasAgree',
  },
  {
    bug: 'a server gives its oldest replica of a chunk, whatever version was asked for',
    file: 'chunk-server.ts',
    change: [
      'this.pieces.get(keyOf(name));',
      '[...this.pieces.values()].find((each) => each.name.handle === name.handle);',
    ],
    caughtBy: 'checks/stale-replica: linearizable',
  },
  {
    bug: 'a read accepts a late answer about the previous version',
    change: [' || name.version !== metadata.version', ''],
    caughtBy: 'checks/master-crashes: readsReturnWhatWasWritten',
  },
  {
    bug: 'the version is not raised',
    change: ['(this.versions.get(file) ?? 0) + 1', 'this.versions.get(file) ?? 1'],
    caughtBy: 'checks/stale-replica: currentReplicasAgree',
  },
  {
    bug: 'the version is logged only when the write completes',
    change: [
      '(this.versions.get(file) ?? 0) + 1',
      '(this.writes.get(file)?.metadata.version ?? this.files.get(file)?.version ?? 0) + 1',
    ],
    caughtBy: 'checks/master-crashes: currentReplicasAgree',
  },
  {
    bug: 'a server does not store the version with a replica',
    file: 'chunk-server.ts',
    change: [
      'this.persist({ name, content });',
      'this.persist({ name: { handle: name.handle, piece: name.piece }, content });',
    ],
    caughtBy: 'check: whatIsStoredIsThere',
  },
  {
    bug: 'a stale replica counts as a replica',
    change: [
      '(name) => this.locations.get(this.serverOf(name))?.has(keyOf(name)));',
      '(name) => [...(this.locations.get(this.serverOf(name)) ?? [])].some((key) => key.startsWith(handle)));',
    ],
    caughtBy: 'checks/stale-replica: whatIsStoredIsThere',
  },
  {
    bug: 'a copy counts as a replica as soon as it is ordered',
    change: [
      'coding: metadata.coding, sources });',
      'coding: metadata.coding, sources }); this.locations.get(this.serverOf(name))?.add(keyOf(name));',
    ],
    caughtBy: 'check: countedReplicasExist',
  },
  {
    bug: 'a server reports an unfinished copy as a replica',
    file: 'chunk-server.ts',
    change: ['[...this.pieces.keys()].sort()', '[...this.pieces.keys(), ...this.copies.keys()].sort()'],
    caughtBy: 'check: countedReplicasExist',
  },
  {
    bug: 'nothing is repaired',
    change: ['for (const metadata of this.files.values()) this.reReplicate(metadata);', ''],
    caughtBy: 'check: everyChunkRegainsItsReplicas',
  },
  {
    bug: 'a report only adds to what the master knows, so an empty disk goes unnoticed',
    change: ['new Set(keys)', 'new Set([...(this.locations.get(server) ?? []), ...keys])'],
    caughtBy: 'check: everyChunkRegainsItsReplicas',
  },
  {
    bug: 'the current version is collected while the next one is being written',
    change: [
      'const inUse = [...this.files.values(), ',
      'const inUse = [...[...this.files.values()].filter(({ file }) => !this.writes.has(file)), ',
    ],
    caughtBy: 'checks/stale-replica: currentReplicasAreKept',
  },
  {
    bug: 'a server deletes every version of a chunk with the stale one',
    file: 'chunk-server.ts',
    change: [
      'for (const key of keys) this.pieces.delete(key);',
      'for (const [key, { name }] of this.pieces) if (keys.some((stale) => stale.startsWith(name.handle))) this.pieces.delete(key);',
    ],
    caughtBy: 'checks/stale-replica: currentReplicasAreKept',
  },
  {
    bug: 'stale replicas are never collected',
    change: ['this.collectGarbage(server, keys);', ''],
    caughtBy: 'checks/repair-during-write: staleReplicasAreCollected',
  },
];

const FOLDER = join(import.meta.dirname, '../src/protocols/chunk-store');
const BOUND = { states: 200_000, steps: 0 };

const runner = new Runner();
after(() => runner.close());

for (const { bug, file = 'chunk-store.ts', change, caughtBy } of BUGS) {
  test(bug, async () => {
    const [from, to] = change;
    const path = join(FOLDER, file);
    const source = readFileSync(path, 'utf8');
    assert.ok(source.includes(from), `${file} no longer has the code to change`);
    const mutant = { file: path, source: source.replace(from, to) };
    const only = caughtBy.slice(0, caughtBy.indexOf(':'));
    const { verdict } = await runner.run({ folder: FOLDER, mutant, bound: BOUND, only });
    assert.deepEqual(verdict, { type: 'caught', by: caughtBy });
  });
}
