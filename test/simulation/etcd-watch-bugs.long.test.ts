import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { MemoryStorage } from '../../src/exports/kernel.ts';
import type { StoreRequest } from '../../src/store/api/command_pb.ts';
import { WatchCreate } from '../../src/store/api/watch_pb.ts';
import { execute } from '../../src/store/machine/execute.fixture.ts';
import { StoreMachine } from '../../src/store/machine/machine.ts';
import { compact, put, remove } from '../../src/store/machine/requests.ts';
import type { Change } from '../../src/store/machine/txn/transaction.ts';
import type { Watch } from '../../src/store/machine/watch/watches.ts';
import { type Heard, judgeWatch, Truth } from './watch-guarantees.ts';

/** A scripted run of one client's watch, which continues across member failures. */
class Run {
  readonly truth = new Truth();
  readonly request = WatchCreate.of({ key: new Uint8Array(1), end: new Uint8Array(1), previous: true });
  readonly heard: Heard[] = [];
  /** Next revision that the client needs. */
  next = 2;

  member(storage: MemoryStorage = new MemoryStorage()): StoreMachine {
    const machine = new StoreMachine(storage);
    while (!machine.reload());
    return machine;
  }

  /** Executes a request on each of the given members. */
  execute(request: StoreRequest, ...members: readonly StoreMachine[]): void {
    for (const machine of members) {
      const changes: Change[] = [];
      const { versions } = machine;
      const append = versions.append.bind(versions);
      versions.append = (key, kv, ...rest) => {
        append(key, kv, ...rest);
        changes.push({ type: kv.version === 0 ? 'delete' : 'put', kv });
      };
      execute(machine, request);
      versions.append = append;
      this.truth.note(changes);
    }
  }

  put(count: number, ...members: readonly StoreMachine[]): void {
    for (let n = 0; n < count; n += 1) this.execute(put(Buffer.from(`k${n}`), Buffer.from('v')), ...members);
  }

  watch(member: StoreMachine): Watch {
    return member.openWatch({ ...this.request, startRevision: this.next }, () => {});
  }

  /** Reads all available events from a watch. Returns false if the next revision is compacted. */
  read(member: StoreMachine, watch: Watch): boolean {
    do {
      const slices = member.readWatch(watch);
      let step = slices.next();
      while (!step.done) step = slices.next();
      if (step.value.type === 'compacted') return false;
      this.hear(step.value, member);
    } while (!watch.isCaughtUp);
    return true;
  }

  hear(part: Pick<Heard, 'events' | 'through'>, member: StoreMachine): void {
    this.heard.push({ ...part, from: this.next, compacted: member.stats().compactRevision });
    this.next = part.through + 1;
  }

  judge(): string | null {
    return judgeWatch(this.heard, this.request, this.truth);
  }
}

/** Copies one member's state to a lagging member, as a snapshot. */
function sendSnapshot(from: StoreMachine, to: StoreMachine): void {
  const { storage } = to.versions;
  for (const [key] of [...storage.entries('', END)]) storage.delete(key);
  for (const [key, row] of from.versions.storage.entries('', END)) storage.set(key, row);
  while (!to.reload());
}

const END = '\u00ff';

/** Returns a machine's private compaction state, which only these tests may modify. */
function compactionOf(machine: StoreMachine): { revision: number } {
  return (machine as unknown as { readonly compaction: { revision: number } }).compaction;
}

/** A hook that runs `broken` in the buggy variant of a run, and does nothing in the correct variant. */
type Bug = <X>(broken: () => X) => X | undefined;

/** Scripted runs, each of which reproduces a watch bug that etcd's tests or users have found since 2023. */
const RUNS: Readonly<Record<string, (run: Run, bug: Bug) => void>> = {
  'a progress notification overtakes unsent events (etcd#15220)'(run, bug) {
    const member = run.member();
    const watch = run.watch(member);
    run.read(member, watch);
    run.put(3, member);
    bug(() => run.hear({ events: [], through: member.stats().revision }, member));
    run.read(member, watch);
  },

  'a watch goes back in time when its member is sent a snapshot (etcd#15271)'(run, bug) {
    const [leader, follower] = [run.member(), run.member()];
    const watch = run.watch(follower);
    run.put(10, leader, follower);
    run.read(follower, watch);
    run.put(10, leader);
    sendSnapshot(leader, follower);
    bug(() => {
      watch.nextRevision = watch.request.startRevision;
    });
    run.read(follower, watch);
  },

  'a resumed watch repeats its last event (etcd#17247)'(run, bug) {
    const [first, second] = [run.member(), run.member()];
    run.put(10, first, second);
    run.read(first, run.watch(first));
    bug(() => {
      run.next -= 1;
    });
    run.put(1, first, second);
    run.read(second, run.watch(second));
  },

  'a slow watch silently loses compacted events (etcd#17529)'(run, bug) {
    const member = run.member();
    run.put(1, member);
    const watch = run.watch(member);
    run.read(member, watch);
    run.put(2_000, member); // more events than are buffered for a slow reader
    run.execute(compact(1_500), member);
    bug(() => {
      watch.nextRevision = 1_500;
    });
    assert.equal(run.read(member, watch), bug(() => true) ?? false);
  },

  'a compaction drops the delete event at its own revision (etcd#18089)'(run, bug) {
    const member = run.member();
    bug(() => {
      const { versions } = member;
      const compactAt = versions.compactAt.bind(versions);
      versions.compactAt = (row) => compactAt(row, false);
    });
    run.put(5, member);
    run.execute(remove(Buffer.from('k1')), member);
    run.next = member.stats().revision;
    run.execute(compact(run.next), member);
    run.put(20, member); // each write advances the compaction sweep
    run.read(member, run.watch(member));
  },

  'a restarted member serves a watch from compacted revisions (etcd#19179)'(run, bug) {
    const storage = new MemoryStorage();
    const member = run.member(storage);
    run.put(5, member);
    run.execute(remove(Buffer.from('k1')), member);
    run.next = member.stats().revision;
    run.put(5, member);
    run.execute(compact(member.stats().revision), member);
    run.put(20, member);
    const restarted = run.member(storage);
    bug(() => {
      compactionOf(restarted).revision = -1;
    });
    assert.equal(run.read(restarted, run.watch(restarted)), bug(() => true) ?? false);
  },

  'a watch from a future revision gets earlier events from a snapshot (etcd#20221)'(run, bug) {
    const [leader, follower] = [run.member(), run.member()];
    run.put(10, leader, follower);
    run.put(10, leader);
    run.read(leader, run.watch(leader));
    const watch = run.watch(follower); // the client is ahead of this member
    bug(() => {
      watch.nextRevision = follower.stats().revision + 1;
    });
    run.put(10, leader);
    sendSnapshot(leader, follower);
    run.read(follower, watch);
  },
};

describe("regression runs for etcd's historic watch bugs", () => {
  for (const [name, play] of Object.entries(RUNS)) {
    it(name, (t) => {
      const run = new Run();
      play(run, () => undefined);
      assert.equal(run.judge(), null);
      const broken = new Run();
      play(broken, (bug) => bug());
      const wrong = broken.judge();
      assert.ok(wrong !== null, 'the bug is not noticed');
      t.diagnostic(wrong.slice(0, 60));
    });
  }
});
