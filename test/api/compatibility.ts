/** Compares two reports. It errs on the strict side: a change that no rule here allows needs an entry in api/reviewed.json. */
import { hash } from 'node:crypto';
import { UNEXPORTED } from '../../scripts/pages/exports.ts';

/** Describes each change that may break a program written for the release. */
export function breaksOf(release: string, current: string): string[] {
  const [before, after] = [linesByName(release), linesByName(current)];
  const anywhere = linesByName(current.replaceAll(/^\S+ /gm, UNEXPORTED)); // a later version may export such a type
  const find = (name: string): string[] => (name.startsWith(UNEXPORTED) ? anywhere : after).get(name) ?? [];
  const remaining = new Set([...after.keys()].flatMap(ownersOf));
  /** The members of what is gone are no breaks of their own. */
  const outermostRemoved = (name: string): string =>
    ownersOf(name).find((owner) => !remaining.has(owner) && find(owner).length === 0) ?? name;
  const breaks: string[] = [];
  for (const [name, descriptions] of before) {
    const candidates = find(name);
    // A type that no entry point exported matters only through the signatures that name it.
    if (name.startsWith(UNEXPORTED) && find(name.split('.')[0]).length === 0) continue;
    for (const description of descriptions) {
      if (candidates.some((candidate) => isCompatible(description, candidate))) continue;
      breaks.push(
        candidates.length === 0
          ? `${outermostRemoved(name)} was removed`
          : `${name} changed to ${shortened(candidates.join(' or '))}`,
      );
    }
  }
  for (const [name, [description]] of after) {
    const [owner] = name.split(/\.(?=[^.]*$)/);
    const isInterface = before.get(owner)?.some((each) => each.startsWith('interface '));
    const isRequired =
      description.startsWith('abstract ') || (isInterface && !/^(?:readonly )?[^\s:(<]+\?/.test(description));
    if (owner !== name && before.has(owner) && !before.has(name) && isRequired)
      breaks.push(`${name} is new and required`);
  }
  return [...new Set(breaks)];
}

/** Returns the entry point of a name, and then the namespace and the class that hold it, if any. */
function ownersOf(name: string): string[] {
  return [...name.matchAll(/^\S+(?= )|(?=\.)/g)].map((match) => name.slice(0, match.index + match[0].length));
}

/** The digest makes a further change of a long signature a new break. */
function shortened(text: string): string {
  return text.length <= 120 ? text : `${text.slice(0, 100)}… (${hash('sha256', text).slice(0, 8)})`;
}

function linesByName(report: string): Map<string, string[]> {
  const lines = new Map<string, string[]>();
  for (const line of report.split('\n').filter((each) => each !== '')) {
    const at = line.indexOf(': ');
    lines.set(line.slice(0, at), [...(lines.get(line.slice(0, at)) ?? []), line.slice(at + 2)]);
  }
  return lines;
}

/** Allows optional parameters at the end of a list, optional fields, and more members in a union that has a name. */
function isCompatible(before: string, after: string): boolean {
  const [old, young] = [tokensOf(before), tokensOf(after)];
  const matchesFrom = (oldAt: number, youngAt: number): boolean => {
    if (youngAt === young.length) return oldAt === old.length;
    if (old[oldAt] === young[youngAt] && matchesFrom(oldAt + 1, youngAt + 1)) return true;
    const next = skipAddition(young, youngAt);
    const isBeforeOldParameter = young[next] === ',' && skipAddition(young, next) > next && old[oldAt] !== ')';
    return next > youngAt && !isBeforeOldParameter && matchesFrom(oldAt, next);
  };
  return matchesFrom(0, 0);
}

function tokensOf(signature: string): string[] {
  return signature.match(/'[^']*'|"[^"]*"|=>|[\w$]+|\S/g) ?? [];
}

/** Returns the index after the optional parameter, optional field or union member that starts here, or `at` if none does. */
function skipAddition(tokens: readonly string[], at: number): number {
  const endOf = (from: number, separators: string): number => {
    let depth = 0;
    for (let index = from; index < tokens.length; index += 1) {
      const token = tokens[index];
      if (depth === 0 && token.length === 1 && `${separators})]}>`.includes(token)) return index;
      if (['(', '[', '{', '<'].includes(token)) depth += 1;
      if ([')', ']', '}', '>'].includes(token)) depth -= 1;
    }
    return tokens.length;
  };
  if (tokens[at] === '|') return tokens[0] === 'type' ? endOf(at + 1, '|,;') : at;
  const start = tokens[at] === ',' || tokens[at] === 'readonly' ? at + 1 : at;
  const isParameter = tokens[at] === ',' || tokens[at - 1] === '(';
  const nameEnd = tokens[start] === '{' ? endOf(start + 1, '') + 1 : start + 1;
  if (tokens[nameEnd] !== '?' || tokens[nameEnd + 1] !== ':') return at;
  return isParameter ? endOf(nameEnd, ',') : endOf(nameEnd, ';') + 1;
}
