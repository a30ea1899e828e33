import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { Runner } from '../scripts/mutate/runner.ts';

/** A bug of the kind that people write, as a change to the source of a catalogue entry. */
interface PlantedBug {
  readonly entry: string;
  readonly bug: string;
  /** The changed file, below src/protocols. Default: the file that is named like the entry. */
  readonly file?: string;
  readonly change: readonly [from: string, to: string];
  /** The part of the entry's default check that fails, and the property that it reports. */
  readonly caughtBy: string;
}

/** The bugs, by what it takes to catch them. */
const BUGS: Readonly<Record<string, readonly PlantedBug[]>> = {
  'the specification does not share the bug': [
    {
      entry: 'quorum-register',
      bug: 'versions with the same number are not ordered by writer',
      change: [
        'a.writer === b.writer ? a.round > b.round : a.writer > b.writer',
        'a.writer === b.writer && a.round > b.round',
      ],
      caughtBy: 'checks/two-writers: storedByMajority',
    },
    {
      entry: 'quorum-register',
      bug: 'a write ties with an interrupted write of the same writer',
      change: ['a.writer === b.writer ? a.round > b.round : a.writer > b.writer', 'a.writer > b.writer'],
      caughtBy: 'checks/writer-crashes: storedByMajority',
    },
    {
      entry: 'raft',
      bug: 'an append prepends',
      file: 'key-value.ts',
      change: ['current + operation.value', 'operation.value + current'],
      caughtBy: 'checks/late-duplicate: linearizable',
    },
    {
      entry: 'message-broker',
      bug: 'a binding matches a longer or shorter topic',
      change: ['words.length === wanted.length && ', ''],
      caughtBy: 'checks/routing: processedOnceInOrder',
    },
    {
      entry: 'map-reduce',
      bug: 'case distinguishes words',
      file: 'map-reduce/word-count.ts',
      change: ['.toLowerCase()', ''],
      caughtBy: 'checks/two-files: eachWordCountsOnce',
    },
    {
      entry: 'heartbeat',
      bug: 'the timer is set before the timeout grows',
      file: 'detector.ts',
      change: [
        'this.hear(from);\n    this.setTimer(from, this.timeoutMs(from));',
        'this.setTimer(from, this.timeoutMs(from));\n    this.hear(from);',
      ],
      caughtBy: 'checks/timeouts: waitsLongerEachTime',
    },
    {
      entry: 'phi-accrual',
      bug: 'the window keeps the oldest intervals',
      change: ['intervals.slice(-this.kept)', 'intervals.slice(0, this.kept)'],
      caughtBy: 'checks/timeouts: waitsForTheThreshold',
    },
    {
      entry: 'congestion-control',
      bug: 'the threshold is taken after the window is reset',
      change: [
        'this.slowStartLimit = this.window / 2;\n    this.slowDown();',
        'this.slowDown();\n    this.slowStartLimit = this.window / 2;',
      ],
      caughtBy: 'check: thresholdIsHalfTheWindow',
    },
    {
      entry: 'two-phase-commit',
      bug: 'a participant asks only about its latest transaction',
      change: ['[...this.log].find(', '[...this.log].slice(-1).find('],
      caughtBy: 'checks/two-transactions: settled',
    },
    {
      entry: 'lamport-clock',
      bug: 'a message is stamped before the clock ticks',
      change: ["{ type: 'stamped', time: this.time }", "{ type: 'stamped', time: this.time - 1 }"],
      caughtBy: 'checks/stamps: messageHasTimeOfSend',
    },
  ],
  'the check has the crash, the second joiner or the size that the bug needs': [
    {
      entry: 'chord',
      bug: 'a joining node learns only its first successor',
      change: ['successors: this.successors });\n        return;', 'successors: [owner] });\n        return;'],
      caughtBy: 'checks/two-joiners: oneOrderedRing',
    },
    {
      entry: 'chord',
      bug: 'a key that equals an identifier is misplaced',
      change: ['isBetween(key - 1, lastReplica', 'isBetween(key, lastReplica'],
      caughtBy: 'checks/wrap-around: keysAreReplicated',
    },
    {
      entry: 'compare-and-set',
      bug: 'the register logs the old value',
      change: ['this.persist(this.value);', 'this.persist(message.from);'],
      caughtBy: 'checks/register-crashes: noUpdateIsLost',
    },
    {
      entry: 'paxos',
      bug: 'an acceptor sends its promise before it logs it',
      change: [
        "this.persist({ promised: ballot });\n      this.send(from, { type: 'promise', ballot, vote: this.vote });",
        "this.send(from, { type: 'promise', ballot, vote: this.vote });\n      this.persist({ promised: ballot });",
      ],
      caughtBy: 'checks/unsynced-writes: acceptorsRemember',
    },
    {
      entry: 'raft',
      bug: 'the majority leaves out the server itself',
      change: ['2 * count > this.others.length + 1', '2 * count > this.others.length'],
      caughtBy: 'checks/two-servers: electionSafety',
    },
    {
      entry: 'paxos',
      bug: 'half of the acceptors is a quorum',
      change: ['votes.size > this.acceptors.length / 2', 'votes.size >= this.acceptors.length / 2'],
      caughtBy: 'checks/termination: chosenByMajority',
    },
    {
      entry: 'sessions',
      bug: 'two guarantees are swapped',
      change: ['isRead ? monotonicReads : writesFollowReads', 'isRead ? writesFollowReads : monotonicReads'],
      caughtBy: 'checks/writes-follow-reads: writesFollowReads',
    },
    {
      entry: 'raft',
      bug: 'only the latest write is recognized as a duplicate',
      file: 'key-value.ts',
      change: ['sequence <= latest.sequence', 'sequence === latest.sequence'],
      caughtBy: 'checks/late-duplicate: linearizable',
    },
    {
      entry: 'ricart-agrawala',
      bug: 'a request does not advance the clock of its receiver',
      change: ['      this.clock = Math.max(this.clock, message.time);\n', ''],
      caughtBy: 'checks/latecomer: grantedInOrder',
    },
    {
      entry: 'maekawa',
      bug: 'a quorum in the grid is only a row',
      file: 'maekawa/quorums.ts',
      change: ['row(other) === row(index) || other % side === index % side', 'row(other) === row(index)'],
      caughtBy: 'checks/grid: alone',
    },
    {
      entry: 'berkeley',
      bug: 'a duplicated correction is applied twice',
      change: ['(message.fromMs ?? this.adjustedMs) + message.byMs', 'this.adjustedMs + message.byMs'],
      caughtBy: 'checks/duplicates: noClockOvershoots',
    },
  ],
  "the specification has the paper's rule": [
    {
      entry: 'chord',
      bug: 'any notifying node becomes the predecessor',
      change: [
        'if (predecessor === null || isBetween(predecessor.place, candidate.place, this.own.place)) {',
        'if (predecessor?.at !== candidate.at) {',
      ],
      caughtBy: 'check: predecessorsOnlyGetCloser',
    },
    {
      entry: 'chord',
      bug: 'stabilization adopts a closer node without asking it',
      change: [
        'isBetween(this.own.place, predecessor.place, sender.place)) this.stabilize(predecessor);\n    else this.endStabilization();',
        'isBetween(this.own.place, predecessor.place, sender.place)) this.successors = [predecessor, sender];\n    this.endStabilization();',
      ],
      caughtBy: 'check: newSuccessorsHaveAnswered',
    },
    {
      entry: 'central-lock',
      bug: 'the latest request is served first',
      change: ["if (type === 'ask') this.queue.push(from);", "if (type === 'ask') this.queue.splice(1, 0, from);"],
      caughtBy: 'check: grantedInOrder',
    },
    {
      entry: 'maekawa',
      bug: 'a message does not advance the clock of its receiver',
      change: ['    this.clock = Math.max(this.clock, time);\n', ''],
      caughtBy: 'checks/latecomer: newRequestsComeLast',
    },
    {
      entry: 'swim',
      bug: 'any ack ends a probe',
      change: ['else if (target === this.probe?.target) {', 'else {'],
      caughtBy: 'checks/late-ack: onlyTheTargetAnswers',
    },
    {
      entry: 'berkeley',
      bug: 'a measurement ignores the round trip',
      change: ['(askedMs + this.now()) / 2', 'this.now()'],
      caughtBy: 'checks/delays: noClockOvershoots',
    },
  ],
  'the protocol must end': [
    {
      entry: 'lamport-clock',
      bug: 'a restarted process never acts again',
      change: [
        'override onStart(): void {\n    this.scheduleEvent();',
        'override onStart(): void {\n    if (this.time === 0) this.scheduleEvent();',
      ],
      caughtBy: 'check: allEventsHappen',
    },
    {
      entry: 'hybrid-clock',
      bug: 'the last event never happens',
      change: ['if (this.events > 0) this.setTimer', 'if (this.events > 1) this.setTimer'],
      caughtBy: 'check: allEventsHappen',
    },
    {
      entry: 'raft',
      bug: 'a deposed leader does not restart its election timer',
      change: ["if (this.role === 'leader') this.resetElectionTimer();", ''],
      caughtBy: 'checks/re-election: leaderIsFollowed',
    },
    {
      entry: 'paxos',
      bug: 'only the first ballot has a timeout',
      change: [
        "this.setTimer('again', RETRY_MS, 3 * RETRY_MS);",
        "if (this.ballot <= this.proposers) this.setTimer('again', RETRY_MS, 3 * RETRY_MS);",
      ],
      caughtBy: 'checks/termination: chosen',
    },
    {
      entry: 'primary-backup',
      bug: 'the primary never retransmits',
      change: ['    this.ping();\n    this.updateBackup();', '    this.ping();'],
      caughtBy: 'checks/termination: backupCatchesUp',
    },
    {
      entry: 'fencing-tokens',
      bug: 'a lost request is not retried',
      change: [
        'override onTimer(): void {\n    this.acquire();',
        'override onTimer(): void {\n    if (this.token > 0) this.acquire();',
      ],
      caughtBy: 'checks/termination: allWorkersFinish',
    },
  ],
  'the adversary replays and edits messages': [
    {
      entry: 'pbft',
      bug: 'a vote from another view counts',
      change: ['vote.type === type && vote.view === view &&', 'vote.type === type &&'],
      caughtBy: 'checks/forged-messages: proofsHaveQuorums',
    },
    {
      entry: 'pbft',
      bug: 'a commit for another digest counts',
      change: [
        'vote.sequence === sequence && vote.digest === digest,',
        "vote.sequence === sequence && (type === 'commit' || vote.digest === digest),",
      ],
      caughtBy: 'checks/forged-messages: commitsHaveQuorums',
    },
    {
      entry: 'pbft',
      bug: "the primary's prepare counts beside its pre-prepare",
      change: ['.filter(({ from }) => from !== prePrepare.from)', ''],
      caughtBy: 'checks/forged-messages: proofsHaveQuorums',
    },
    {
      entry: 'pbft',
      bug: 'a replica counts its own replayed vote',
      change: ['from === this.self || !this.isBetween', '!this.isBetween'],
      caughtBy: 'checks/forged-messages: countsOnlySignedMessages',
    },
    {
      entry: 'pbft',
      bug: 'any replica may send a pre-prepare',
      change: [' || from !== this.primary) return', ') return'],
      caughtBy: 'checks/forged-messages: logBelongsToView',
    },
    {
      entry: 'pbft',
      bug: 'a pre-prepare may be outside the watermarks',
      change: ['!this.isBetweenWatermarks(sequence) || this.log.has', 'this.log.has'],
      caughtBy: 'checks/forged-messages: logIsBounded',
    },
    {
      entry: 'pbft',
      bug: 'a second pre-prepare replaces the first',
      change: [' || this.log.has(sequence)', ''],
      caughtBy: 'checks/forged-messages: onePrePreparePerSequence',
    },
    {
      entry: 'pbft',
      bug: 'a request that is ordered twice is executed twice',
      change: ['request === null || this.executed.includes(digestOf(request))) this', 'request === null) this'],
      caughtBy: 'checks/forged-messages: executedAtMostOnce',
    },
    {
      entry: 'pbft',
      bug: 'a replayed checkpoint rolls the replica back',
      change: ['if (stable.state.length <= this.lowWatermark) return;', ''],
      caughtBy: 'checks/forged-messages: progressIsKept',
    },
    {
      entry: 'pbft',
      bug: 'a node that is no replica may vote',
      file: 'pbft/certificates.ts',
      change: ['replicas.includes(message.from) && ', ''],
      caughtBy: 'checks/forged-messages: proofsHaveQuorums',
    },
    {
      entry: 'pbft',
      bug: 'one signer counts twice in a proof',
      file: 'pbft/certificates.ts',
      change: ['signers.size >=', 'messages.length >='],
      caughtBy: 'checks/forged-messages: proofsHaveQuorums',
    },
    {
      entry: 'pbft',
      bug: 'a checkpoint proof may be for another state',
      file: 'pbft/certificates.ts',
      change: ['proof.every((each) => each.digest === digest) && ', ''],
      caughtBy: 'checks/forged-messages: proofsHaveQuorums',
    },
    {
      entry: 'pbft',
      bug: 'a certificate may have prepares for another sequence number',
      file: 'pbft/certificates.ts',
      change: ['vote.sequence === sequence && ', ''],
      caughtBy: 'checks/forged-messages: proofsHaveQuorums',
    },
    {
      entry: 'pbft',
      bug: 'a new-view may have view-changes for an older view',
      file: 'pbft/certificates.ts',
      change: ['change.view === view && ', 'change.view <= view && '],
      caughtBy: 'checks/forged-messages: proofsHaveQuorums',
    },
    {
      entry: 'pbft',
      bug: 'a new-view may propose other requests',
      file: 'pbft/certificates.ts',
      change: ['hashHex(actual) === hashHex(expected)', 'actual.length === expected.length'],
      caughtBy: 'checks/forged-messages: newViewKeepsLatestPrepared',
    },
    {
      entry: 'pbft',
      bug: 'a commit counts as a prepare in a certificate',
      file: 'pbft/schema.ts',
      change: ["oneOf<Vote['type']>('prepare')", "oneOf<Vote['type']>('prepare', 'commit')"],
      caughtBy: 'checks/forged-messages: proofsHaveQuorums',
    },
    {
      entry: 'pbft',
      bug: 'a client accepts replies to an earlier request',
      file: 'pbft/client.ts',
      change: [' || message.number !== this.results.length + 1', ''],
      caughtBy: 'checks/forged-replies: resultsAreCorrect',
    },
    {
      entry: 'pbft',
      bug: 'a client counts replies that do not match',
      file: 'pbft/client.ts',
      change: ['.filter(({ result }) => result === message.result)', ''],
      caughtBy: 'checks/forged-replies: resultsAreCorrect',
    },
    {
      entry: 'blockchain',
      bug: 'the hash of a block is not recomputed',
      file: 'blockchain/ledger.ts',
      change: ['name === hashHex(hashed) && ', ''],
      caughtBy: 'checks/forged-messages: chainsAreValid',
    },
    {
      entry: 'blockchain',
      bug: 'a hash need not meet the target',
      file: 'blockchain/ledger.ts',
      change: [' && meetsTarget(block);', ';'],
      caughtBy: 'checks/forged-messages: chainsAreValid',
    },
    {
      entry: 'blockchain',
      bug: 'a block may spend one coin twice',
      change: ['spend(coins, each)', 'spend(new Map(coins), each)'],
      caughtBy: 'checks/forged-messages: chainsAreValid',
    },
    {
      entry: 'blockchain',
      bug: 'a block may claim any height',
      change: ['block.height !== parent.height + 1 || ', ''],
      caughtBy: 'checks/forged-messages: chainsBeginAlike',
    },
  ],
  'the check loses a server, or lets it miss a write': [
    {
      entry: 'chunk-store',
      bug: 'the master does not log that a version is current',
      change: ['this.persist(metadata);', ''],
      caughtBy: 'checks/master-crashes: acknowledgedWriteSurvives',
    },
    {
      entry: 'chunk-store',
      bug: 'an old replica is copied under the newest version number',
      change: [
        "{ type: 'copy', name, ",
        "{ type: 'copy', name: { ...name, version: this.versions.get(metadata.file) }, ",
      ],
      caughtBy: 'checks/repair-during-write: currentReplicasAgree',
    },
    {
      entry: 'chunk-store',
      bug: 'a server gives its oldest replica of a chunk, whatever version was asked for',
      file: 'chunk-store/chunk-server.ts',
      change: [
        'this.pieces.get(keyOf(name));',
        '[...this.pieces.values()].find((each) => each.name.handle === name.handle);',
      ],
      caughtBy: 'checks/stale-replica: linearizable',
    },
    {
      entry: 'chunk-store',
      bug: 'a read accepts a late answer about the previous version',
      change: [' || name.version !== metadata.version', ''],
      caughtBy: 'checks/master-crashes: readsReturnWhatWasWritten',
    },
    {
      entry: 'chunk-store',
      bug: 'the version is not raised',
      change: ['(this.versions.get(file) ?? 0) + 1', 'this.versions.get(file) ?? 1'],
      caughtBy: 'checks/stale-replica: currentReplicasAgree',
    },
    {
      entry: 'chunk-store',
      bug: 'the version is logged only when the write completes',
      change: [
        '(this.versions.get(file) ?? 0) + 1',
        '(this.writes.get(file)?.metadata.version ?? this.files.get(file)?.version ?? 0) + 1',
      ],
      caughtBy: 'checks/master-crashes: currentReplicasAgree',
    },
    {
      entry: 'chunk-store',
      bug: 'a server does not store the version with a replica',
      file: 'chunk-store/chunk-server.ts',
      change: [
        'this.persist({ name, content });',
        'this.persist({ name: { handle: name.handle, piece: name.piece }, content });',
      ],
      caughtBy: 'check: whatIsStoredIsThere',
    },
    {
      entry: 'chunk-store',
      bug: 'a stale replica counts as a replica',
      change: [
        '(name) => this.locations.get(this.serverOf(name))?.has(keyOf(name)));',
        '(name) => [...(this.locations.get(this.serverOf(name)) ?? [])].some((key) => key.startsWith(handle)));',
      ],
      caughtBy: 'checks/stale-replica: whatIsStoredIsThere',
    },
    {
      entry: 'chunk-store',
      bug: 'a copy counts as a replica as soon as it is ordered',
      change: [
        'coding: metadata.coding, sources });',
        'coding: metadata.coding, sources }); this.locations.get(this.serverOf(name))?.add(keyOf(name));',
      ],
      caughtBy: 'check: countedReplicasExist',
    },
    {
      entry: 'chunk-store',
      bug: 'a server reports an unfinished copy as a replica',
      file: 'chunk-store/chunk-server.ts',
      change: ['[...this.pieces.keys()].sort()', '[...this.pieces.keys(), ...this.copies.keys()].sort()'],
      caughtBy: 'check: countedReplicasExist',
    },
    {
      entry: 'chunk-store',
      bug: 'nothing is repaired',
      change: ['for (const metadata of this.files.values()) this.reReplicate(metadata);', ''],
      caughtBy: 'check: everyChunkRegainsItsReplicas',
    },
    {
      entry: 'chunk-store',
      bug: 'a report only adds to what the master knows, so an empty disk goes unnoticed',
      change: ['new Set(keys)', 'new Set([...(this.locations.get(server) ?? []), ...keys])'],
      caughtBy: 'check: everyChunkRegainsItsReplicas',
    },
    {
      entry: 'chunk-store',
      bug: 'the current version is collected while the next one is being written',
      change: [
        'const inUse = [...this.files.values(), ',
        'const inUse = [...[...this.files.values()].filter(({ file }) => !this.writes.has(file)), ',
      ],
      caughtBy: 'checks/stale-replica: currentReplicasAreKept',
    },
    {
      entry: 'chunk-store',
      bug: 'a server deletes every version of a chunk with the stale one',
      file: 'chunk-store/chunk-server.ts',
      change: [
        'for (const key of keys) this.pieces.delete(key);',
        'for (const [key, { name }] of this.pieces) if (keys.some((stale) => stale.startsWith(name.handle))) this.pieces.delete(key);',
      ],
      caughtBy: 'checks/stale-replica: currentReplicasAreKept',
    },
    {
      entry: 'chunk-store',
      bug: 'stale replicas are never collected',
      change: ['this.collectGarbage(server, keys);', ''],
      caughtBy: 'checks/repair-during-write: staleReplicasAreCollected',
    },
  ],
};

const CATALOGUE = join(import.meta.dirname, '../src/protocols');
const BOUND = { states: 200_000, steps: 0 };

const runner = new Runner();
after(() => runner.close());

for (const [cause, bugs] of Object.entries(BUGS)) {
  describe(cause, () => {
    for (const {
      entry,
      bug,
      file = `${entry}/${entry}.ts`,
      change: [from, to],
      caughtBy,
    } of bugs) {
      test(`${entry}: ${bug}`, async () => {
        const path = join(CATALOGUE, file);
        const source = readFileSync(path, 'utf8');
        assert.ok(source.includes(from), `${file} no longer has the code to change`);
        const mutant = { file: path, source: source.replace(from, to) };
        const only = caughtBy.slice(0, caughtBy.indexOf(':'));
        const { verdict } = await runner.run({ folder: join(CATALOGUE, entry), mutant, bound: BOUND, only });
        assert.deepEqual(verdict, { type: 'caught', by: caughtBy });
      });
    }
  });
}
