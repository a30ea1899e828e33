/** The cluster page of a mounted console, from `store.status()`. A member serves its own, which also has its monitor's data. */

import { formatBytes } from '../../../../kernel/size.ts';
import {
  describeCorruption,
  describeExpiry,
  describeHistory,
  describeRetention,
  expiresSoon,
  expiryDate,
} from '../../../api/calls/member-warnings.ts';
import type { PageContext } from '../context.ts';
import type { View } from '../frame.ts';
import { type Content, figures, html, note, table } from '../html.ts';
import { inline } from '../text.ts';

export async function clusterPage({ store }: PageContext): Promise<View> {
  const status = await store.status();
  const { leader, members, version, etcdVersion, certificates = [], historyBytes, keepHistory, groups } = status;
  const nowMs = store.clock.date().getTime();
  const warnings = [
    describeCorruption(status),
    leader === null && 'there is no leader, so writes fail',
    Boolean(status.leaderlessGroups) && `${status.leaderlessGroups} of ${groups} groups have no leader`,
    status.isFull && 'the store is full, so writes are rejected',
    status.isMostlyHistory === true &&
      `${describeHistory(status)}. Unless programs read old revisions, set keepHistory or --keep-history`,
    ...certificates.map((each) => expiresSoon(each, nowMs) && describeExpiry(status.name, each, nowMs)),
  ].filter((warning) => typeof warning === 'string');
  const ownVersion = version ?? (etcdVersion === undefined ? '' : `etcd API ${etcdVersion}`);
  const ownCertificates = certificates.map(
    (each) => html`<div>${each.kind === 'ca' ? 'CA' : each.kind} until ${expiryDate(each)}</div>`,
  );
  const rows = members.map(({ name, learner, clientAddress }): Content[] => [
    inline(name),
    learner ? 'learner' : name === leader ? 'leader' : 'follower',
    clientAddress !== '' && inline(clientAddress),
    name === status.name && ownVersion,
    name === status.name && (ownCertificates.length === 0 ? 'none' : ownCertificates),
  ]);
  const main = html`${warnings.map((text) => html`<p class="wrong">✕ ${text.charAt(0).toUpperCase()}${text.slice(1)}.</p>`)}
${figures({
  revision: status.revision,
  size: formatBytes(status.storageBytesInUse),
  history: historyBytes !== undefined && formatBytes(historyBytes),
  retention: keepHistory !== undefined && describeRetention(keepHistory),
  groups: groups ?? null,
})}
<h2>Members</h2>
${table(['Member', 'Role', 'Client address', 'Version', 'Certificates'], rows, 'No members.')}
${members.length > 1 && note(html`Reported by ${inline(status.name)}. For the versions and certificates of all members, open a member's own page or run coterie status.`)}`;
  return { title: 'Cluster', header: html`<h1>Cluster</h1>`, main };
}
