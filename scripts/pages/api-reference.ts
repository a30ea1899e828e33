/** Generates the reference pages of all entry points but the main one, from their declarations and doc comments. */
import type { ApiDeclaredItem, ApiItem } from '@microsoft/api-extractor-model';

/** An export, with the members that it declares or takes over from the class that it stands in for. */
export interface Export {
  readonly item: ApiItem;
  readonly members: readonly ApiItem[];
}

interface Page {
  readonly entries: readonly string[];
  readonly intro: string;
  /** Exports that readers need first. The others follow alphabetically. */
  readonly first?: readonly string[];
}

const PAGES: Readonly<Record<string, Page>> = {
  kernel: {
    entries: ['coterie/kernel'],
    intro:
      'What a protocol is written in: processes, storage, specifications and traces. Start with the [tutorial](../../lab/tutorial.md).',
    first: [
      'Process',
      'Part',
      'NodeDefinition',
      'Boot',
      'Address',
      'address',
      'Message',
      'Storage',
      'Spec',
      'World',
      'Invariant',
      'Goal',
    ],
  },
  check: {
    entries: ['coterie/check'],
    intro: 'The [model checker](../../lab/checker.md) and the [history checkers](../../lab/histories.md).',
    first: [
      'explore',
      'processModel',
      'ProcessModelOptions',
      'SystemOptions',
      'Model',
      'Result',
      'checkLinearizability',
    ],
  },
  sim: {
    entries: ['coterie/sim'],
    intro: 'The deterministic [simulator](../../lab/simulation.md).',
    first: ['Simulation', 'SimulationOptions', 'Fault', 'swarm'],
  },
  course: {
    entries: ['coterie/course'],
    intro: 'Types and helpers for [writing a graded lab](../../lab/new-labs.md).',
    first: ['Lab', 'LabTest', 'Cluster', 'SearchOptions'],
  },
  host: {
    entries: ['coterie/host'],
    intro: 'Runs processes on real sockets and disks.',
    first: ['Host', 'HostOptions'],
  },
  protocols: {
    entries: ['coterie/protocols'],
    intro:
      'Multi-Paxos and request-reply, on which the store is built. `coterie/protocols/NAME` exports one entry of the [catalogue](../../lab/catalogue.md).',
    first: ['Replica', 'ReplicaOptions', 'StateMachine', 'SessionClient'],
  },
  rpc: {
    entries: ['coterie/rpc', 'coterie/request-reply'],
    intro: 'Clients and servers of [request-reply](../../lab/request-reply.md).',
    first: ['RpcClient', 'RpcServer', 'createClient', 'createService'],
  },
  testing: {
    entries: ['coterie/testing'],
    intro: 'Runs Node programs and the store on [simulated machines](../../guide/testing.md).',
    first: ['simulate', 'SimulateOptions', 'SimulatedCluster'],
  },
  console: {
    entries: ['coterie/console'],
    intro: 'Mounts the [web console](../../operations/console.md) in your own HTTP server.',
  },
  adapters: {
    entries: ['coterie/keyv', 'coterie/express-session', 'coterie/node-cron', 'coterie/abstract-level'],
    intro: 'The [adapters](../../guide/adapters.md) for other frameworks.',
  },
};

/** The entry points that these pages cover. */
export const REFERENCE_ENTRIES: readonly string[] = Object.values(PAGES).flatMap(({ entries }) => entries);

/** Returns the text of each page by its path. */
export function referencePages(exports: ReadonlyMap<string, readonly Export[]>): Map<string, string> {
  return new Map(
    Object.entries(PAGES).map(([name, { entries, intro, first = [] }]) => {
      const sections = entries.flatMap((entry) => {
        const named = Map.groupBy(exports.get(entry) ?? [], ({ item }) => nameOf(item));
        const missing = first.filter((each) => entry === entries[0] && !named.has(each));
        if (missing.length > 0) throw new Error(`${entry} does not export ${missing.join(', ')}`);
        const names = [...new Set([...first, ...[...named.keys()].sort((a, b) => a.localeCompare(b, 'en'))])];
        const from = entries.length > 1 ? `From \`${entry}\`.\n\n` : '';
        return names.flatMap((each) => section(each, named.get(each) ?? [], from));
      });
      const title = entries.map((entry) => `\`${entry}\``).join(', ');
      const origin = 'Generated from the doc comments by `npm run api`.';
      return [`docs/reference/api/${name}.md`, `${[`# ${title}`, intro, origin, ...sections].join('\n\n')}\n`];
    }),
  );
}

function section(name: string, overloads: readonly Export[], from: string): string[] {
  const code = overloads.map(({ item, members }) => declaration(item, members)).join('\n');
  const comment = overloads.map(({ item }) => commentOf(item)).find(Boolean) ?? '';
  const prose = comment
    .replaceAll(/^@example\s*/gm, '')
    .replaceAll(/^@(?:param|typeParam) (\w+)\s+(?:- )?/gm, '- `$1`: ')
    .replaceAll(/^@returns /gm, '- Returns ')
    .replaceAll(/^@throws /gm, '- Throws ');
  return [`## ${name}\n\n${from}${prose === '' ? '' : `${prose}\n\n`}\`\`\`typescript\n${code}\n\`\`\``];
}

function declaration(item: ApiItem, members: readonly ApiItem[]): string {
  const head = textOf(item).replace(/^(?:export |declare )+/, '');
  if (item.kind === 'Variable') return `const ${head}`;
  if (!['Class', 'Interface', 'Namespace'].includes(item.kind)) return head;
  const lines = members.flatMap((member) => [
    ...asComment(commentOf(member)),
    ...declaration(member, member.members).split('\n'),
  ]);
  return [`${head || `namespace ${nameOf(item)}`} {`, ...lines.map((line) => `  ${line}`.trimEnd()), '}'].join('\n');
}

function asComment(text: string): string[] {
  if (text === '') return [];
  const lines = text.split('\n');
  return lines.length === 1 ? [`/** ${text} */`] : ['/**', ...lines.map((line) => ` * ${line}`), ' */'];
}

function commentOf(item: ApiItem): string {
  return ((item as ApiDeclaredItem).tsdocComment?.emitAsTsdoc() ?? '')
    .replaceAll(/^\/\*\*\s*|\s*\*\/\s*$/g, '')
    .replaceAll(/^ *\* ?/gm, '')
    .replace(/^Constructs a new instance of .*/, '')
    .replace(/@remarks\s+The constructor for this class is marked as internal.*/, '')
    .replaceAll(/^(@(?:throws|returns))\s+/gm, '$1 ')
    .trim();
}

function textOf(item: ApiItem): string {
  return (item as ApiDeclaredItem).excerpt.text
    .replaceAll(/import\([^)]*\)\./g, '')
    .replaceAll(/\b([A-Za-z]+)_\d\b/g, '$1')
    .trim();
}

const nameOf = (item: ApiItem): string => item.displayName.replace(/_\d+$/, '');
