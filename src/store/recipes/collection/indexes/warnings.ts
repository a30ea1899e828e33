/**
 * Warns when an index lacks entries or constraints that its user probably expects. Nothing here makes a request: the
 * causes are noticed in the values and definitions that a collection reads and writes anyway.
 */
import { warnOnce } from '../../../client/kv/warnings.ts';
import type { FieldTrials, SchemaTrials } from '../caches.ts';
import type { Entry, ParsedValue } from '../entry-codec.ts';
import { defaultedPaths, firstMissingPath, lacksField, unknownFieldAdvice } from './field-probes.ts';
import { fieldOf, type IndexLayout } from './layout.ts';
import type { StoredIndex } from './stored-index.ts';

/** An entry that is stored without a field that the schema fills in. */
interface MissedEntry {
  readonly key: string;
  readonly field: string;
  readonly revision: number;
}

/** What a collection has learned about an index that it declares. */
interface Findings {
  readonly index: IndexLayout;
  /**
   * The results that the store's collections share, and the trials that this one has started. It does not wait for the
   * trial of another collection, but runs its own. Null until the first write or build.
   */
  trials: (FieldTrials & { readonly started: Set<string> }) | null;
  isMisspelled: boolean;
  /** Number of builds that this collection is running. */
  builds: number;
  isReady: boolean;
  /** The newest such entry that was read before the index was known to be ready. */
  latestMissed: MissedEntry | null;
  /** An entry that is left out because it lacks the field at `position`, or null. */
  hidden: { readonly key: string; readonly position: number } | null;
  /** The lowest number of fields by which a query has selected. */
  fewestQueried: number;
}

/** Stores the entries in the form that the indexes need, and keeps their TTLs. */
export const REWRITE = 'collection.updateMany({ all: true }, (value) => value)';

export class IndexWarnings {
  readonly #schema: SchemaTrials;
  readonly #byName = new Map<string, Findings>();

