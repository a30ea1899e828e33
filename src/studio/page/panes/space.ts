import { useSignalEffect } from '@preact/signals';
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { Annotations, Hit } from '../../diagram/frame.ts';
import { type Timeline, timelineOf } from '../../views/timeline.ts';
import type { Session } from '../debugger/session.ts';
import { Diagram } from '../graphics/diagram.ts';

const STEPS_SEEN = 50;
const STEPS_SEEN_MAX = 120;

/**
 * The space-time diagram. The canvas is hidden from screen readers, which get the same information from the step list.
 */
export function Space({ session }: { readonly session: Session }): VNode {
  const canvas = useRef<HTMLCanvasElement>(null);
  const { run, diagram, timeline, at, order, annotations } = session;
  useEffect(() => {
    if (canvas.current === null) return undefined;
    const drawn = new Diagram(canvas.current, {
      onStep: (step) => session.goTo(step),
      onMessage: (message) => session.goTo((run.timeline.messages.endedIn[message] ?? -1) + 1 || run.at),
      titleOf: (hit) => titleOf(session, run.timeline, hit),
    });
    diagram.value = drawn;
    return () => drawn.close();
  }, [session]);
  useSignalEffect(() => {
    diagram.value?.show(timeline.value, at.value, annotations.value, order.value);
  });
  // A long run opens zoomed in on the current step. The overview strip shows the whole run.
  useSignalEffect(() => {
    order.value;
    const { count } = run.timeline;
    if (count > STEPS_SEEN_MAX) diagram.value?.zoom(count / STEPS_SEEN);
  });
  const style = { '--lanes': timeline.value.nodes.length };
  return html`<section class="space" style=${style} aria-label="Space-time diagram"><canvas ref=${canvas} aria-hidden="true"></canvas></section>`;
}

function titleOf({ run }: Session, { numbers, messages, types, nodes }: Timeline, hit: Hit): string {
  if (hit.type === 'step') return `${numbers[hit.at - 1]}. ${run.titleOf(hit.at)}`;
  const name = (lane: number | undefined): string => nodes[lane ?? -1] ?? '';
  return `${types[messages.type[hit.message] ?? 0]} from ${name(messages.from[hit.message])} to ${name(messages.to[hit.message])}`;
}

/** The compared branch's diagram, with buttons that go to the first step that differs. */
export function Comparison({ session }: { readonly session: Session }): VNode | null {
  const canvas = useRef<HTMLCanvasElement>(null);
  const other = session.other.value;
  const common = session.common.value ?? 0;
  useEffect(() => {
    if (canvas.current === null || other === null) return undefined;
    const timeline = timelineOf(other.trace, session.run.system.nodes);
    const drawn = new Diagram(canvas.current, {
      onStep: (at) => session.goTo(at, other),
      onMessage: () => {},
      titleOf: (hit) => (hit.type === 'step' ? session.numberOf(hit.at, other) : ''),
    });
    const annotations: Annotations = { violations: other.violations, common, hidesStrip: true };
    drawn.show(timeline, common, annotations, session.order.value);
    return () => drawn.close();
  }, [other, common, session.order.value]);
  if (other === null) return null;
  const style = { '--lanes': session.timeline.value.nodes.length };
  return html`<section class="comparison" aria-label=${`Compared with ${other.name}`}>
    <p><span>Below: <b>${other.name}</b>, identical up to step <b>${session.numberOf(common)}</b>. First difference:</span>
      <button type="button" aria-label="First difference above" onClick=${() => session.goTo(common + 1)}>above</button>
      <button type="button" aria-label="First difference below" onClick=${() => session.goTo(common + 1, other)}>below</button>
      <button type="button" onClick=${() => session.compareWith(null)}>Close</button></p>
    <div class="space" style=${style}><canvas ref=${canvas} aria-hidden="true"></canvas></div>
  </section>`;
}
