/** Real processes and a TCP proxy on loopback, to confirm what a simulation has found. Nothing here uses Coterie. */
import { spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { connect, createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

/** Starts a process that ends with this one. `until` resolves with the match of the next line that fits a pattern. */
export function startProcess(command, args, env = {}) {
  const child = spawn(command, args, { env: { ...process.env, ...env } });
  process.on('exit', () => child.kill('SIGKILL'));
  const lines = new EventEmitter();
  for (const input of [child.stdout, child.stderr]) {
    createInterface({ input }).on('line', (line) => lines.emit('line', line));
  }
  const until = (pattern) =>
    new Promise((resolve) => lines.on('line', (line) => pattern.test(line) && resolve(pattern.exec(line))));
  return { lines, until };
}

/** Starts a Node program, and prints its output under a name. */
export function startNode(name, file, env) {
  const started = startProcess(process.execPath, [fileURLToPath(file)], env);
  started.lines.on('line', (line) => console.log(`${(performance.now() / 1000).toFixed(2)} s  ${name}: ${line}`));
  return started;
}

/** Forwards connections to `target`. `links` has both sockets of each, for the caller to break. */
export async function startProxy(target) {
  const links = [];
  const listener = createServer((client) => {
    const server = connect(target);
    for (const socket of [client, server]) socket.on('error', () => {});
    client.pipe(server).pipe(client);
    links.push({ client, server });
  });
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  return { port: listener.address().port, listener, links };
}

/** Ends the script, with a failure if `finding` does not resolve within a minute. */
export async function confirm(finding) {
  setTimeout(() => {
    console.log('not reproduced');
    process.exit(1);
  }, 60_000);
  console.log(`reproduced: ${await finding()}`);
  process.exit(0);
}
