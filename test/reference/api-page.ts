/** One page for the whole API, made of the declarations that the package ships: so it says what is true. */
import { posix } from 'node:path';

/** Joins a declaration or a member of one with what its comment says. */
interface Part {
  readonly name: string;
  readonly text: string;
  readonly comment: string;
}

const HEAD = `# Store API

Everything that \`coterie\` exports. Generated from the doc comments by \`npm run api\`; every example runs in a test.
Any call can reject with the common errors, besides those under *Rejects*. [Error codes](errors.md) explains them all.

Other entry points: [\`coterie/testing\`](api/testing.md), the [adapters](api/adapters.md), and the lab's [\`kernel\`](api/kernel.md),
[\`check\`](api/check.md), [\`sim\`](api/sim.md), [\`host\`](api/host.md), [\`protocols\`](api/protocols.md) and [\`rpc\`](api/rpc.md).
`;

/** These are explained each by itself, in this order; what they take and give follows as it is declared. */
const EXPLAINED = ['open', 'connect', 'Store', 'compare', 'op'];

/** A member of an interface, with its comment, that is marked as internal. */
const INTERNAL_MEMBER = /^ {4}\/\*\*(?:(?!\*\/)[\s\S])*@internal\s+\*\/\n(?:.*\n)*? {4}\S.*;\n/gm;

/** `StoreStatus` stands for these. */
const BEHIND = ['MemberStatus', 'MemberDescription', 'CertificateExpiry', 'RetentionPolicy'];

/** The file of the interface that `Store` extends. Users cannot name it, so its members are shown as those of `Store`. */
const STORE_PARENT = '../store/client/kv/key-value-store.ts';

/**
 * @param index  the source of the entry point
 * @param declarationsOf  gives what the compiler declares for a file, by the path that the entry point imports
 */
export function apiPage(index: string, declarationsOf: (path: string) => string): string {
  const exported = new Map<string, Part>();
  for (const [, names = '', path = ''] of index.matchAll(/^export (?:type )?\{([^}]*)\} from '(.*)';$/gm)) {
    const wanted = new Set([...BEHIND, ...names.split(',').map((name) => name.trim().replace('type ', ''))]);
    for (const part of partsWithReexports(path, wanted, declarationsOf)) {
      // A file's own comes before what it may have passed on, which can have the same name.
      if (wanted.has(part.name) && !exported.has(part.name)) exported.set(part.name, part);
    }
  }
  const explained = EXPLAINED.map((name) => exported.get(name)).filter((part) => part !== undefined);
  const others = [...exported.values()].filter(({ name }) => !EXPLAINED.includes(name));
  const types = `## Types\n\n\`\`\`typescript\n${others.map(declared).join('\n\n')}\n\`\`\`\n`;
  const inherited = partsOf(declarationsOf(STORE_PARENT), '').filter(({ name }) => name === 'KeyValueStore');
  return [HEAD, ...explained.map((part) => section(part, inherited)), types].join('\n');
}

/** Returns a file's declarations, followed by the wanted ones that it takes from other files. */
function partsWithReexports(
  path: string,
  wanted: ReadonlySet<string>,
  declarationsOf: (path: string) => string,
): Part[] {
  const source = declarationsOf(path);
  const parts = partsOf(source, '');
  for (const [, names = '', from = ''] of source.matchAll(
    /^(?:import|export) (?:type )?\{([^}]*)\} from '(\..*)';$/gm,
  )) {
    const reexported = names.split(',').map((name) => name.trim().replace('type ', ''));
    if (!reexported.some((name) => wanted.has(name) && !parts.some((part) => part.name === name))) continue;
    const others = partsOf(declarationsOf(posix.join(path, '..', from)), '');
    parts.push(...others.filter(({ name }) => reexported.includes(name)));
  }
  return parts;
}

function declared({ name, text, comment }: Part): string {
  // The page of error codes explains each code.
  if (comment === '' || name.endsWith('ErrorCode')) return text;
  const lines = comment.split('\n');
  return lines.length === 1
    ? `/** ${comment} */\n${text}`
    : `/**\n${lines.map((line) => ` * ${line}`.trimEnd()).join('\n')}\n */\n${text}`;
}

/** @param inherited  the declarations whose members `Store` has besides its own */
function section(part: Part, inherited: readonly Part[]): string {
  const { name, comment } = part;
  if (name !== 'Store') return `## ${name}\n\n${explained(part)}`;
  const methods = new Map<string, Part>();
  for (const member of [...inherited, part].flatMap(({ text }) => partsOf(text, '    '))) {
    const before = methods.get(member.name);
    // Of several overloads, the one with an example describes the method.
    const described = before?.comment.includes('@example') ? before : member;
    methods.set(member.name, before === undefined ? member : { ...described, text: `${before.text}\n${member.text}` });
  }
  const listed = [...methods.keys()].map((method) => `[\`${method}\`](#${method.toLowerCase()})`).join(' · ');
  const each = [...methods.values()].map((method) => `### ${method.name}\n\n${explained(method)}`);
  return [`## Store\n\n${prose(comment)}\n${listed}\n`, ...each].join('\n');
}

function explained({ text, comment }: Part): string {
  return `\`\`\`typescript\n${text}\n\`\`\`\n\n${prose(comment)}`;
}

/** Writes a comment as a page says it. */
function prose(comment: string): string {
  const [said = '', ...tags] = comment.split(/^@/m);
  const described = tags.map((tag) => {
    const [, kind, rest = ''] = /^(\w+)\s+(.*)$/s.exec(tag) ?? [];
    return kind === 'throws' ? `*Rejects:* ${rest.trim()}\n` : kind === 'example' ? `${rest.trim()}\n` : '';
  });
  return [said.trim() === '' ? '' : `${said.trim()}\n`, ...described].filter((each) => each !== '').join('\n');
}

/** Returns the declarations at one depth, each with the comment before it. */
function partsOf(source: string, indent: string): Part[] {
  const parts: Part[] = [];
  const pattern = new RegExp(
    `(?:^${indent}/\\*\\*((?:(?!\\*/)[^])*)\\*/\\n)?^${indent}(?=[\\w[])((?:export |declare |readonly )*(?:(?:interface|class|type|const|function) )?([\\w.[\\]]+)[^]*?)(?=\\n${indent}(?:/\\*\\*|\\w|\\[)|${indent === '' ? '' : '\\n\\}'}\\n*$(?![^]))`,
    'gm',
  );
  for (const [, comment = '', text = '', name = ''] of source.matchAll(pattern)) {
    const plain = text.replaceAll(new RegExp(`^${indent}`, 'gm'), '').replace(/^(?:export |declare )+/, '');
    parts.push({
      name,
      text: plain
        .replaceAll(/^ {4}(?:#private;|constructor\(.*)\n/gm, '')
        .replaceAll(INTERNAL_MEMBER, '')
        .trimEnd(),
      comment: comment.replaceAll(/^ *\* ?/gm, '').trim(),
    });
  }
  return parts;
}
