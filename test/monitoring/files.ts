/** Reads the Prometheus rules and the Grafana dashboard that a release ships. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { ROOT } from '../support/paths.ts';

export const RULES_FILE: string = join(ROOT, 'deploy/helm/coterie/monitoring/prometheus-rules.yaml');
export const DASHBOARD_FILE: string = join(ROOT, 'deploy/helm/coterie/monitoring/grafana-dashboard.json');
export const RUNBOOKS = 'docs/operations/alerts.md';

export interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly for?: string;
  readonly annotations: { readonly summary: string; readonly runbook_url: string };
}

export function readRules(): Rule[] {
  return parse(readFileSync(RULES_FILE, 'utf8')).groups.flatMap(({ rules }) => rules);
}

/** Returns the queries of the dashboard's panels, in which only `$job` is left to fill in. */
export function dashboardQueries(rateInterval: string): string[] {
  const { panels } = JSON.parse(readFileSync(DASHBOARD_FILE, 'utf8'));
  return panels
    .flatMap(({ targets = [] }) => targets)
    .map(({ expr }) => expr.replaceAll('$__rate_interval', rateInterval));
}
