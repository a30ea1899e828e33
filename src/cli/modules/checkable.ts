import { pathToFileURL } from 'node:url';
import { NondeterminismError } from '../../kernel/determinism/error.ts';
import { isObject } from '../../kernel/is-object.ts';
import { errorMessage } from '../../kernel/realms.ts';
import { checkExports } from '../../lab/scenarios/exports.ts';
import { protocolOf } from '../../lab/scenarios/protocol.ts';
import { SUBJECT, type Variants } from '../../protocols/entry.ts';
import { asksSomething, checkModel } from '../../runtimes/check/known-fields.ts';
import type { Model } from '../../runtimes/check/model.ts';
import { checkOptionNames, checkOptions } from '../../runtimes/check/process/check-options.ts';
import type { ProcessModelOptions } from '../../runtimes/check/process/options.ts';
import type { CheckedWorld } from '../../runtimes/check/process/world.ts';
import { restrictionsOf } from '../../studio/load-sized.ts';
import { UsageError } from '../command.ts';
import { entryFile, folders } from './catalogue.ts';
import { importModule } from './import-module.ts';

/** What a module exports for the checker. Its state and history types are unknown here. */
export type Checkable = CheckableProcesses | CheckableModel;

export interface CheckableProcesses {
  readonly type: 'processes';
  readonly options: ProcessModelOptions<unknown>;
  /** Priority for best-first search, which expands the highest-scoring state first. Null if the module exports none. */
  readonly score: ((world: CheckedWorld<unknown>) => number) | null;
  /** Description of the restrictions that a catalogue protocol puts on its search, or null. */
  readonly restrictions: string | null;
}

export interface CheckableModel {
  readonly type: 'model';
  readonly model: Model<unknown, unknown>;
  readonly score: ((state: unknown) => number) | null;
}

/**
 * Loads a user's module for the model checker. The module has one of two forms:
 * - It exports a `model`, which is a plain state machine.
 * - It exports `nodes`, `spec` and `inputs`, as for the simulator, and optionally `check` with options for
 *   `processModel`.
 * Either form may also export a `score` function for best-first search.
 */
export async function loadCheckable(file: string): Promise<Checkable> {
  const checkable = checkableOf(await importModule(file), file);
  const [, entry] = SUBJECT.exec(file) ?? [];
  const hasSize = entryFile(file) !== null && entryFile(`${entry}/size`) !== null;
  if (checkable.type === 'model' || !hasSize) return checkable;
  return { ...checkable, restrictions: await restrictionsOf(file, importModule) };
}

export function checkableOf(exports: Readonly<Record<string, unknown>>, file: string): Checkable {
  const { nodes, model, check = {} } = exports;
  checkExports(exports, file);
  const score = isFunction(exports['score']) ? exports['score'] : null;
  if (model !== undefined) {
    if (nodes !== undefined) throw new UsageError(`${file} must export either nodes or a model, not both`);
    return { type: 'model', model: checkedModel(model, file), score };
  }
  blamingModule(() => checkOptionNames("'check'", check));
  const protocol = protocolOf(exports, file);
  const options: ProcessModelOptions<unknown> = {
    inputs: protocol.inputs,
    ...protocol.spec,
    ...(check as Partial<ProcessModelOptions<unknown>>),
    nodes: protocol.nodes,
  };
  blamingModule(() => checkOptions(options));
  if (!asksSomething(options)) {
    throw new UsageError(
      `${file} has no properties to check: export some, such as \`export const spec = { invariants: { … } }\``,
    );
  }
  return { type: 'processes', options, score, restrictions: null };
}

/**
 * Returns the additional instances to check for a catalogue protocol, such as `paxos/checks/termination`. Empty for any
 * other module.
 */
export async function furtherChecksOf(subject: string): Promise<string[]> {
  const file = folders().includes(subject) ? entryFile(`${subject}/checks`) : null;
  if (file === null) return [];
  const { variants }: { readonly variants: Variants } = await import(pathToFileURL(file).href);
  return [...variants.keys()].map((name) => `${subject}/checks/${name}`);
}

function checkedModel(model: unknown, file: string): Model<unknown, unknown> {
  const missing = ['initial', 'actions', 'next'].filter((name) => !isObject(model) || !isFunction(model[name]));
  if (missing.length === 0) {
    const checked = model as Model<unknown, unknown>;
    blamingModule(() => checkModel(checked));
    if (!asksSomething(checked.properties ?? {})) {
      throw new UsageError(
        `${file} has no properties to check: add \`properties: { invariants: { … } }\` to the model`,
      );
    }
    return checked;
  }
  throw new UsageError(
    `${file}: a model must have the functions initial, actions and next; missing: ${missing.join(', ')}`,
  );
}

function isFunction(value: unknown): value is (given: unknown) => number {
  return typeof value === 'function';
}

/** Runs `use`, and rethrows its errors as usage errors: the checker throws only if the user's module is invalid. */
export function blamingModule<T>(use: () => T): T {
  try {
    return use();
  } catch (error) {
    if (error instanceof NondeterminismError) throw error;
    const why = errorMessage(error);
    throw new UsageError(`cannot check the module: ${why}${duplicateCopyAdvice(why)}`, { cause: error });
  }
}

/**
 * Returns advice if the error suggests that the user's module imports a second copy of coterie. That copy does not know
 * that the checker is running a handler, so it rejects the handler's calls. It may be an older version, so the error is
 * recognized by its text.
 */
function duplicateCopyAdvice(why: string): string {
  if (!why.includes('a process acts only while a runtime steps it')) return '';
  return "; if the call is inside a handler, the module imports another copy of coterie: run that copy's CLI instead";
}
