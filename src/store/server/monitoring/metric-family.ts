/** The kinds of metric, and Prometheus's text format. */
import { printableLines } from '../../../kernel/text/printable.ts';
import type { Histogram } from '../../../runtimes/host/histogram.ts';

export type Labels = Readonly<Record<string, string>>;
export type Series<Value = number> = readonly [labels: Labels, value: Value];
type Numbers = number | readonly Series[];

/**
 * A Prometheus metric family. Invariant: its type is `histogram` exactly if its values are `Histogram`s. The type is
 * never inferred from the name.
 */
export type Family =
  | readonly [name: string, help: string, values: Numbers, type: 'counter' | 'gauge']
  | readonly [name: string, help: string, values: readonly Series<Histogram>[], type: 'histogram'];

export function counter(name: `${string}_total`, help: string, values: Numbers): Family {
  return [name, help, values, 'counter'];
}

export function gauge(name: string, help: string, values: Numbers): Family {
  return [name, help, values, 'gauge'];
}

export function histogram(name: string, help: string, values: readonly Series<Histogram>[]): Family {
  return [name, help, values, 'histogram'];
}

export function formatFamily([name, help, values, type]: Family): string {
  const series: readonly Series<number | Histogram>[] = typeof values === 'number' ? [[{}, values]] : values;
  return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${series.map((one) => formatSeries(name, ...one)).join('')}`;
}

function formatSeries(name: string, labels: Labels, value: number | Histogram): string {
  if (typeof value !== 'number') return formatHistogram(name, labels, value);
  const pairs = Object.entries(labels).map(([label, text]) => `${label}="${labelValue(text)}"`);
  return `${name}${pairs.length === 0 ? '' : `{${pairs.join(',')}}`} ${value}\n`;
}

/** Prometheus's text format has escapes for backslash, double quote and newline only. */
function labelValue(text: string): string {
  return printableLines(text).replace(/[\\"]/g, '\\$&').replaceAll('\n', '\\n');
}

function formatHistogram(name: string, labels: Labels, { bounds, counts, sumSeconds }: Histogram): string {
  let [text, total] = ['', 0];
  for (const [index, count] of counts.entries()) {
    total += count;
    text += formatSeries(`${name}_bucket`, { ...labels, le: String(bounds[index] ?? '+Inf') }, total);
  }
  return text + formatSeries(`${name}_sum`, labels, sumSeconds) + formatSeries(`${name}_count`, labels, total);
}
