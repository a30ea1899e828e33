import { parseReply, type Reply } from './reply.ts';

/** The total length of the lines after which the cache starts again. Parsed, they take several times as much memory. */
const LENGTH_MAX = 2 * 1024 * 1024;

/** Parses a line only once while a node keeps replying with it. Parsing is a third of the cost of a repeated step. */
export class ReplyCache {
  readonly #repliesByNode = new Map<string, Map<string, Reply>>();
  #length = 0;

  /** Like `parseReply`, for a node that may send to any other. Callers share the result, and must not modify it. */
  parse(line: string, node: string): Reply {
    const known = this.#repliesByNode.get(node)?.get(line);
    if (known !== undefined) return known;
    const reply = parseReply(line, node, null);
    if (this.#length > LENGTH_MAX) {
      this.#repliesByNode.clear();
      this.#length = 0;
    }
    this.#repliesByNode.set(node, (this.#repliesByNode.get(node) ?? new Map<string, Reply>()).set(line, reply));
    this.#length += line.length;
    return reply;
  }
}
