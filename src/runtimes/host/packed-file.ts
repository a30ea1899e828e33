/** Recognizes compressed files and archives, so that an error can say to unpack them and does not call them damaged. */

/** The number of leading bytes that `describePacking` needs. */
export const PACKING_BYTES = 512;

/** Each pattern matches the hexadecimal form of a file's first bytes. */
const PACKINGS: readonly (readonly [magic: RegExp, what: string, command: string])[] = [
  [/^1f8b08/, 'compressed with gzip', 'gunzip'],
  [/^1f9d/, 'compressed with compress', 'uncompress'],
  [/^fd377a585a00/, 'compressed with xz', 'unxz'],
  [/^5d0000..0/, 'compressed with lzma', 'unlzma'],
  [/^(28b52ffd|5.2a4d18)/, 'compressed with zstd', 'unzstd'],
  [/^425a683.314159265359/, 'compressed with bzip2', 'bunzip2'],
  [/^(04224d18|02214c18)/, 'compressed with lz4', 'unlz4'],
  [/^504b(0304|0506|0708)/, 'a zip archive', 'unzip'],
  [/^377abcaf271c/, 'a 7z archive', '7z x'],
  [/^526172211a07/, 'a RAR archive', 'unrar x'],
  [/^.{514}7573746172(00|202000)/, 'a tar archive', 'tar -xf'],
];

/** Returns a clause such as `is a zip archive: unpack it …` for a packed file that starts with `bytes`, or else null. */
export function describePacking(bytes: Buffer): string | null {
  const start = bytes.toString('hex', 0, PACKING_BYTES);
  const [, what, command] = PACKINGS.find(([magic]) => magic.test(start)) ?? [];
  if (what === undefined) return null;
  const orTar = what.startsWith('compressed') ? " (or 'tar -xf', if it is a tarball)" : '';
  return `is ${what}: unpack it with '${command}'${orTar}, and give the unpacked file`;
}
