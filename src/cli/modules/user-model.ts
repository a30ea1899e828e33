import { isObject } from '../../kernel/is-object.ts';
import { deterministic, type SequentialModel } from '../../lab/histories/index.ts';
import { UsageError } from '../command.ts';
import { importModule } from './import-module.ts';

type Model = SequentialModel<unknown, unknown, unknown>;

/** Returns whether a `--model` value is a file path rather than the name of a built-in model. */
export function isFile(model: string): boolean {
  return /[/\\]|\.[cm]?[jt]s$/.test(model);
}

/** Loads a user's sequential model from the module's `model` export or its default export. */
export async function loadModel(file: string): Promise<Model> {
  const exports = await importModule(file);
  const model = exports['model'] ?? exports['default'];
  if (!isObject(model) || typeof model['init'] !== 'function') throw noModel(file);
  const name = typeof model['name'] === 'string' ? model['name'] : file;
  // The shape of a user's export cannot be checked statically.
  const given = { ...model, name } as unknown as Model & Parameters<typeof deterministic<unknown, unknown, unknown>>[0];
  if (typeof model['apply'] === 'function') return given;
  if (typeof model['run'] === 'function') return deterministic(given);
  throw noModel(file);
}

function noModel(file: string): UsageError {
  return new UsageError(
    `${file} must export a model, such as \`export const model = { name, init, run }\`; see docs/lab/histories.md`,
  );
}
