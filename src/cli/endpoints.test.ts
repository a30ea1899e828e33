import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { describe, it } from 'node:test';
import { shellWord } from '../runtimes/host/shell/words.ts';
import { localNodes } from '../store/admin/local-member.ts';
import { parse } from './arguments.ts';
import { get } from './commands/keys/get.ts';
import { serve } from './commands/run/serve.ts';
import { callFlags } from './flags/request-reply.ts';
import { parseEndpoints } from './flags/store-access.ts';
import { nextSteps } from './output/next-steps.ts';
import { runRecorded } from './recorded-terminal.fixture.ts';

describe('the endpoints of a command', () => {
  it('default to all members that coterie up starts', () => {
    const up = localNodes(3, 2379, 'data').map(({ client }) => client);
    assert.deepEqual(parseEndpoints(parse(get, ['k']), {}), up);
    assert.deepEqual(parseEndpoints(parse(get, ['k']), { COTERIE_ENDPOINTS: 'a:1, b:2' }), ['a:1', 'b:2']);
    const flag = parse(get, ['k', '--endpoints', 'c:3']);
    assert.deepEqual(parseEndpoints(flag, { COTERIE_ENDPOINTS: 'a:1' }), ['c:3']);
  });

  it('are all listed in suggested commands, unless they are the default', () => {
    const usual = nextSteps(['127.0.0.1:2379', '127.0.0.1:12379'], null);
    assert.match(usual, /coterie get greeting\n/);
    assert.match(usual, /--endpoints "?127.0.0.1:2379,127.0.0.1:12379"? get/);
    assert.doesNotMatch(usual, / call /);
    assert.match(
      nextSteps(['127.0.0.1:3379', '127.0.0.1:13379'], null),
      /greeting --endpoints "?127.0.0.1:3379,127.0.0.1:13379/,
    );
  });

  it('are suggested with the flags that coterie call needs, if request-reply is served', () => {
    const callOf = (typed: readonly string[], server: string): string | undefined =>
      / call get greeting(.*)\n/.exec(nextSteps(['127.0.0.1:2379'], callFlags(parse(serve, typed), server)))?.[1];
    assert.equal(callOf([], '127.0.0.1:4600'), '');
    const flags = ['--request-reply-key', 'my key'];
    assert.equal(callOf(flags, '[::1]:4700'), ` --server ${shellWord('[::1]:4700')} --key ${shellWord('my key')}`);
  });

  it('produce a clear error if the server is not a store', async () => {
    const server = createServer((socket) => void socket.on('error', () => {}).end('SSH-2.0-OpenSSH_9.2\r\n'));
    const port = await new Promise<number>((resolve) => {
      server.listen(0, '127.0.0.1', () => {
        const address = server.address();
        resolve(address === null || typeof address === 'string' ? 0 : address.port);
      });
    });
    try {
      const { code, stderr } = await runRecorded(['get', 'k', '--endpoints', `127.0.0.1:${port},127.0.0.1:1`]);
      assert.equal(code, 1);
      assert.match(
        stderr,
        new RegExp(`^coterie: 127.0.0.1:${port} accepts connections but does not respond to requests: `),
      );
      const none = await runRecorded(['get', 'k', '--endpoints', '127.0.0.1:1', '--json']);
      assert.equal(none.code, 1);
      assert.equal(JSON.parse(none.stderr).code, 'unavailable');
    } finally {
      server.close();
    }
  });
});
