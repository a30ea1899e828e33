import { type Address, address, type NodeId } from '../../../kernel/address.ts';
import type { Divergence } from '../../../kernel/traces/replay.ts';
import type { Trace, TraceHeader, TraceStep } from '../../../kernel/traces/trace.ts';
import { VERSION } from '../../../kernel/version.ts';
import { isOfOtherVersion, type Stamp } from '../../../lab/scenarios/other-version.ts';
import { nodesInTrace, type Protocol } from '../../../lab/scenarios/protocol.ts';
import type { ReplicaOutput } from '../../../replication/messages.ts';
import { DEFAULT_TIMING } from '../../../replication/options.ts';
import { Replica } from '../../../replication/replica.ts';
import {
  type RecordingGap,
  readRecording,
  readRecordingHead,
} from '../../../runtimes/host/recording/recording-ring.ts';
import { REPLICA } from '../../machine/process-names.ts';
import { describeEvent } from '../../server/member/describe-event.ts';
import { findStore } from '../../sharding/shard/machine.ts';
import { MixedReplay } from './mixed-replay.ts';

/** The result of replaying a member's recording: the selected steps and a summary of the whole recording. */
export interface RecordedRun {
  /** The selected steps, as a trace that can be replayed on its own. Times count from the start of the recording. */
  readonly trace: Trace;
  /** Number of recorded steps before the trace. */
  readonly stepsBefore: number;
  /** Total number of recorded steps. */
  readonly count: number;
  /** Wall-clock time at which the recording starts. */
  readonly beganAtMs: number;
  /** Notable events, such as leader changes and restarts, in time order. */
  readonly events: readonly RecordedEvent[];
  /** The periods in which the member ran, but whose steps are missing. */
  readonly gaps: readonly Gap[];
  /** The first step whose effects differ from the recording, or null if all match. */
  readonly divergence: (Divergence & { readonly step: number }) | null;
  /**
   * Set if some steps were recorded by another Coterie version and could not be re-executed: that version, and the
   * number of such steps. Null if all steps were re-executed.
   */
  readonly listed: (Stamp & { readonly steps: number }) | null;
  /**
   * Whether all steps of `trace` were re-executed. A recording does not store effects such as sent messages, so a step
   * that was not re-executed has none.
   */
  readonly hasEffects: boolean;
}

interface Gap {
  /** Number of the placeholder step that marks the gap. */
  readonly step: number;
  readonly fromMs: number;
  /** End of the gap, or null if the recording did not resume while the member ran. */
  readonly toMs: number | null;
  readonly reason: RecordingGap['reason'];
}

export interface StepRange {
  readonly from?: number | undefined;
  readonly to?: number | undefined;
  readonly last?: number;
}

export interface RecordedEvent {
  /** Number of the step, counted from 1. */
  readonly step: number;
  readonly atMs: number;
  readonly what: string;
}

/**
 * Replays a member's whole recording and keeps the selected steps. Returns null if no recording can be read.
 * @param range  step numbers, counted from 1, or a number of steps from the end. Default: the last 20.
 * @param loadProtocol  loads the code that the recording names
 */
export async function replayRecording(
  directory: string,
  range: StepRange,
  loadProtocol: (header: TraceHeader) => Promise<Protocol>,
): Promise<RecordedRun | null> {
  const head = await readRecordingHead(directory);
  if (head === null) return null;
  const { node, subject, boot } = head;
  const header = { format: 'coterie-trace', version: 1, origin: 'host', subject, options: { node } } as const;
  const replay = new MixedReplay(nodesInTrace(await loadProtocol(header)));
  const count = await countSteps(directory);
  const to = Math.min(range.to ?? count, count);
  const from = Math.min(range.from ?? Math.max(1, to - (range.last ?? LAST_STEPS) + 1), to);
  const timeline = new MemberTimeline(replay, node);
  const steps: TraceStep[] = [];
  const gaps: Gap[] = [];
  let divergence: RecordedRun['divergence'] = null;
  let stamp: Stamp = { writtenBy: VERSION };
  let listedStamp: Stamp | null = null;
  let listedSteps = 0;
  let hasEffects = true;
  let number = 0;
  let endedAtMs = 0;
  for await (const recorded of readRecording(directory, (file) => replay.onBoot(file))) {
    number += 1;
    const isSelected = number >= from && number <= to;
    if (number === from && number > 1) steps.push(fromBeginning(replay.begin(node), boot.at));
    if ('resumedAt' in recorded) {
      const { at, resumedAt, reason } = recorded;
      gaps.push({ step: number, fromMs: at - boot.at, toMs: resumedAt === null ? null : resumedAt - boot.at, reason });
    }
    const repeated = 'resumedAt' in recorded ? { step: noteOf(recorded), divergence: null } : replay.next(recorded);
    const step = fromBeginning(repeated.step, boot.at);
    if (replay.isListing) {
      listedStamp ??= replay.stamp;
      listedSteps += 1;
    }
    if (isSelected) {
      steps.push(step);
      if (isOfOtherVersion(replay.stamp)) stamp = replay.stamp;
      if (replay.isListing) hasEffects = false;
    }
    timeline.note(number, step);
    endedAtMs = step.at;
    if (repeated.divergence === null) continue;
    divergence = { ...repeated.divergence, step: number };
    break;
  }
  const ahead = from === 1 ? 0 : from - 2; // a trace that starts mid-recording gets a synthetic boot step, numbered `from - 1`
  return {
    trace: { header: { ...header, ...stamp }, steps },
    stepsBefore: ahead,
    count,
    beganAtMs: boot.at,
    events: timeline.end(number, endedAtMs),
    gaps,
    divergence,
    listed: listedStamp === null ? null : { ...listedStamp, steps: listedSteps },
    hasEffects,
  };
}

