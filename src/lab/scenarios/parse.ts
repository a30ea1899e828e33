import { parseStore, type StoreScenario } from '../../store/verification/scenarios/scenario.ts';
import { parseYear, type YearScenario } from '../../store/verification/year/scenario.ts';
import { withoutSchema } from '../located-json/parts.ts';
import { type JsonProblem, readJson } from '../located-json/read-json.ts';
import { field, type JsonNode, object, ScenarioError, text, where } from './fields.ts';
import { checkFaultCount, SETTING, type Setting } from './setting.ts';

/** A scenario for a user's protocol. `module` is a path relative to the scenario file. */
export interface ProtocolScenario extends Setting {
  readonly system: 'module';
  readonly module: string;
}

export type Scenario = ProtocolScenario | StoreScenario | YearScenario;

/** Parses and validates the text of a scenario file. Throws `ScenarioError`. */
export function parseScenario(file: string, name: string): Scenario {
  return scenarioOf(readScenarioFile(file), name);
}

/** Parses the JSON of a scenario file. Throws `ScenarioError`. */
export function readScenarioFile(file: string): JsonNode {
  const { value, lines } = readJson(file, syntaxError);
  return { value: withoutSchema(value), lines, path: '' };
}

/** Validates the fields of a parsed scenario file. Throws `ScenarioError`. */
export function scenarioOf(part: JsonNode, name: string): Scenario {
  const system = field(part, 'system', text);
  if (system === 'store') return parseStore(part, name);
  if (system === 'year') return parseYear(part, name);
  const setting = object({ system: text, ...SETTING })(part);
  checkFaultCount(setting);
  if (/\.[cm]?[jt]s$/.test(system)) return { ...setting, system: 'module', module: system, name };
  const place = where({ ...part, path: 'system' });
  throw new ScenarioError(`${place}: expected "store", "year", or a module such as "./lock.ts", found "${system}"`);
}

function syntaxError({ path, line, column, what }: JsonProblem): ScenarioError {
  const part = path === undefined ? '' : `${path || 'the scenario'} `;
  return new ScenarioError(`line ${line}, column ${column}: ${part}${what}`);
}
