/** Values that are well formed on the wire, and that an operator would rarely type. */

const MEBIBYTE = 1024 * 1024;

/** A member can run under each of these. */
export const USABLE_NAMES: readonly string[] = [
  ...['d', 'a.2', '.', '..', '.2', '-', '0', ' ', 'web 2', 'a,b', 'a=b', 'a:1', 'a\\b', '%2F', '"', '<b>', '?'],
  ...[
    '__proto__',
    'constructor',
    'client',
    'replica',
    'outside',
    'null',
    'Zürich',
    '東京',
    '🦊',
    '\0',
    'a\nb',
    '\ufeffx',
  ],
  'n'.repeat(300),
  'ü'.repeat(1_000),
];

export const NAMES: readonly string[] = [
  ...USABLE_NAMES,
  ...['', 'a', 'root', '0:root', 'rack1/d', '/', 'a/', '/a', 'a/replica', 'b/group/2'],
  'n'.repeat(5_000),
  'n'.repeat(MEBIBYTE),
];

export const DOMAINS: readonly string[] = ['', '/', '//', 'east/1', 'east/', '__proto__', '東京', 'd/'.repeat(5_000)];

/** None of these is an address, so no member resolves or dials one. */
export const MALFORMED_URLS: readonly string[] = [
  ...['', 'http://', ':', '127.0.0.1', '127.0.0.1:0', '127.0.0.1:65536', '127.0.0.1:-1', '127.0.0.1:1e3', '[]:1'],
  ...['127.0.0.1\0:1', 'a b:1', 'unix:///socket', 'http://user@127.0.0.1:1', '127.0.0.256:1', `${'h'.repeat(300)}:1`],
];

export const SIGNED_IDS: readonly bigint[] = [0n, 1n, -1n, 2n ** 32n, 2n ** 53n + 1n, 2n ** 63n - 1n, -(2n ** 63n)];
export const UNSIGNED_IDS: readonly bigint[] = [0n, 1n, 2n ** 63n, 2n ** 64n - 1n];

export const INTEGERS: readonly number[] = [
  ...[0, 1, 2, 3, 5, 9, 10, -1, -2, 2 ** 31 - 1, 2 ** 31, 2 ** 32, 9_000_000_000, 9_000_000_001],
  ...[Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER],
];

/** Byte strings. */
export const KEYS: readonly string[] = [
  ...['', '\0', '\0\0', 'a', 'a\0', 'm', 'mauth', 'z', '\xff', '\xff\xff', '__coterie/', '__proto__'],
  '\xff'.repeat(1_024),
  'k'.repeat(1_025),
  'k'.repeat(70_000),
];

export const JSON_VALUES: readonly unknown[] = [null, true, 0.5, 1e308, '3', '\u0100', [], [[]], [null], {}];
