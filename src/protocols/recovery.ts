/**
 * Helpers for specifying that a protocol recovers from faults.
 *
 * An `eventually` property is satisfied the first time that it is true, which may be before any fault. Recovery needs
 * more: the property must become true again after the last fault. Both runtimes also restart every crashed node, which
 * hides a protocol that merely waits for the restart.
 */
import { address, type NodeId } from '../kernel/address.ts';
import { type Message, type NodeDefinition, Process } from '../kernel/process.ts';
import type { Goal, Spec, World } from '../kernel/spec.ts';
import type { Checked, Input, Nodes } from './entry.ts';

type Goals = Readonly<Record<string, Goal>>;

/** An input or output, as the model checker passes it to a history variable. */
interface Seen {
  readonly type: string;
  readonly message?: Message;
}

const MARKER = 'liveness is required from here';

/** Takes the place of a node that has failed permanently. */
class Stopped extends Process<Message> {
  override onMessage(): void {}
}

type StoppingDefinition = NodeDefinition & { readonly isStopped?: (life: number) => boolean };

export const isRestart = (life: number): boolean => life > 1;

/** Returns a node that runs a silent process at the selected boots, and so in effect stays down. */
export function stopAt(
  isStopped: (life: number) => boolean,
  definition: NodeDefinition,
  silent: NodeDefinition,
): StoppingDefinition {
  const stopping: NodeDefinition = (boot) => (isStopped(boot.life) ? silent(boot) : definition(boot));
  return Object.assign(stopping, { isStopped: (life: number) => isStopped(life) || staysDown(definition, life) });
}

/** Whether a boot follows a crash, and leaves the node silent. */
export function staysDown(definition: StoppingDefinition | undefined, life: number): boolean {
  return isRestart(life) && definition?.isStopped?.(life) === true;
}

/**
 * Makes crashes of the named nodes permanent.
 * @param isStopped  selects the boots at which a node stays silent. Default: all but the first. If a later boot is not
 *   selected, another crash ends the outage. Only this lets a `timely` model fire timers before a node returns
 */
export function crashStop(
  nodes: Nodes,
  names: readonly NodeId[],
  isStopped: (life: number) => boolean = isRestart,
): Nodes {
  const stopping = (definition: NodeDefinition): NodeDefinition => stopAt(isStopped, definition, () => new Stopped());
  return Object.fromEntries(
    Object.entries(nodes).map(([name, definition]) => [name, names.includes(name) ? stopping(definition) : definition]),
  );
}

/**
 * Returns model checker options that require each goal to be true infinitely often. A marker message, which `receiver`
 * must ignore, arrives at an arbitrary step, and the goals count only from that step on.
 * @param requests  further inputs, which arrive in this order and before the marker
 */
export function checkRecovery(goals: Goals, receiver: NodeId, requests: readonly Input[] = []): Checked {
  const isMarker = ({ type, message }: Seen): boolean => type === 'input' && message?.type === MARKER;
  return {
    inputs: [...requests, { to: address(receiver), message: { type: MARKER } }],
    ...(requests.length > 0 && { inputOrder: 'listed' }),
    history: { start: false, next: (isMarked: boolean, seen: Seen) => isMarked || isMarker(seen) },
    eventually: onlyWhen(goals, (world) => 'history' in world && world.history === true),
  };
}

/**
 * Returns the `spec` and `scenario` of a simulation that injects faults for `durationMs`, and requires the `eventually`
 * properties to be true after that. Outside the simulator they count at any time.
 */
export function simulateRecovery(
  spec: Spec,
  durationMs: number,
  scenario: object = { swarm: { longestMs: durationMs / 2 } },
): { readonly spec: Spec; readonly scenario: object } {
  const isAfterFaults = (world: World): boolean => !('nowMs' in world) || Number(world.nowMs) > durationMs;
  return {
    spec: { ...spec, eventually: onlyWhen(spec.eventually ?? {}, isAfterFaults) },
    scenario: { ...scenario, durationMs },
  };
}

function onlyWhen(goals: Goals, condition: Goal): Goals {
  return Object.fromEntries(
    Object.entries(goals).map(([name, goal]) => [name, (world: World) => condition(world) && goal(world)]),
  );
}