const GAP_REASONS: Readonly<Record<RecordingGap['reason'], string>> = {
  sizeLimit: 'it reached its size limit (--record-bytes)',
  writeFailed: 'it could not be written',
  damaged: 'one of its files is missing or damaged',
};

function noteOf({ at, resumedAt, reason }: RecordingGap): TraceStep {
  const gap =
    resumedAt === null
      ? 'gap in the recording, which did not resume in this run of the member'
      : `gap of ${Math.round(resumedAt - at)} ms in the recording`;
  return { at, type: 'note', text: `${gap}: ${GAP_REASONS[reason]}` };
}

async function countSteps(directory: string): Promise<number> {
  let count = 0;
  for await (const _ of readRecording(directory)) count += 1;
  return count;
}

/**
 * Makes a step's `at` relative to the start of the recording. Its `now` field, the clock reading that the process saw,
 * is unchanged.
 */
function fromBeginning<Step extends TraceStep>(step: Step, beganAt: number): Step {
  const at = step.at - beganAt;
  return 'process' in step ? { ...step, at, now: step.at } : { ...step, at };
}

/** Default number of steps kept from the end of a recording. */
const LAST_STEPS = 20;

interface Progress {
  readonly slot: number;
  readonly revision: number;
}

/** Collects a member's leader changes, restarts and gaps, and the slots that it executed between them. */
class MemberTimeline {
  readonly #events: RecordedEvent[] = [];
  readonly #replay: MixedReplay;
  readonly #replica: Address;
  #described: Progress = { slot: 0, revision: 0 };
  #now: Progress = { slot: 0, revision: 0 };

  constructor(replay: MixedReplay, node: NodeId) {
    this.#replay = replay;
    this.#replica = address(node, REPLICA);
  }

  note(number: number, step: TraceStep): void {
    if ('node' in step && step.type === 'crash')
      this.#add(number, step.at, 'was stopped or killed after its last recorded step');
    if ('text' in step) this.#add(number, step.at, step.text);
    if ('process' in step && step.process === this.#replica) {
      for (const effect of step.effects) {
        const output = effect.type === 'output' ? (effect.output as ReplicaOutput) : null;
        if (output !== null && output.type !== 'trimmed')
          this.#add(number, step.at, describeEvent(output, DEFAULT_TIMING));
      }
    }
    this.#now = this.#progress() ?? this.#now;
    if (!('node' in step) || step.type !== 'boot') return;
    if (this.#replay.isListing) return this.#add(number, step.at, 'is running');
    this.#described = this.#now;
    const replica = this.#replay.process(this.#replica);
    const leader = replica instanceof Replica ? replica.election.leader : null;
    const led = leader === null ? 'no leader is known' : leader === step.node ? 'it leads' : `"${leader}" leads`;
    this.#add(number, step.at, `is running, with all slots up to ${this.#now.slot} executed: ${led}`);
  }

  /**
   * Ends the timeline and returns its events.
   * @param number  total number of steps replayed
   */
  end(number: number, atMs: number): readonly RecordedEvent[] {
    this.#addProgress(number, atMs);
    return this.#events;
  }

  #add(step: number, atMs: number, what: string): void {
    this.#addProgress(step - 1, atMs);
    this.#events.push({ step, atMs, what });
  }

  #addProgress(step: number, atMs: number): void {
    const [{ slot: from, revision: before }, { slot, revision }] = [this.#described, this.#now];
    this.#described = this.#now;
    if (slot <= from) return;
    const writes = revision === before ? 'none of them a write' : `which made revisions ${before + 1} to ${revision}`;
    this.#events.push({ step, atMs, what: `executed slots ${from + 1} to ${slot}, ${writes}` });
  }

  #progress(): Progress | null {
    const replica = this.#replay.process(this.#replica);
    if (!(replica instanceof Replica)) return null;
    const { chosen, machine } = replica.learner;
    return { slot: chosen, revision: findStore(machine)?.versions.revision ?? 0 };
  }
}