  constructor(schema: SchemaTrials, declared: Iterable<IndexLayout>) {
    this.#schema = schema;
    for (const index of declared) {
      const { name, unique, fields } = index.definition;
      this.#byName.set(name, {
        index,
        trials: null,
        isMisspelled: false,
        builds: 0,
        isReady: false,
        latestMissed: null,
        hidden: null,
        // A unique index often leaves out entries on purpose, and serves only `get`.
        fewestQueried: unique ? fields.length : 0,
      });
    }
  }

  /** Learns from a valid value which indexed fields the schema fills in, and which it does not have. */
  async probeSchema({ json, output }: ParsedValue): Promise<void> {
    const { parse } = this.#schema;
    for (const findings of this.#byName.values()) {
      const { index } = findings;
      findings.trials ??= { ...this.#schema.ofIndex(index.definition), started: new Set() };
      const { started, finished, defaulted } = findings.trials;
      for (const field of index.definition.fields) {
        if (finished.has(field) || started.has(field)) continue;
        const missing = firstMissingPath(json, field);
        const trial = missing.length === 0 ? field : `${field}..${missing.length}`;
        if (finished.has(trial) || started.has(trial)) continue;
        started.add(trial);
        if (missing.length === 0) {
          for (const path of await defaultedPaths(parse, json, index, field)) defaulted.add(path);
        } else if (fieldOf(output, missing.join('.')) === undefined) {
          const advice = await unknownFieldAdvice(parse, json, missing);
          if (advice !== null) {
            // The advice can quote a name from this value, so other collections must run their own trial.
            warnOfUnknownField(findings, field, advice);
            continue;
          }
        }
        finished.add(trial);
      }
    }
  }

  /** Adds the defaults found so far to a definition, so that instances whose schema lacks them can warn. */
  withDefaulted(definition: StoredIndex): StoredIndex {
    const { name, state, defaulted = [] } = definition;
    const added = [...(this.#byName.get(name)?.trials?.defaulted ?? [])].filter((path) => !defaulted.includes(path));
    return added.length === 0 || state === 'dropped'
      ? definition
      : { ...definition, defaulted: [...defaulted, ...added] };
  }

  onDefinitions(stored: readonly StoredIndex[], revision: number): void {
    for (const { name, state } of stored) {
      const findings = this.#byName.get(name);
      if (findings === undefined) continue;
      findings.isReady = state === 'ready';
      const { index, isReady, latestMissed } = findings;
      // An entry that is older than the definitions may have been corrected for the build since it was read.
      if (isReady && latestMissed !== null && latestMissed.revision > revision)
        warnOfMissedEntry(index, latestMissed.key, latestMissed.field);
    }
  }

  /** Returns a promise only during a build, when it also probes the schema. */
  onRead({ key, revision, value: output }: Entry<unknown>, json: unknown): Promise<void> | undefined {
    let probed: Promise<void> | undefined;
    for (const findings of this.#byName.values()) {
      const field = filledField(findings.index, { json, output });
      if (field !== undefined) {
        if (findings.isReady) warnOfMissedEntry(findings.index, key, field);
        else if (revision > (findings.latestMissed?.revision ?? 0)) findings.latestMissed = { key, field, revision };
      } else if (findings.builds > 0) {
        probed = (probed ?? this.probeSchema({ json, output })).then(() => noteIfHidden(findings, key, json));
      }
    }
    return probed;
  }

  /** Call this after a put, with the stored state of an index that the collection declares. */
  onWritten(index: IndexLayout, key: string, json: unknown): void {
    const { name, unique, state, fields } = index.definition;
    const findings = this.#byName.get(name);
    if (findings === undefined) return;
    noteIfHidden(findings, key, json);
    const isUnchecked = unique && state === 'building' && fields.every((field) => fieldOf(json, field) !== undefined);
    if (isUnchecked && findings.builds === 0) warnOfNoBuild(index);
  }

  /** @param fieldCount  number of fields that the query gives in `where` or bounds */
  onQuery(index: IndexLayout, fieldCount: number): void {
    const findings = this.#byName.get(index.definition.name);
    if (findings === undefined) return;
    findings.fewestQueried = Math.min(findings.fewestQueried, fieldCount);
    warnIfHidden(findings);
  }

  async whileBuilding(name: string, build: () => Promise<void>): Promise<void> {
    const findings = this.#byName.get(name);
    if (findings === undefined) return build();
    findings.builds += 1;
    try {
      await build();
    } finally {
      findings.builds -= 1;
    }
  }
}

/** Call this after a put that has maintained an index which its collection does not declare. */
export function warnIfDefaultIsMissing(index: IndexLayout, key: string, json: unknown): void {
  const { state, defaulted = [] } = index.definition;
  const field = defaulted.find((path) => lacksField(json, path));
  if (state === 'ready' && field !== undefined) warnOfMissedEntry(index, key, field);
}

export function warnOfSkippedIndex(index: IndexLayout, key: string, reason: string): void {
  const problem = `the write of '${key}' has skipped ${index.title}, which this instance does not declare, because ${reason}`;
  const remedy = `Lookups miss the entry. Once all instances declare the index, call ${REWRITE} and ${index.buildCall}. If none needs it, drop it`;
  warnOnce('indexSkipped', index.rowPrefix, `${problem}. ${remedy}`);
}

/** Returns an indexed field that is not stored, and that the schema fills in with a value which the index would have. */
function filledField(index: IndexLayout, { json, output }: ParsedValue): string | undefined {
  if (output === json) return undefined;
  return index.definition.fields.find(
    (field) =>
      fieldOf(json, field) === undefined &&
      fieldOf(output, field) !== undefined &&
      index.fieldProblems(json, output).some((problem) => problem.field === field),
  );
}

function noteIfHidden(findings: Findings, key: string, json: unknown): void {
  const { fields, arrayField = '', includeMissing } = findings.index.definition;
  if (includeMissing !== undefined) return;
  const position = fields.findIndex((field) => fieldOf(json, field) === undefined);
  // No query can select an entry that lacks the first field, or a field up to the array.
  if (position <= Math.max(0, fields.indexOf(arrayField)) || position < (findings.hidden?.position ?? 0)) return;
  if (arrayField !== '' && findings.index.encodedValues(json, arrayField)?.length === 0) return;
  findings.hidden = { key, position };
  warnIfHidden(findings);
}

function warnOfMissedEntry(index: IndexLayout, key: string, field: string): void {
  const problem = `${index.title} misses '${key}', which is stored without "${field}", because the writer's schema has no default for that field`;
  const remedy = `Once all instances have the default, store it with ${REWRITE}`;
  warnOnce('indexMissesDefault', index.rowPrefix, `${problem}. ${remedy}`);
}

function warnIfHidden({ index, hidden, fewestQueried, isMisspelled }: Findings): void {
  if (hidden === null || hidden.position < fewestQueried || isMisspelled) return;
  const { fields, unique } = index.definition;
  const problem = `${index.title} leaves out '${hidden.key}', which has no "${fields[hidden.position]}", so a query by ${fields.slice(0, hidden.position).join(' and ')} alone misses it`;
  const remedy = `To find such entries, declare ${unique ? 'a second, non-unique index' : 'the index under a new name'} with includeMissing: true. To leave them out, declare includeMissing: false`;
  warnOnce('indexHidesEntries', index.rowPrefix, `${problem}. ${remedy}`);
}

function warnOfNoBuild(index: IndexLayout): void {
  const problem = `${index.title} is unique, but accepts duplicates of the existing entries until it is built`;
  warnOnce('indexNotBuilt', index.rowPrefix, `${problem}: call ${index.buildCall}, unless it is running`);
}

function warnOfUnknownField(findings: Findings, field: string, advice: string): void {
  const { index } = findings;
  findings.isMisspelled = true;
  const problem = `${index.title} is on the field "${field}", which the schema does not have, so it finds nothing by that field`;
  warnOnce('unknownIndexField', `${index.rowPrefix} ${field}`, `${problem}. ${advice}`);
}
