import type { Json } from '../../kernel/data/json.ts';
import { print } from '../../kernel/data/print.ts';
import type { OptionTypes } from '../../kernel/options.ts';
import type { NodeDefinition } from '../../kernel/process.ts';
import { invalidArgument, requireOptions } from '../../kernel/require-options.ts';
import { isTexts } from '../scenarios/fields.ts';
import { writeJson } from './exact-json.ts';
import type { ExternalOptions } from './external-process.ts';

/** What a module says about an external node. It never includes the command. */
export interface Declaration {
  readonly config: Json;
  readonly options: ExternalOptions;
}

const OPTIONS: OptionTypes<Pick<ExternalOptions, 'clock' | 'peers'>> = { clock: 'boolean', peers: 'array' };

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
  requireOptions('external()', options, OPTIONS);
  if (!isTexts(options.peers ?? []))
    throw invalidArgument(`peers must be a list of names: got ${print(options.peers)}`);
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
