import { useSignal } from '@preact/signals';
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import { useEffect, useMemo } from 'preact/hooks';
import { drawLogs } from '../../../protocols/raft/picture.ts';
import { CLIENT, LiveCluster, SERVERS } from '../../live-cluster.ts';
import { Figure } from '../graphics/drawing.ts';

/** Real time per unit of virtual time. */
const SLOWDOWN = 5;
/** A longer gap between frames is not made up for. */
const FRAME_MAX_MS = 250;
const ENTRIES_SHOWN = 10;

/** A running Raft cluster, whose servers the visitor can crash and restart. */
export function Cluster(): VNode {
  const cluster = useMemo(() => new LiveCluster(), []);
  const isMotionReduced = matchMedia('(prefers-reduced-motion: reduce)').matches;
  /** With reduced motion, the cluster is `waiting` until the visitor does something. */
  const mode = useSignal<'running' | 'paused' | 'waiting'>(isMotionReduced ? 'waiting' : 'running');
  const version = useSignal(0);
  const isRunning = mode.value === 'running';
  useEffect(() => {
    if (!isRunning) return undefined;
    let lastMs: number | null = null;
    let frame = requestAnimationFrame(function onFrame(nowMs) {
      if (!document.hidden) {
        cluster.advance(Math.min(nowMs - (lastMs ?? nowMs), FRAME_MAX_MS) / SLOWDOWN);
        version.value += 1;
      }
      lastMs = nowMs;
      frame = requestAnimationFrame(onFrame); // a browser calls this only while the page is visible
    });
    return () => cancelAnimationFrame(frame);
  }, [isRunning]);
  version.value;
  const toggle = (nodes: readonly string[]): void => {
    for (const node of nodes) cluster.toggle(node);
    if (mode.value === 'waiting') mode.value = 'running';
    version.value += 1;
  };
  const pause = (): void => {
    mode.value = isRunning ? 'paused' : 'running';
  };
  const { leader, down, writes } = cluster;
  return html`<section class="cluster" aria-label="A running Raft cluster">
    <div class="ring">
      <svg viewBox="0 0 100 100" aria-hidden="true">
        ${SERVERS.flatMap((from, index) => SERVERS.slice(index + 1).map((to) => link(from, to)))}
        ${
          !isMotionReduced &&
          cluster.flights.map(({ from, to, kind, progress }) => {
            const [start, end] = [placeOf(from), placeOf(to)];
            return html`<circle class=${kind} r=${kind === 'heartbeat' ? 0.9 : 1.7}
            cx=${start.x + (end.x - start.x) * progress} cy=${start.y + (end.y - start.y) * progress} />`;
          })
        }
      </svg>
      <span class="client" style=${styleOf(CLIENT)}>client</span>
      ${SERVERS.map((node) => {
        const role = cluster.server(node)?.role ?? 'down';
        const action = `${role === 'down' ? 'Restart' : 'Crash'} server ${node}`;
        return html`<button type="button" key=${node} class=${`server ${role}`} style=${styleOf(node)} title=${action}
          aria-label=${`${action} (${role})`} onClick=${() => toggle([node])}><b>${node}</b>${role}</button>`;
      })}
    </div>
    <div class="story">
      <p class="controls">
        <button type="button" class="main" aria-disabled=${leader === undefined} onClick=${() => toggle(leader === undefined ? [] : [leader])}>Crash the leader</button>
        <button type="button" aria-disabled=${down.length === 0} onClick=${() => toggle(down)}>Restart${down.length > 0 && ` ${down.join(', ')}`}</button>
        <button type="button" onClick=${pause}>${isRunning ? 'Pause' : 'Play'}</button>
      </p>
      <p class="status" role="status">${describe(cluster)}</p>
      <p><b class="writes">${writes}</b> writes acknowledged</p>
      <${Figure} drawing=${drawLogs(cluster.world, ENTRIES_SHOWN, cluster.crashed)} />
      <p class="legend"><span class="color-blue">●</span> write <span class="color-purple">●</span> election
        ${' '}<span class="color-quiet">•</span> heartbeat or acknowledgement</p>
    </div>
  </section>`;
}

function describe(cluster: LiveCluster): string {
  const { leader, down } = cluster;
  if (2 * down.length > SERVERS.length)
    return `${down.length} of ${SERVERS.length} servers are down. Without a majority, no write can commit. Restart a server.`;
  if (leader !== undefined)
    return `${leader} is the leader of term ${cluster.server(leader)?.currentTerm}. A write commits once three servers have it.`;
  const candidates = SERVERS.filter((node) => cluster.server(node)?.role === 'candidate');
  if (candidates.length === 0)
    return 'There is no leader. The client retries until a follower times out and starts an election.';
  return `Election: ${candidates.join(' and ')} ${candidates.length === 1 ? 'asks' : 'ask'} for votes, and three are needed.`;
}

/** Returns a node's position in percent. The client is in the middle of the ring. */
function placeOf(node: string): { readonly x: number; readonly y: number } {
  const angle = (2 * Math.PI * SERVERS.indexOf(node)) / SERVERS.length;
  const radius = node === CLIENT ? 0 : 40;
  return { x: 50 + radius * Math.sin(angle), y: 53 - radius * Math.cos(angle) };
}

function styleOf(node: string): object {
  const { x, y } = placeOf(node);
  return { left: `${x}%`, top: `${y}%` };
}

function link(from: string, to: string): VNode {
  const [start, end] = [placeOf(from), placeOf(to)];
  return html`<line x1=${start.x} y1=${start.y} x2=${end.x} y2=${end.y} />`;
}
