import { shellWord } from '../../runtimes/host/shell/words.ts';
import { DEFAULT_ENDPOINT } from '../flags/store-access.ts';

/**
 * Suggests commands to try after `serve` or `up`. They list every member's endpoint, so they survive a member failure.
 *
 * @param callFlags  flags with which `call` reaches the store, or null if request-reply is off
 * @param tls  TLS flags that a client needs
 */
export function nextSteps(
  endpoints: readonly string[],
  callFlags: readonly string[] | null,
  tls: readonly string[] = [],
  isTty = false,
): string {
  const secured = ['', ...tls].join(' ');
  const where = endpoints[0] === DEFAULT_ENDPOINT ? '' : ` --endpoints ${shellWord(endpoints.join(','))}`;
  const calls = callFlags === null ? [] : ['call put greeting hello', 'call get greeting'];
  const called = calls.map((typed) => `\n  ${['coterie', typed, ...(callFlags ?? [])].join(' ')}`).join('');
  return `
Next, in another terminal:

  coterie put greeting hello${where}${secured}
  coterie get greeting${where}${secured}
  etcdctl --endpoints ${shellWord(endpoints.join(','))}${secured.replace('--ca', '--cacert')} get greeting${called}
${isTty ? '\nPress Ctrl-C to stop. The data is kept for the next start.\n' : ''}`;
}
