/**
 * Measures in Debian's Chromium, without a graphics card, how fast the studio opens 100,000 steps of ten nodes, goes to any of
 * them, and how its diagram follows a gesture over them: from the event to the last pixel.
 *
 *     node --conditions=coterie-source bench/studio.ts
 */
import { existsSync } from 'node:fs';
import { buildSync } from 'esbuild';
import { chromium } from 'playwright-core';
import { COLOURS } from '../src/kernel/html/colours.ts';

const CHROMIUM = '/usr/bin/chromium';
const STEPS = 100_000;
const BUDGET_MS = 8;

const PAGE = `<!doctype html>
<style>${COLOURS}</style>
<canvas style="display: block; height: 600px; width: 1400px"></canvas>
<p style="font: 13px system-ui">The studio's first screen has had the browser load its <b>fonts</b> before a run opens.</p>`;

/** Simulates ten nodes that gossip, in the page itself, and then zooms in and moves about as a hand would. */
const SCRIPT = `
import { address, Process } from '../src/kernel/index.ts';
import { Simulation } from '../src/runtimes/sim/index.ts';
import { protocolOf } from '../src/lab/scenarios/protocol.ts';
import { openRecorded } from '../src/studio/open.ts';
import { Diagram } from '../src/studio/page/diagram.ts';
import { simulatedSystem } from '../src/studio/system.ts';
import { timelineOf } from '../src/studio/timeline.ts';

const names = [...'abcdefghij'];
class Gossip extends Process {
  onStart() { this.setTimer('tell', 20); }
  onTimer() {
    for (const apart of [1, 3, 7]) {
      const to = names[(names.indexOf(this.self) + apart) % names.length];
      this.send(address(to), { type: ['push', 'pull', 'digest'][apart >> 1 & 3] ?? 'digest' });
    }
    this.setTimer('tell', 20);
  }
  onMessage(from, { type }) { if (type === 'pull') this.send(from, { type: 'rows' }); }
}
const simulation = new Simulation({ seed: 1, record: true, nodes: new Map(names.map((name) => [name, () => new Gossip()])) });
for (let untilMs = 1_000; simulation.trace.steps.length < ${STEPS}; untilMs += 1_000) simulation.run({ untilMs });
const { header, steps } = simulation.trace;
const trace = { header, steps: steps.slice(0, ${STEPS}) };

const canvas = document.querySelector('canvas');
const frames = [];
const request = requestAnimationFrame.bind(window);
window.requestAnimationFrame = (draw) => request((now) => {
  const start = performance.now();
  draw(now);
  canvas.getContext('2d').getImageData(0, 0, 1, 1); // waits until all is painted
  frames.push(performance.now() - start);
});
const frame = () => new Promise((resolve) => request(() => request(resolve)));
const start = performance.now();
const timeline = timelineOf(trace);
const diagram = new Diagram(canvas, { onStep() {}, onMessage() {}, titleOf: () => '' });
diagram.show(timeline, ${STEPS / 2});
await frame();
const opened = performance.now() - start;
const wheel = (delta) => canvas.dispatchEvent(new WheelEvent('wheel', { ...delta, clientX: 700, clientY: 100, cancelable: true }));
const found = [];
for (let zoom = 1; zoom < ${STEPS / 10}; zoom *= 4) {
  frames.length = 0;
  for (let turn = 0; turn < 40; turn += 1) {
    wheel({ deltaX: turn < 20 ? 40 : -40 });
    await frame();
  }
  found.push({ zoom, frames: frames.toSorted((a, b) => a - b) });
  diagram.zoom(4);
  await frame();
}

const protocol = protocolOf({ nodes: Object.fromEntries(names.map((name) => [name, () => new Gossip()])) }, 'gossip');
const began = performance.now();
const run = openRecorded(trace, simulatedSystem(() => protocol));
run.moment();
const ready = performance.now() - began;
const jumps = [];
for (let jump = 1; jump <= 100; jump += 1) {
  const left = performance.now();
  run.goTo((jump * 7_919) % ${STEPS});
  run.moment();
  jumps.push(performance.now() - left);
}
jumps.sort((a, b) => a - b);
window.measured = { opened, found, ready, jumps };
`;

interface Measured {
  readonly opened: number;
  /** Time from loading the trace until the states of its last step are available. */
  readonly ready: number;
  readonly jumps: readonly number[];
  readonly found: readonly { readonly zoom: number; readonly frames: readonly number[] }[];
}

if (!existsSync(CHROMIUM)) throw new Error(`there is no ${CHROMIUM}: install it to run this`);
const browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox', '--disable-gpu'] });
const page = await browser.newPage({ viewport: { width: 1400, height: 700 } });
page.on('pageerror', (error) => console.error(error.message));
const stdin = { contents: SCRIPT, resolveDir: import.meta.dirname };
const { outputFiles } = buildSync({ stdin, bundle: true, format: 'esm', write: false });
await page.setContent(PAGE);
await page.addScriptTag({ type: 'module', content: outputFiles.map(({ text }) => text).join('') });
const measured = await page.waitForFunction(() => Reflect.get(globalThis, 'measured'), null, {
  timeout: 300_000,
  polling: 500,
});
const { opened, found, ready, jumps }: Measured = await measured.jsonValue();
await browser.close();

console.log(
  `${STEPS.toLocaleString('en')} steps of ten nodes: ${opened.toFixed(0)} ms from the trace to the first picture`,
);
console.log(
  `${ready.toFixed(0)} ms to its last moment with all states (budget: 300 ms); to any other one ${jumps[50]?.toFixed(1)} ms, ${jumps[99]?.toFixed(1)} ms at most (budget: 50 ms)`,
);
console.log(
  `${'seen'.padStart(14)}  ${'a frame'.padStart(8)}  least     (budget: ${BUDGET_MS} ms; what else runs here only ever adds)`,
);
for (const { zoom, frames } of found) {
  const at = (share: number): string => `${(frames[Math.floor(frames.length * share)] ?? Number.NaN).toFixed(1)} ms`;
  const steps = Math.round(STEPS / zoom).toLocaleString('en');
  console.log(`${`${steps} steps`.padStart(14)}  ${at(0.5).padStart(8)}  ${at(0).padStart(8)}`);
}
