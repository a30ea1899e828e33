import { quarantinedGroups } from '../../sharding/core/corrupt-alarms.ts';
import { Cleaning, type CleaningParts } from './cleaning.ts';
import { LocalReplicas } from './local-replicas.ts';
import { DONE, failed, pending, type Step, type StepState } from './messages.ts';

/** How long a member retains the outcome of its part of a purge. */
const OUTCOME_TTL_MS = 60_000;

export interface ParticipantParts extends CleaningParts {
  /** See `RunningMember.hurryBackup`. */
  hurryBackup(revision: number): number;
}

/** A member's part in a purge. The coordinator repeats each step until it is done. */
export class PurgeParticipant {
  readonly #parts: ParticipantParts;
  readonly #local: LocalReplicas;
  /** The cleanings, by purge id. */
  readonly #cleanings = new Map<string, Cleaning>();
  #running: Cleaning | null = null;

  constructor(parts: ParticipantParts) {
    this.#parts = parts;
    this.#local = new LocalReplicas(parts);
  }

  poll({ type, id, revision, slot }: Step): StepState {
    const obstacle = this.#findObstacle();
    if (obstacle !== null) return failed(obstacle);
    const { learner, catchUp } = this.#parts.core;
    if (learner.chosen < slot) return pending('it was catching up', `${learner.chosen} ${catchUp.position?.next}`);
    switch (type) {
      case 'check':
        return DONE;
      case 'upload': {
        const uploaded = this.#parts.hurryBackup(revision);
        return uploaded >= revision ? DONE : pending(`its continuous backup lacked revision ${revision}`, uploaded);
      }
      case 'sweep':
        return this.#local.findUnswept(revision) ?? DONE;
      case 'clean':
        return this.#clean(id, revision);
    }
  }

  #findObstacle(): string | null {
    const { node, core, lifecycle } = this.#parts;
    if (quarantinedGroups(core.machine.corruptAlarms, core.learner.membership.cluster, node.node).length > 0)
      return "it keeps a replica whose data differs from the others: see 'coterie doctor'";
    if (lifecycle.isStopped) return 'it has stopped';
    if (node.eraser?.hasMigratedFiles)
      return 'its data directory still has the files of release 0.1: delete the folder format-2/';
    return null;
  }

  /**
   * Starts or polls this purge's cleaning. First waits for another purge's cleaning, which may have started too early
   * to cover this purge.
   */
  #clean(id: string, revision: number): StepState {
    const own = this.#cleanings.get(id);
    if (own !== undefined) return own.poll();
    if (this.#running !== null) return this.#running.lastWait;
    const cleaning = new Cleaning(this.#parts, this.#local, revision);
    this.#running = cleaning;
    this.#cleanings.set(id, cleaning);
    void cleaning.ended.then(() => {
      this.#running = null;
      this.#parts.environment.setTimer(OUTCOME_TTL_MS, () => this.#cleanings.delete(id));
    });
    return cleaning.poll();
  }
}
