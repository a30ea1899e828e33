import { isAdvertisable, splitList } from '../../../runtimes/host/net/endpoint.ts';
import { flagWords, shellLine } from '../../../runtimes/host/shell/words.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, UsageError } from '../../command.ts';
import { bareHost } from '../../flags/host-port.ts';
import { columns } from '../../output/columns.ts';
import { printResult } from '../../output/json.ts';
import { DAY_MS, wholeUnits } from '../../values/duration.ts';

const LOOPBACK = ['localhost', '127.0.0.1', '::1'];

export const certs: Command = {
  name: 'certs',
  summary: 'Create a development CA and issue member and client certificates',
  arguments: [],
  more: 'NAME=HOST,…',
  flags: {
    clients: { value: 'NAME,…', help: 'Issue client certificates for these user names' },
    out: { value: 'DIR', help: 'Directory for the CA and the certificates (default: ./coterie-data/certs)' },
    days: { value: 'N', help: 'Validity period in days (default: 365)' },
    revoke: { value: 'FILE', help: 'Add this certificate to the revocation list, crl.pem' },
  },
  notes: `
Each argument names a member and the hosts that its certificate is valid for, in addition to loopback:
a=10.0.0.1,db1.example. Without arguments, the command issues certificates for local members a, b and c, and
for one client.

Running it again keeps the CA and renews the named certificates. Running members reload changed files. Keep
ca.key secret: it can sign any certificate.

Example:

  $0 certs a=10.0.0.1 b=10.0.0.2 c=10.0.0.3 --clients root,app
`,
  async run(given, terminal) {
    const subjects = parseSubjects(given);
    const days = (given.duration('days', wholeUnits(DAY_MS, 1, 3_650)) ?? 365 * DAY_MS) / DAY_MS;
    const { CertificateAuthority } = await import('../../../store/admin/certificate-authority.ts');
    const authority = await CertificateAuthority.open(given.text('out') ?? './coterie-data/certs');
    const revoked = given.text('revoke') ?? null;
    if (revoked !== null) await authority.revoke(revoked);
    const issued = await Promise.all(
      subjects.map(async ({ name, hosts }) => ({ name, hosts, ...(await authority.issue(name, hosts, days)) })),
    );
    const { ca, crl } = authority;
    const table = columns([
      [ca, 'CA certificate, for --ca'],
      [crl, `revocation list, for --crl${revoked === null ? '' : `; now includes ${revoked}`}`],
      ...issued.map(({ name, hosts, cert, key }) => [
        `${cert}, ${key}`,
        hosts.length === 0 ? `client ${name}` : `member ${name} at ${hosts.join(', ')}`,
      ]),
    ]);
    const member = issued.find(({ hosts }) => hosts.length > 0);
    const words =
      member && shellLine([...flagWords('ca', ca), ...flagWords('cert', member.cert), ...flagWords('key', member.key)]);
    const next = words === undefined ? '' : `\nTo try them on this machine:\n\n  coterie up ${words}\n`;
    return printResult(given, terminal, { ca, crl, issued, revoked }, table + next);
  },
};

interface Subject {
  readonly name: string;
  readonly hosts: readonly string[];
}

function parseSubjects(given: Arguments): Subject[] {
  const isBare = given.from(0).length === 0 && !given.has('clients') && !given.has('revoke');
  const members = (isBare ? ['a', 'b', 'c'] : given.from(0)).map(parseMember);
  const clients = isBare ? ['client'] : splitList(given.text('clients') ?? '');
  const subjects = [...members, ...clients.map((name) => ({ name, hosts: [] }))];
  if (subjects.length === 0 && !given.has('revoke')) throw new UsageError('--clients needs at least one name');
  const taken = new Set(['ca', 'crl']);
  for (const { name } of subjects) {
    if (!/^\w[\w.@-]{0,63}$/.test(name))
      throw new UsageError(
        "a name must be 1 to 64 letters, digits, '.', '_', '@' or '-', and start with a letter, digit or '_': got " +
          `'${name}'`,
      );
    if (taken.has(name.toLowerCase()))
      throw new UsageError(
        `${name}.pem would be written twice: names must be unique, ignoring case, and 'ca' and 'crl' are reserved`,
      );
    taken.add(name.toLowerCase());
  }
  return subjects;
}

function parseMember(typed: string): Subject {
  const [name = '', list] = typed.split(/=(.*)/);
  const hosts = splitList(list ?? '').map(bareHost);
  if ((list !== undefined && hosts.length === 0) || !hosts.every((host) => isAdvertisable(host.replace(/^\*\./, ''))))
    throw new UsageError(`a member must be NAME=HOST,… without ports, such as a=10.0.0.1,db1.example: got '${typed}'`);
  return { name, hosts: [...new Set([...hosts, ...LOOPBACK])] };
}
