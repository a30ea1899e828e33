import { quantile } from '../support/quantile.ts';
import type { Sample, Usage } from './samples.ts';

const [LEFT, TOP, WIDTH, HEIGHT, GAP] = [60, 110, 760, 120, 50];
const COLOURS = ['#0b62a4', '#12805c', '#b3600b'];

interface Panel {
  readonly title: string;
  /** One value for each sample. NaN leaves a gap. */
  readonly lines: Readonly<Record<string, readonly number[]>>;
  readonly isLogarithmic?: boolean;
}

/** Draws latency, memory and disk over one time axis, with a vertical line for each event. */
export function chartOf(samples: readonly Sample[]): string {
  const minutes = samples.at(-1)?.minute ?? 1;
  const x = (minute: number) => Math.round(LEFT + (WIDTH * minute) / minutes);
  const latency = (fraction: number) => samples.map(({ latenciesMs }) => quantile(latenciesMs, fraction));
  const byInstance = (resource: keyof Usage) =>
    Object.fromEntries(
      Object.keys(samples[0].usage).map((name) => [
        name,
        samples.map(({ usage }) => usage[name]?.[resource] ?? Number.NaN),
      ]),
    );
  const panels: Panel[] = [
    {
      title: 'Request latency with retries, ms',
      lines: { slowest: latency(1), p90: latency(0.9), median: latency(0.5) },
      isLogarithmic: true,
    },
    { title: 'Memory of each instance (RssAnon), MiB', lines: byInstance('memory') },
    { title: 'Data files, MiB', lines: byInstance('data') },
    { title: 'Write-ahead log, MiB', lines: byInstance('log') },
    { title: 'Load average of the whole machine', lines: { load: samples.map(({ loadAverage }) => loadAverage) } },
  ];
  const bottom = TOP + panels.length * (HEIGHT + GAP) - GAP;
  const marks = samples
    .filter(({ events }) => events.length > 0)
    .map(({ minute, events }) => {
      const label = `<g transform="translate(${x(minute)} ${TOP - 34}) rotate(-40)">${text(0, 0, events.join(', '), 'start')}</g>`;
      return `<path d="M${x(minute)} ${TOP - 28}V${bottom}" stroke="#ccc" stroke-dasharray="3"/>${label}`;
    });
  const xs = samples.map(({ minute }) => x(minute));
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 900 ${bottom + 50}" font-family="sans-serif" font-size="12">`,
    '<title>Latency, memory and disk during the soak test</title><rect width="100%" height="100%" fill="#fff"/>',
    ...marks,
    ...panels.flatMap((panel, index) => drawPanel(panel, TOP + index * (HEIGHT + GAP), xs)),
    ...ticksUpTo(minutes, 8)
      .filter((tick) => tick <= minutes)
      .map((tick) => text(x(tick), bottom + 14, tick, 'middle')),
    text(LEFT + WIDTH / 2, bottom + 34, 'minutes', 'middle'),
    '</svg>\n',
  ].join('\n');
}

function drawPanel({ title, lines, isLogarithmic }: Panel, top: number, xs: readonly number[]): string[] {
  const scale = (value: number) => (isLogarithmic ? Math.log10(Math.max(1, value)) : value);
  const most = scale(quantile(Object.values(lines).flat().filter(Number.isFinite), 1));
  const ticks = isLogarithmic
    ? Array.from({ length: Math.ceil(most) + 1 }, (_, power) => 10 ** power)
    : ticksUpTo(Math.max(1, most), 5);
  const y = (value: number) => Math.round(top + HEIGHT * (1 - scale(value) / scale(Math.max(...ticks))));
  const grid = ticks.map(
    (tick) => `<path d="M${LEFT} ${y(tick)}h${WIDTH}" stroke="#e4e4e4"/>${text(LEFT - 8, y(tick), tick, 'end')}`,
  );
  const curves = Object.entries(lines).map(([name, values], index) => {
    const steps = values.map((value, at) =>
      Number.isNaN(value) ? '' : `${Number.isFinite(values[at - 1]) ? 'L' : 'M'}${xs[at]} ${y(value)}`,
    );
    const legend = text(LEFT + WIDTH + 12, top + 10 + 16 * index, name, 'start', COLOURS[index]);
    return `<path d="${steps.join('')}" fill="none" stroke="${COLOURS[index]}" stroke-width="1.3"/>${legend}`;
  });
  return [text(LEFT, top - 16, title, 'start', '#000'), ...grid, ...curves];
}

/** Returns round numbers from 0 to at least `most`, with at most `count` steps. */
function ticksUpTo(most: number, count: number): number[] {
  const power = 10 ** Math.floor(Math.log10(most / count));
  const step = power * ([1, 2, 5].find((factor) => factor * power * count >= most) ?? 10);
  return Array.from({ length: Math.ceil(most / step) + 1 }, (_, index) => Number((index * step).toPrecision(3)));
}

function text(x: number, y: number, words: string | number, anchor: string, colour = '#666'): string {
  return `<text x="${x}" y="${y + 4}" text-anchor="${anchor}" fill="${colour}">${words}</text>`;
}
