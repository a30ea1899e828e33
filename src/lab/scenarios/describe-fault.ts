import type { NodeId } from '../../kernel/address.ts';
import type { MessageSelector, TriggeredFault } from '../../runtimes/sim/aimed-faults.ts';
import { describeLinks } from '../../runtimes/sim/describe-links.ts';
import type { DirectedLink, Fault } from '../../runtimes/sim/faults.ts';

/**
 * @param nodes  all nodes on the network, so that a partition can name one side as the rest
 * @param cause  what triggered the fault. Default: nothing but the time.
 */
export function describeFault(fault: Fault, nodes: readonly NodeId[] = [], cause = ''): string {
  const at = `at ${ms(fault.atMs)}${cause}`;
  const forMs = 'forMs' in fault ? fault.forMs : null;
  const length = forMs === null ? '' : forMs < 0.01 ? ', briefly' : `, for ${ms(forMs)}`;
  return `${at}${length}: ${describeKind(fault, nodes)}`;
}

export function describeTriggeredFault(fault: TriggeredFault, atMs: number, nodes: readonly NodeId[]): string {
  const cause = 'afterStep' in fault ? `process step ${fault.afterStep}` : describeSelector(fault.afterMessage);
  return describeFault({ ...fault, atMs }, nodes, `, after ${cause}`);
}

function describeSelector({ nth, type, from, to }: MessageSelector): string {
  const parts = [type && `"${type}"`, `message ${nth}`, from && `from ${from}`, to && `to ${to}`];
  return parts.filter((part) => part !== undefined).join(' ');
}

export function describeKind(fault: Fault, nodes: readonly NodeId[] = []): string {
  const links = (directed: readonly DirectedLink[]): string => describeLinks(directed, nodes);
  switch (fault.type) {
    case 'crash':
      return `${all(fault.nodes)} crashed`;
    case 'pause':
      return `${all(fault.nodes)} paused`;
    case 'slow':
      return `${all(fault.nodes)} slowed to ${ms(fault.stepMs)} per event${describeBandwidth(fault.bytesPerSecond)}`;
    case 'slowReceiver':
      return `${all(fault.nodes)} receiving slowly${describeBandwidth(fault.bytesPerSecond)}`;
    case 'limitMemory':
      return `${all(fault.nodes)} limited to ${fault.bytesMax} bytes of queued messages`;
    case 'partition':
      return `partition ${links(fault.links)}`;
    case 'hold':
      return `${Math.round(100 * fault.share)}% of messages held back: ${links(fault.links)}`;
    case 'disconnect':
      return `connections reset ${links(fault.links)}`;
    case 'degrade': {
      const quality = `${Math.round(100 * fault.loss)}% loss, ${ms(fault.extraMs)} extra latency`;
      return `${quality}${describeBandwidth(fault.bytesPerSecond)}: ${links(fault.links)}`;
    }
    case 'slowDisk':
      return `disk of ${all(fault.nodes)} ${fault.factor.toFixed(1)} times slower`;
    case 'stallDisk':
      return `disk of ${all(fault.nodes)} stalled`;
    case 'fillDisk':
      return `disk of ${all(fault.nodes)} full`;
    case 'rotDisk':
      return `disk of ${all(fault.nodes)} corrupted`;
    case 'driftClock':
      return `clock of ${all(fault.nodes)} drifts by ${fault.driftPpm.toFixed(0)} ppm`;
    case 'jumpClock':
      return `clock of ${all(fault.nodes)} jumps by ${ms(fault.byMs)}`;
    default:
      return fault satisfies never;
  }
}

function describeBandwidth(bytesPerSecond: number | undefined): string {
  return bytesPerSecond === undefined ? '' : `, ${Math.round(bytesPerSecond)} bytes/s`;
}

function ms(length: number): string {
  return `${Number(length < 10 ? length.toPrecision(2) : length.toFixed(1))} ms`;
}

function all(names: readonly string[]): string {
  return names.join(', ');
}
