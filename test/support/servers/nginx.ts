import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Subprocess } from '../subprocess.ts';
import { tool } from '../tools.ts';
import { eventually } from '../until.ts';

/**
 * Runs nginx, and waits until it listens. Only its paths and its limit on connections differ from the defaults.
 * @param server  the contents of its `server` block
 * @param http  further contents of its `http` block
 */
export async function startNginx(directory: string, server: string, http = ''): Promise<Subprocess> {
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`);
  const config = `
daemon off;
master_process off;
pid nginx.pid;
events { worker_connections 4096; }
http { access_log off; ${paths.join(' ')} ${http} server { ${server} } }`;
  await writeFile(join(directory, 'nginx.conf'), config);
  const nginx = new Subprocess('nginx').spawn(tool('nginx'), ['-p', directory, '-c', 'nginx.conf', '-e', 'stderr']);
  await nginx.during(eventually(() => existsSync(join(directory, 'nginx.pid'))));
  return nginx;
}
