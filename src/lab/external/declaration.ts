import type { Json } from '../../kernel/data/json.ts';
import { print } from '../../kernel/data/print.ts';
import type { NodeDefinition } from '../../kernel/process.ts';
import { checkFields } from '../../runtimes/check/known-fields.ts';
import { isTexts } from '../scenarios/fields.ts';
import { writeJson } from './exact-json.ts';
import type { ExternalOptions } from './external-process.ts';

/** What a module says about an external node. It never includes the command. */
export interface Declaration {
  readonly config: Json;
  readonly options: ExternalOptions;
}

const declarations = new WeakMap<NodeDefinition, Declaration>();

/**
 * Declares a node whose handlers are in the program that `--exec COMMAND` names. Properties find the node with
 * `world.all(ExternalProcess)`, and read its `state`.
 * @param config  sent to the program with every event. Default: `{}`
 *
 * @example
 * ```ts
 * export const nodes = { server: external({ clients: ['ann', 'bob'] }), ann: () => new Client(), bob: () => new Client() };
 * ```
 */
export function external(config: Json = {}, options: ExternalOptions = {}): NodeDefinition {
  writeJson(config, 'config');
  const { clock = false, peers = [] } = options;
  checkFields('the second argument of external()', options, ['clock', 'peers']);
  if (typeof clock !== 'boolean' || !isTexts(peers)) {
    throw new TypeError(`in external(), 'clock' must be a boolean and 'peers' a list of names: got ${print(options)}`);
  }
  const definition: NodeDefinition = ({ node }) => {
    throw new Error(`node '${node}' is external and has no program: run check, sim, run or studio with --exec COMMAND`);
  };
  declarations.set(definition, { config, options });
  return definition;
}

/** Returns null unless `external` made the definition. */
export function declarationOf(definition: NodeDefinition): Declaration | null {
  return declarations.get(definition) ?? null;
}
