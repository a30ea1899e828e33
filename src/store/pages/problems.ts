/** Renders the problems and notes at the top of a home page. */
import { type Content, type Html, html } from '../../kernel/html/template.ts';
import type { Finding } from '../health/finding.ts';
import { capitalize } from './elements.ts';

/** The problems that the console adds to a home page, from the queues and crons that the viewer may read. */
export interface DataProblems {
  /** The problems found, each a sentence with a link. */
  readonly found: readonly Content[];
  /** One sentence for each check that was skipped, with the reason. */
  readonly unchecked: readonly Content[];
  /** A table of the first queues that were checked. Null if the check could not begin. */
  readonly queues: Content;
}

export interface FirstPage {
  readonly headline: string;
  readonly content: Html;
}

export function notChecked(reason: string, what = 'Queues and crons'): DataProblems {
  return { found: [], unchecked: [`${what} were not checked: ${reason}.`], queues: null };
}

interface FindingOptions {
  /** The heading if there is no problem. */
  readonly calm: string;
  /** Text after the heading if only queues or crons have problems. */
  readonly remark?: string;
  /** Returns a link to show after a finding's remedy. */
  readonly linkTo?: (finding: Finding) => Content;
}

/** Makes the first problem the heading, and lists the other problems and then the notes below it. */
export function renderFindings(findings: readonly Finding[], data: DataProblems, options: FindingOptions): FirstPage {
  const { calm, remark, linkTo } = options;
  const [worst, ...others] = findings.filter(({ level }) => level === 'problem');
  const notes = findings.filter(({ level }) => level === 'note');
  const remedyOf = (finding: Finding): Html =>
    html`<span class="remedy">${finding.remedy}</span>${linkTo?.(finding) ?? null}`;
  const describe = (finding: Finding): Html => html`<b>${sentence(finding)}</b> ${remedyOf(finding)}`;
  const listed = [
    ...[...others.map(describe), ...data.found].map((problem) => html`<li class="warning">${problem}</li>\n`),
    ...notes.map((note) => html`<li class="warning note">Note: ${describe(note)}</li>\n`),
  ];
  const list = listed.length > 0 && html`<ul class="problems">${listed}</ul>`;
  if (worst === undefined && data.found.length === 0) {
    const headline = notes.length === 0 ? calm : `${calm} · ${notes.length} ${notes.length === 1 ? 'note' : 'notes'}`;
    return { headline, content: html`<h1><span class="right">✓</span> ${headline}</h1>${list}` };
  }
  const headline = worst === undefined ? 'Queues or crons need attention' : sentence(worst);
  const advice = worst === undefined ? remark : remedyOf(worst);
  const content = html`<h1 class="wrong">✕ ${headline}</h1>${advice !== undefined && html`<p>${advice}</p>`}
${list}`;
  return { headline, content };
}

/** Capitalizes a finding, unless it begins with a member's name, as in `a (12.0 MB free)`. */
function sentence({ what, members = [] }: Finding): string {
  return members.some((name) => what.startsWith(`${name} (`)) ? what : capitalize(what);
}
