/** Release 0.10 writes no users records, and must tolerate those that this version writes. */
import assert from 'node:assert/strict';
import { cpSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { AuthRequest } from '../../src/store/api/command_pb.ts';
import { call, write } from '../../src/store/backup/uploader/uploader.fixture.ts';
import { directoryWithoutRetention } from '../../src/store/server/maintenance/retention.fixture.ts';
import { serveMember } from '../../src/store/server/served.fixture.ts';
import { unpackRelease } from '../releases/archives.ts';
import { execute } from '../support/command.ts';
import { MAIN } from '../support/paths.ts';
import { Subprocess } from '../support/subprocess.ts';
import { pathsIn, temporaryDirectory } from '../support/temporary-directory.ts';
import { eventually } from '../support/until.ts';

test('when 0.10 and this version alternate as uploaders, damage never restores outdated users', async (t) => {
  const { main: released } = await unpackRelease('822f9756');
  const newPath = pathsIn(temporaryDirectory(t));
  const destination = newPath();
  const objects = (pattern, cwd = destination) => globSync(`chain-*/${pattern}`, { cwd }).sort();
  const restore = (main, source, ...flags) => execute(process.execPath, [main, 'restore', source, ...flags]);
  // With a retention setting, this version would follow each full backup of 0.10 with its own, because 0.10 does not
  // record the setting.
  await using served = await serveMember({ directory: await directoryWithoutRetention(t) });

  for (const [turn, main] of [MAIN, released, MAIN].entries()) {
    await using uploader = new Subprocess(`uploader ${turn}`);
    const words = [main, 'backup', destination, '--follow', `--endpoints=${served.address}`];
    await uploader.spawn(process.execPath, words).line(/^following/);
    await eventually(() => objects('full/*').length === turn + 1);
    await call(served.member, AuthRequest.of({ action: 'addRole', role: `role-${turn}` }));
    await write(served.member, `key-${turn}`);
    await eventually(() => objects('full/*').length === turn + 2);
    assert.equal(await uploader.stop(), 0, uploader.complaints);

    for (const pattern of ['full/*', 'parts/*/*']) {
      const damaged = newPath();
      cpSync(destination, damaged, { recursive: true });
      const file = join(damaged, objects(pattern, damaged).at(-1));
      writeFileSync(file, readFileSync(file).subarray(1));
      const { code, stderr } = await restore(MAIN, damaged, '--data', newPath());
      assert.equal(code, 1, `turn ${turn}, ${pattern}`);
      assert.match(stderr, /nearest earlier moment .* add --accept-older-users/);
    }
  }

  assert.equal(objects('start').length, 1);
  for (const main of [released, MAIN]) {
    const directory = newPath();
    for (const flags of [['--check'], ['--data', directory, '--name', 'a']])
      assert.partialDeepStrictEqual(await restore(main, destination, ...flags), { code: 0, stderr: '' });
    await using restored = await serveMember({ directory });
    assert.deepEqual([...restored.member.auth.state.roles.keys()], ['role-0', 'role-1', 'role-2']);
  }
});
