import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { execute } from '../../support/command.ts';
import { MAIN } from '../../support/paths.ts';
import { freePorts } from '../../support/ports.ts';
import { skipWithout, tool } from '../../support/tools.ts';

/**
 * Source of a script that starts a service as systemd does. Once the main process is ready, it prints that process's
 * name, and sends SIGUSR1 and SIGTERM.
 */
const MANAGER = `
import os, select, signal, socket, struct, subprocess, sys, time
listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
listener.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
listener.bind(sys.argv[1])
service = subprocess.Popen(sys.argv[2:], env={**os.environ, 'NOTIFY_SOCKET': sys.argv[1]}, stdout=sys.stderr)
while service.poll() is None:
    if not select.select([listener], [], [], 0.1)[0]: continue
    message, ancillary, _, _ = listener.recvmsg(4096, 4096)
    if b'READY=1' not in message or struct.unpack('3i', ancillary[0][2])[0] != service.pid: continue
    print(open(f'/proc/{service.pid}/comm').read().strip(), message.decode())
    service.send_signal(signal.SIGUSR1)
    time.sleep(0.3)
    service.terminate()
print('exit', service.returncode)`;

async function serve(...flags: string[]) {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'coterie-systemd-'));
  const [port] = await freePorts(1);
  const service = [
    process.execPath,
    MAIN,
    'serve',
    '--data',
    join(directory.path, 'data'),
    '--client',
    `127.0.0.1:${port}`,
  ];
  return await execute(tool('python3'), ['-c', MANAGER, join(directory.path, 'notify'), ...service, ...flags]);
}

describe('serve under systemd', {
  skip: process.platform !== 'linux' ? 'needs Linux' : skipWithout('python3'),
}, () => {
  it('under systemd, serve reports readiness, sets its process name, ignores SIGUSR1, and prints no terminal hints', async () => {
    const { stdout, stderr } = await serve();
    assert.match(stdout, /^coterie READY=1\nSTATUS=serving\nexit 0/);
    assert.doesNotMatch(stderr, /Debugger|inspector|Ctrl-C|another terminal/);
  });

  it('under systemd, serve exits without reporting readiness if a setting is invalid', async () => {
    assert.equal((await serve('--audit', 'wirtes')).stdout, 'exit 2\n');
  });

  it('under systemd, serve reports which members it waits for, and can be stopped meanwhile', async () => {
    const [a, b] = await freePorts(2);
    const { stdout } = await serve('--cluster', `a=127.0.0.1:${a},b=127.0.0.1:${b}`);
    assert.match(stdout, /READY=1\nSTATUS=no quorum: waiting for b\nexit 0/);
  });
});
