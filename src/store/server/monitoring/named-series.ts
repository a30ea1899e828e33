/** Labels the series of queues and crons, whose names are chosen by users. */
import { printableLines } from '../../../kernel/text/printable.ts';
import type { Labels } from './metric-family.ts';
import type { InNamespace } from './sampler.ts';

const NAME_LENGTH_MAX = 256;

type Label = 'queue' | 'cron';
type Named = InNamespace & { readonly name: string };
type Group<Item> = readonly [Labels, readonly Item[]];

/**
 * Groups items into series. `showsNames` is false if the caller may not read keys, which contain the names. One
 * unlabelled series then covers all items of all namespaces.
 */
export function seriesGroups<Item extends Named>(
  label: Label,
  items: readonly Item[],
  { showsNames, isComplete }: { readonly showsNames: boolean; readonly isComplete: boolean },
): Group<Item>[] {
  if (showsNames) return byLabel(label, items);
  return items.length > 0 || isComplete ? [[{}, items]] : [];
}

/** Items whose names are equal once they are shortened and escaped share a series, because duplicates are invalid. */
export function byLabel<Item extends Named>(label: Label, items: readonly Item[]): Group<Item>[] {
  const groups = new Map<string, readonly [Labels, Item[]]>();
  for (const item of items) {
    const labels = labelsOf(label, item);
    const id = JSON.stringify(labels);
    const group = groups.get(id) ?? [labels, []];
    group[1].push(item);
    groups.set(id, group);
  }
  return [...groups.values()];
}

/** The label is not `namespace`, which Prometheus sets to the Kubernetes namespace of the pod that it scrapes. */
function labelsOf(label: Label, { namespace, name }: Named): Labels {
  const own = { [label]: printableLines(name.slice(0, NAME_LENGTH_MAX).toWellFormed()) };
  return namespace === '' ? own : { key_namespace: printableLines(namespace), ...own };
}

export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

export function max(values: readonly number[]): number {
  return Math.max(0, ...values);
}
