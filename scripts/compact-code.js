import { parseAst } from 'rollup/parseAst';

/** Makes compiled code smaller and faster to read, and keeps its names and lines for stack traces. */
export function compactCode(code) {
  return escapeNonAscii(indentWithTabs(code, templateTexts(parseAst(code))));
}

/** Node decodes an ASCII file faster, and V8 keeps it in one byte per character. */
function escapeNonAscii(code) {
  return code.replace(/[\u0080-\uffff]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** @param texts  the ranges in which white space is data */
function indentWithTabs(code, texts) {
  return code.replace(/^(?: {4})+/gm, (spaces, at) =>
    texts.some(({ start, end }) => start <= at && at < end) ? spaces : '\t'.repeat(spaces.length / 4),
  );
}

/** Returns the parts of template literals that span lines. */
function templateTexts(node, found = []) {
  if (node.type === 'TemplateElement' && node.value.raw.includes('\n')) found.push(node);
  for (const child of Object.values(node)) if (typeof child === 'object' && child !== null) templateTexts(child, found);
  return found;
}
