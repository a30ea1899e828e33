import { withoutSchema } from '../located-json/parts.ts';
import { type JsonProblem, readJson } from '../located-json/read-json.ts';
import { type JsonNode, object, ScenarioError, text } from './fields.ts';
import { checkFaultCount, SETTING, type Setting } from './setting.ts';

/** A scenario for a user's protocol. `module` is a path relative to the scenario file. */
export interface ProtocolScenario extends Setting {
  readonly system: 'module';
  readonly module: string;
}

/** Parses the JSON of a scenario file. Throws `ScenarioError`. */
export function readScenarioFile(file: string): JsonNode {
  const { value, lines } = readJson(file, syntaxError);
  return { value: withoutSchema(value), lines, path: '' };
}

/** Validates the fields of a scenario whose system is a module. Throws `ScenarioError`. */
export function parseProtocolScenario(part: JsonNode, name: string): ProtocolScenario {
  const setting = object({ system: text, ...SETTING })(part);
  checkFaultCount(setting);
  return { ...setting, system: 'module', module: setting.system, name };
}

function syntaxError({ path, line, column, what }: JsonProblem): ScenarioError {
  const part = path === undefined ? '' : `${path || 'the scenario'} `;
  return new ScenarioError(`line ${line}, column ${column}: ${part}${what}`);
}
