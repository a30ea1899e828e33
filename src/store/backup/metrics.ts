import type { ContinuousBackupStatus } from '../api/member-status.ts';

/** Renders an uploader's gauges in Prometheus's text format, for a member and for `coterie backup --follow`. */
export function renderBackupMetrics({ lagMs, error, lastFullBackupAtMs }: ContinuousBackupStatus): string {
  const gauges = [
    ['lag_seconds', 'Age of the oldest change that the continuous backup lacks, or 0.', lagMs / 1000],
    ['failing', 'Whether the continuous backup is failing (1) or not (0).', Number(error !== null)],
    [
      'last_full_timestamp_seconds',
      "When the continuous backup's newest full backup was taken, in seconds since the Unix epoch, or 0 if none is known.",
      (lastFullBackupAtMs ?? 0) / 1000,
    ],
  ] as const;
  return gauges
    .map(([suffix, help, value]) => {
      const name = `coterie_continuous_backup_${suffix}`;
      return `# HELP ${name} ${help}\n# TYPE ${name} gauge\n${name} ${value}\n`;
    })
    .join('');
}
