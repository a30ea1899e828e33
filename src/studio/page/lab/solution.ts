import { fromJson, toJson } from '../../../kernel/data/json.ts';
import {
  SOLUTION_PATH,
  type Solution,
  type SolutionCall,
  type SolutionInfo,
  TOKEN_PARAMETER,
} from '../../lab/solution.ts';

/** Connects to the solution that this site's server runs. Returns null unless the page's address has its token. */
export async function connectSolution(): Promise<Solution | null> {
  const token = new URLSearchParams(location.search).get(TOKEN_PARAMETER);
  if (token === null) return null;
  const info = await post<SolutionInfo>(token, { type: 'open' });
  const { version } = info;
  return {
    ...info,
    execute: (request) => post(token, { type: 'execute', version, request }),
    search: (request) => post(token, { type: 'search', version, request }),
  };
}

async function post<T>(token: string, call: SolutionCall): Promise<T> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  const body = JSON.stringify(toJson(call));
  const response = await fetch(`./${SOLUTION_PATH}`, { method: 'POST', headers, body }).catch((cause) => {
    throw new Error('The studio has stopped, so the solution cannot run. Start it again, and open its new address.', {
      cause,
    });
  });
  if (!response.ok) throw new Error((await response.text()).trim());
  return fromJson(await response.json()) as T;
}
