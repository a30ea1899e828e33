import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Subprocess } from '../subprocess.ts';
import { tool } from '../tools.ts';

/** Runs HAProxy in HTTP mode, with `listen` as the contents of its section `listen store`. It may not listen yet. */
export async function startHaproxy(directory: string, listen: string): Promise<Subprocess> {
  const config = `defaults
  mode http
  timeout connect 60s
  timeout client 60s
  timeout server 60s
listen store
${listen}
`;
  await writeFile(join(directory, 'haproxy.cfg'), config);
  return new Subprocess('haproxy').spawn(tool('haproxy'), ['-db', '-n', '200', '-f', join(directory, 'haproxy.cfg')]);
}
