/** As much of Redis as Redlock needs: keys that expire, and its three scripts, recognized by their comments. */
import { hash } from 'node:crypto';
import { createServer } from 'node:net';

const keys = new Map();
const scripts = new Map();
const get = (key) => (keys.get(key)?.expiresAt > Date.now() ? keys.get(key).value : undefined);

function evaluate(script, _keyCount, key, value, ttlMs) {
  scripts.set(hash('sha1', script), script);
  const expected = script.includes('already exists') ? undefined : value;
  if (get(key) !== expected) return 0;
  if (script.includes('Only remove')) keys.delete(key);
  else keys.set(key, { value, expiresAt: Date.now() + Number(ttlMs) });
  return 1;
}

function execute([name, ...args]) {
  if (name === 'eval') return `:${evaluate(...args)}`;
  if (name === 'evalsha')
    return scripts.has(args[0]) ? `:${evaluate(scripts.get(args[0]), ...args.slice(1))}` : '-NOSCRIPT';
  if (name === 'info') return '+loading:0';
  return `-ERR unknown command '${name}'`;
}

/** Returns the first command in `input` and the remaining input, or null if the command is incomplete. */
function parse(input) {
  const header = /^\*(\d+)\r\n/.exec(input);
  if (header === null) return null;
  const command = [];
  let rest = input.slice(header[0].length);
  while (command.length < Number(header[1])) {
    const length = /^\$(\d+)\r\n/.exec(rest);
    const end = length === null ? Infinity : length[0].length + Number(length[1]);
    if (rest.length < end + 2) return null;
    command.push(rest.slice(length[0].length, end));
    rest = rest.slice(end + 2);
  }
  return { command, rest };
}

createServer((socket) => {
  let input = '';
  socket.on('error', () => {});
  socket.on('data', (data) => {
    input += data;
    for (let parsed = parse(input); parsed !== null; parsed = parse(input)) {
      input = parsed.rest;
      socket.write(`${execute(parsed.command)}\r\n`);
    }
  });
}).listen(6379);
