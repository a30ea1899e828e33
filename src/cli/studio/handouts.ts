/** The site's pages about the labs. They are plain HTML, with the text that `lab new` writes into a directory. */
import { assert } from '../../kernel/assert.ts';
import type { Lab } from '../../lab/course/lab.ts';
import { LABS } from '../../lab/course/labs/index.ts';
import { assignmentOf, commonText, protocolPage } from '../../lab/course/workspace.ts';
import { handoutAddress, type ListedLesson, SETUP_PAGE } from '../../studio/lessons/syllabus.ts';
import { syllabus } from './syllabus.ts';

const PROTOCOL_PAGE = 'labs/protocol.html';
/**
 * Matches a lesson's title in a handout. Handouts have no links to lessons, because they are also files in a student's
 * directory.
 */
const LESSON_MENTION = /(?<=\blesson )\*([^*]+)\*(?: in `coterie studio`)?/g;

/** Returns the Markdown of each page, by the page's address. Links are relative to `labs/`. */
const PAGES = new Map<string, () => string | Promise<string>>([
  [SETUP_PAGE, setup],
  [PROTOCOL_PAGE, protocolPage],
  ...LABS.map((lab) => [handoutAddress(lab.name), () => handout(lab)] as const),
]);

export const HANDOUT_ADDRESSES: readonly string[] = [...PAGES.keys()];

/** Returns the HTML of the page at an address of the site, or null if it is not one of these pages. */
export async function handoutPage(address: string): Promise<string | null> {
  const markdown = await PAGES.get(address)?.();
  if (markdown === undefined) return null;
  // Imported late, so that a checkout without the package gets the error of `requirePagePackages`.
  const { markdownToHtml } = await import('./markdown.ts');
  const content = markdownToHtml(withLinks(markdown));
  const links = [SETUP_PAGE, ...LABS.map(({ name }) => handoutAddress(name))].map(
    (page, index) =>
      `<a href="../${page}"${page === address ? ' aria-current="page"' : ''}>${index === 0 ? 'Setup' : `Lab ${index}`}</a>`,
  );
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${/<h1>(.*)<\/h1>/.exec(content)?.[1] ?? 'Labs'}</title>
<link rel="icon" href="data:,">
<link rel="stylesheet" href="../studio.css">
<body class="document">
<header class="top">
<a class="brand" href="../index.html">Coterie studio</a>
<nav class="sections" aria-label="Sections"><a href="../index.html#syllabus">Syllabus</a>${links.join('')}</nav>
</header>
<main>
${content}</main>
</body>
</html>
`;
}

/** Links the other pages that a text mentions. A link into the manual, which the site does not have, becomes text. */
function withLinks(markdown: string): string {
  return markdown
    .replaceAll(/\[([^\]]+)\]\((?!https?:)[^)]*\.md(?:#[^)]*)?\)/g, '$1')
    .replaceAll('`PROTOCOL.md`', `[\`PROTOCOL.md\`](../${PROTOCOL_PAGE})`);
}

/**
 * Returns a lab's handout, with the lessons since the previous lab and the setup commands inserted before its first
 * section.
 */
async function handout(lab: Lab): Promise<string> {
  const units = await syllabus();
  const last = units.findIndex((unit) => unit.lab?.name === lab.name);
  const first = units.slice(0, last).findLastIndex((unit) => unit.lab !== null) + 1;
  const lessons = units.slice(first, last + 1).flatMap((unit) => unit.lessons.map(lessonLink));
  const start = `## Before you start

The lessons that lead to this lab: ${lessons.join(', ')}.

[Install Coterie](../${SETUP_PAGE}), and create the lab's directory. That page also explains how to write and test a solution.

\`\`\`sh
coterie lab new ${lab.name} --lang python    # or typescript, go, java or other
cd ${lab.name}
coterie lab test
\`\`\`

`;
  return assignmentOf(lab)
    .replace(/^(?=## )/m, () => start)
    .replaceAll(LESSON_MENTION, (_, title: string) => {
      const lesson = units.flatMap((unit) => unit.lessons).find((each) => each.title === title);
      assert(lesson !== undefined, `the handout of ${lab.name} mentions '${title}', which is not a lesson`);
      return lessonLink(lesson);
    });
}

function lessonLink({ name, title }: ListedLesson): string {
  return `[${title}](../index.html#lesson=${name})`;
}

function setup(): string {
  const languages = { typescript: 'TypeScript', python: 'Python', go: 'Go', java: 'Java', other: 'another language' };
  const sections = Object.entries(languages).map(([file, name]) =>
    commonText(file).replace(/^## .*/, (heading) => `${heading} in ${name}`),
  );
  const testing = commonText('testing').replaceAll('$TEST', 'coterie lab test');
  return [commonText('setup'), ...sections, '## Rules for every language', testing].join('\n\n');
}
