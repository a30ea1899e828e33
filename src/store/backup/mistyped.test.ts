import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeMistake, withoutCredentials } from './mistyped.ts';

test('a name that was not meant as a local folder is a mistake, unless it starts with ./', () => {
  for (const path of [
    ...[
      '"s3://bucket/shop"',
      "'/mnt/backup'",
      '“s3://bucket”',
      '\\"s3://bucket\\"',
      ' /mnt/backup',
      '~',
      '~/b',
      '~ann/b',
    ],
    ...['$HOME/b', '$' + '{HOME}/b', '%TEMP%\\b', '{{ .Values.to }}', '<bucket>', 'undefined/b', 'undefined'],
    ...['s3:host/bucket', 'S3:bucket', 'gs:bucket', 'b2:bucket', 's3:\\\\bucket', 's3//bucket', 'arn:aws:s3:::bucket'],
    ...['user@host:path', 'nas:backups', '10.0.0.11:9000/bucket', '[::1]:9000', ':s3:bucket', 'TO=s3://bucket'],
    ...['backup\r', 'backups/shop\r', '.b\r', 'backups\r/shop', 'backup\r\n', 'backup\n'],
  ]) {
    assert.match(describeMistake(path) ?? path, /names a local folder/);
    assert.equal(describeMistake(`./${path}`), null);
  }
});

test('ordinary paths, Windows drives and times of day are no mistakes', () => {
  for (const path of [
    ...[
      'backup',
      'backups/shop',
      '../b',
      '.b',
      '/mnt/~/s3:b',
      'a/b:c',
      'b~',
      '/mnt/backup\r',
      'ann@home',
      "ann's",
      'nullable',
      's3/shop',
    ],
    ...[
      'C:\\backup',
      'd:/backup',
      'C:backup',
      '.\\s3:b',
      '\\\\server\\share',
      '\\\\?\\C:\\b',
      'shop-2027-03-01T14:05:00Z',
    ],
  ])
    assert.equal(describeMistake(path), null, path);
});

test('credentials in a mistyped name are hidden', () => {
  for (const path of ['"s3://id:hun/ter@2@bucket"', 's3:bucket?key=hunter', ':s3,secret=a@hunter:b', 's3:id:hunter=@b'])
    assert.doesNotMatch(withoutCredentials(path), /hun|ter/);
  assert.equal(withoutCredentials('~/b'), '~/b');
});
