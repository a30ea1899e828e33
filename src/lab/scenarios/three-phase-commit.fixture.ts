/**
 * Three-phase commit (Skeen, 1981) with cooperative termination. It survives a lost message, but not a partition: a
 * participant that is cut off before `preCommit` aborts, while the others commit. The critical window is one message
 * delay, in a run that starts at a random time.
 */
import { type Address, address, type NodeDefinition, Process, type Spec } from '../../exports/kernel.ts';

type Message = {
  readonly type: 'begin' | 'canCommit' | 'yes' | 'preCommit' | 'ack' | 'commit' | 'whatState';
};
type State = 'idle' | 'uncertain' | 'preCommitted' | 'committed' | 'aborted';

const TIMEOUT_MS = 1_000;
const PARTICIPANTS = ['a', 'b', 'c'].map((name) => address(name));

class Coordinator extends Process<Message> {
  votes = new Set<Address>();
  acks = new Set<Address>();

  override onMessage(from: Address, { type }: Message): void {
    if (type === 'begin') this.broadcast('canCommit');
    if (type === 'yes' && this.votes.add(from).size === PARTICIPANTS.length) this.broadcast('preCommit');
    if (type === 'ack' && this.acks.add(from).size === PARTICIPANTS.length) this.broadcast('commit');
  }

  private broadcast(type: Message['type']): void {
    for (const to of PARTICIPANTS) this.send(to, { type });
  }
}

class Participant extends Process<Message, 'timeout'> {
  state: State = 'idle';
  /** Number of times that it has asked the other participants for their state. */
  queries = 0;

  override onMessage(from: Address, { type }: Message): void {
    if (type === 'whatState') {
      if (this.state === 'preCommitted' || this.state === 'committed') this.send(from, { type: 'preCommit' });
    } else if (type === 'canCommit' && this.state === 'idle') {
      this.enter('uncertain');
      this.send(from, { type: 'yes' });
    } else if (type === 'preCommit' && this.state === 'uncertain') {
      this.enter('preCommitted');
      this.send(from, { type: 'ack' });
    } else if (type === 'commit' && this.state === 'preCommitted') {
      this.enter('committed');
    }
  }

  override onTimer(): void {
    if (this.state === 'preCommitted') return this.enter('committed');
    if (this.queries === 1) return this.enter('aborted');
    this.queries += 1;
    for (const to of PARTICIPANTS) if (to !== this.self) this.send(to, { type: 'whatState' });
    this.setTimer('timeout', TIMEOUT_MS);
  }

  private enter(state: State): void {
    this.state = state;
    if (state === 'committed' || state === 'aborted') this.cancelTimer('timeout');
    else this.setTimer('timeout', TIMEOUT_MS);
  }
}

export const nodes: Readonly<Record<string, NodeDefinition>> = {
  coordinator: () => new Coordinator(),
  ...Object.fromEntries(PARTICIPANTS.map((name) => [name, () => new Participant()])),
};

export const inputs: readonly object[] = [{ to: address('coordinator'), message: { type: 'begin' } }];

export const spec: Spec = {
  invariants: {
    agreement: (world) => {
      const states = world.all(Participant).map(([, { state }]) => state);
      return states.includes('committed') && states.includes('aborted') ? 'one committed and another aborted' : null;
    },
  },
};
