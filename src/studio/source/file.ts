import { withoutComments, withoutText } from '../../lab/source-text.ts';
import { type MethodSyntax, methodsIn } from './syntax.ts';

/** A module's source, as the studio's site serves it at `source/ADDRESS.json`. */
export interface ServedSource {
  /** The file name to display, such as `paxos/paxos.ts`. */
  readonly name: string;
  readonly text: string;
  /** `text` with its types blanked out. Offsets are the same in both. */
  readonly script: string;
  /** The site's addresses of the modules that it imports, as far as the site has their source. */
  readonly imports: readonly string[];
}

export interface SourceFile {
  readonly name: string;
  readonly text: string;
  /** `text` with comments and the contents of strings blanked out. Offsets are the same in both. */
  readonly code: string;
  readonly methods: readonly MethodSyntax[];
}

/** Matches a comment or a string. */
const PYTHON_TEXT = /#.*|("""|''')[\s\S]*?\1|(['"])(?:\\.|(?!\2)[^\\\n])*\2/g;
const PYTHON_KEYWORD =
  /(?<![\w.])(?:False|None|True|and|as|assert|break|case|class|continue|def|del|elif|else|except|finally|for|from|if|import|in|is|lambda|match|not|or|pass|raise|return|try|while|with|yield)(?!\w)/g;

const GO_KEYWORD =
  /(?<![\w.])(?:break|case|const|continue|default|defer|else|false|for|func|go|if|import|interface|map|nil|package|range|return|struct|switch|true|type|var)(?!\w)/g;
const JAVA_KEYWORD =
  /(?<![\w$.])(?:abstract|boolean|break|case|catch|class|continue|default|else|enum|extends|false|final|for|if|implements|import|instanceof|int|interface|long|new|null|package|private|protected|public|record|return|sealed|static|super|switch|this|throw|true|try|var|void|while)(?![\w$])/g;
const KEYWORDS: Readonly<Record<string, RegExp>> = { py: PYTHON_KEYWORD, go: GO_KEYWORD, java: JAVA_KEYWORD };

function isPython(name: string): boolean {
  return name.endsWith('.py');
}

function blanked(text: string): string {
  return text.replace(/[^\n]/g, ' ');
}

/** @param script  the file as JavaScript, with the same offsets. Default: none, so the file has no `methods`. */
export function parseSource(name: string, source: string, script = ''): SourceFile {
  const text = source.replaceAll('\r\n', '\n');
  if (isPython(name)) return { name, text, code: text.replace(PYTHON_TEXT, blanked), methods: [] };
  return { name, text, code: withoutText(text), methods: methodsIn(script.replaceAll('\r\n', '\n')) };
}

export interface Token {
  readonly kind: 'comment' | 'string' | 'keyword' | 'plain';
  readonly text: string;
}

const KEYWORD =
  /(?<![\w$.])(?:abstract|break|case|catch|class|const|continue|default|else|export|extends|false|for|function|if|import|interface|let|new|null|override|private|protected|readonly|return|super|switch|this|throw|true|try|undefined|while)(?![\w$])/g;

/** Splits a file into lines of tokens, for syntax colouring. */
export function tokenize({ name, text, code }: SourceFile): Token[][] {
  const uncommented = isPython(name)
    ? text.replace(PYTHON_TEXT, (found) => (found.startsWith('#') ? blanked(found) : found))
    : withoutComments(text);
  const kinds = text.split('').map((character, at): Token['kind'] => {
    if (character !== uncommented[at]) return 'comment';
    return character !== code[at] || /['"`]/.test(character) ? 'string' : 'plain';
  });
  for (const { 0: word, index } of code.matchAll(KEYWORDS[name.slice(name.lastIndexOf('.') + 1)] ?? KEYWORD))
    kinds.fill('keyword', index, index + word.length);
  let at = 0;
  return text
    .replace(/\n$/, '')
    .split('\n')
    .map((line) => {
      const tokens: { kind: Token['kind']; text: string }[] = [];
      for (const [column, character] of line.split('').entries()) {
        const kind = kinds[at + column] ?? 'plain';
        const last = tokens.at(-1);
        if (last !== undefined && (last.kind === kind || character === ' ')) last.text += character;
        else tokens.push({ kind, text: character });
      }
      at += line.length + 1;
      return tokens;
    });
}
