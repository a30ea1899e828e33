import { gzipSync } from 'node:zlib';

/** Returns the same text as different editors and shells save it in UTF-8, by the name of the format. */
export function savedForms(text: string): [name: string, bytes: Buffer][] {
  const endings = { 'a final newline': '\n', 'no final newline': '', 'blank lines at the end': '\n\n\n' };
  return Object.entries({ LF: '\n', CRLF: '\r\n' }).flatMap(([lineEndName, lineEnd]) =>
    Object.entries(endings).flatMap(([endingName, ending]): [string, Buffer][] => {
      const lines = text.replace(/\n*$/, ending).replaceAll('\n', lineEnd);
      return [
        [`${lineEndName}, ${endingName}`, Buffer.from(lines)],
        [`${lineEndName}, ${endingName}, BOM`, Buffer.from(`\ufeff${lines}`)],
      ];
    }),
  );
}

/** Returns the same text in forms that are not UTF-8 text, by the name of the format. */
export function refusedForms(text: string): [name: string, bytes: Buffer][] {
  return Object.entries({
    'UTF-16LE': Buffer.from(`\ufeff${text}`, 'utf16le'),
    'UTF-16BE': Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
    'UTF-16LE without BOM': Buffer.from(text, 'utf16le'),
    'UTF-16BE without BOM': Buffer.from(text, 'utf16le').swap16(),
    gzip: gzipSync(text),
    tar: Buffer.from(`${'name'.padEnd(512, '\0')}${text}`),
  });
}
