import assert from 'node:assert/strict';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { skipWithoutPosix } from '../../../../test/tools.ts';
import { checkLookAlike } from './look-alike.ts';

const root = temporaryDirectory();

async function storeAt(path) {
  await mkdir(path, { recursive: true });
  await writeFile(join(path, 'identity.json'), '');
  return path;
}

test('a new store is refused beside one whose path looks the same, and both paths are named', {
  skip: skipWithoutPosix(),
}, async () => {
  const data = await storeAt(join(root, 'données', 'a'));
  for (const [path, shown] of [
    [`${data}\r`, 'a\\r"'],
    [`${data}/\r`, 'a/\\r"'],
    [`${data} `, 'a "'],
    [`${data}\u00a0`, 'a\\u00a0"'],
    [`${data}\u200b`, 'a\\u200b"'],
    [`\ufeff${data}`, '"\\ufeff'],
    [` ${data}`, '" /'],
    [`"${data}"`, 'a\\""'],
    [data.replace('ées', 'ées\r'), 'ées\\r/a'],
    [data.replace('é', '\ufffd'), 'donn\\ufffdes'],
    ...(process.platform === 'linux' ? [[data.normalize('NFD'), 'donne\\u0301es']] : []),
  ])
    await assert.rejects(
      checkLookAlike(path),
      ({ message }) => message.includes(shown) && message.includes(`"${data}"`),
    );
  for (const path of [data, `${data}2`, data.replace('é', 'è'), join(root, 'my data'), join(data, 'inner')])
    assert.equal(await checkLookAlike(path), null);
  await assert.rejects(checkLookAlike(join(root, 'new\r')), /probably stands for ".*new".*CRLF/);
});

test('a store in a misspelled directory opens with a warning, and the corrected path does not start empty', {
  skip: skipWithoutPosix(),
}, async () => {
  for (const [name, ending] of [
    ['one', '\r'],
    ['two', '/\r'],
  ]) {
    const data = join(root, name);
    assert.match(
      await checkLookAlike(await storeAt(data + ending)),
      /is opened, but probably stands for ".*(one|two)\/?"/,
    );
    await assert.rejects(checkLookAlike(data), /holds no store, and looks like ".*\\r"/);
    await storeAt(data);
    assert.match(await checkLookAlike(data + ending), /which holds another/);
  }
  await symlink(await storeAt(join(root, 'three')), join(root, 'three '));
  assert.doesNotMatch(await checkLookAlike(join(root, 'three ')), /another store/);
});
