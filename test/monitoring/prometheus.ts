/** Runs a real Prometheus with the shipped rules, whose durations are scaled down. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { freePorts } from '../support/ports.ts';
import { Subprocess } from '../support/subprocess.ts';
import { tool } from '../support/tools.ts';
import { eventually, until } from '../support/until.ts';
import { RULES_FILE } from './files.ts';

const MINUTES: Readonly<Record<string, number>> = { m: 1, h: 60, d: 1_440, ' * 60': 1, ' * 3600': 60 };

interface Scale {
  /** Real seconds that one minute in the rules is scaled to. */
  readonly secondsPerMinute: number;
  /** Cap on a scaled duration, which applies to long ones such as hours and days. */
  readonly secondsMax: number;
  /** Scrape interval, which is also the scrape timeout. Default: half a scaled minute. */
  readonly scrapeSeconds?: number;
}

export const DEFAULT_SCALE: Scale = { secondsPerMinute: 2, secondsMax: 60 };

/** The labels that each alert must have, by its name. */
type ExpectedAlerts = Readonly<Record<string, Readonly<Record<string, string>>>>;

interface Sample {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [time: number, value: string];
}

/** Converts a rule duration, such as `1h`, to minutes. */
export function minutesOf(duration: string): number {
  return Number.parseInt(duration, 10) * MINUTES[duration.at(-1)];
}

/**
 * Returns the rules with their windows, delays and thresholds in seconds scaled down. The certificate threshold, in
 * days, is unchanged.
 */
function scaledRules({ secondsPerMinute, secondsMax }: Scale): string {
  return readFileSync(RULES_FILE, 'utf8').replaceAll(/\b(\d+)([mhd]| \* 60| \* 3600)\b/g, (_, count, unit) => {
    const seconds = Math.min(secondsPerMinute * count * MINUTES[unit], secondsMax);
    return unit.length === 1 ? `${seconds}s` : `${seconds}`;
  });
}

export class Prometheus implements AsyncDisposable {
  /** The summary of each alert that a test has seen firing. */
  static readonly summaries: Map<string, string> = new Map();
  readonly #process = new Subprocess('prometheus');
  readonly #directory = mkdtempSync(join(tmpdir(), 'coterie-prometheus-'));
  readonly #address: string;

  private constructor(address: string) {
    this.#address = address;
  }

  /**
   * Resolves once every target has been scraped.
   * @param jobs  the addresses of each job's targets
   */
  static async start(jobs: Readonly<Record<string, readonly string[]>>, scale = DEFAULT_SCALE): Promise<Prometheus> {
    const [port] = await freePorts(1);
    const prometheus = new Prometheus(`127.0.0.1:${port}`);
    const directory = prometheus.#directory;
    const interval = `${scale.scrapeSeconds ?? scale.secondsPerMinute / 2}s`;
    const config = {
      global: { scrape_interval: interval, evaluation_interval: interval },
      rule_files: ['rules.yaml'],
      scrape_configs: Object.entries(jobs).map(([job, targets]) => ({ job_name: job, static_configs: [{ targets }] })),
    };
    writeFileSync(join(directory, 'rules.yaml'), scaledRules(scale));
    writeFileSync(join(directory, 'prometheus.yaml'), stringify(config));
    prometheus.#process.spawn(tool('prometheus'), [
      `--config.file=${join(directory, 'prometheus.yaml')}`,
      `--storage.tsdb.path=${join(directory, 'data')}`,
      `--web.listen-address=${prometheus.#address}`,
      '--web.enable-lifecycle',
    ]);
    try {
      await prometheus.#process.complaint(/Server is ready to receive web requests/);
      await prometheus.untilData(`count(up == 1) == ${Object.values(jobs).flat().length}`);
    } catch (error) {
      await prometheus[Symbol.asyncDispose]();
      throw error;
    }
    return prometheus;
  }

  /** Rescales the rules' durations. The samples, the alerts and the scrape interval are unchanged. */
  async rescale(scale: Scale): Promise<void> {
    writeFileSync(join(this.#directory, 'rules.yaml'), scaledRules(scale));
    const response = await fetch(`http://${this.#address}/-/reload`, { method: 'POST' });
    assert.ok(response.ok, await response.text());
  }

  async query(expression: string): Promise<Sample[]> {
    return (await this.#get(`query?${new URLSearchParams({ query: expression })}`)).result;
  }

  /** Waits until a query returns a number, and returns that. */
  async untilData(expression: string): Promise<number> {
    const hasNumber = ({ value }: Sample): boolean => Number.isFinite(Number(value[1]));
    const { value } = await eventually(
      async () => (await this.query(expression)).find(hasNumber),
      `data for ${expression}`,
    );
    return Number(value[1]);
  }

  /** Waits until none of these alerts is pending or firing. */
  async untilClear(names: readonly string[]): Promise<void> {
    await this.#untilAlerts(
      `${names.join(', ')} must clear`,
      (alerts) => !alerts.some(({ labels }) => names.includes(labels.alertname)) || undefined,
    );
  }

  /** Returns the names of all alerts that have fired since the start. */
  async everFired(): Promise<string[]> {
    const samples = await this.query('group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[1d]))');
    return samples.map(({ metric }) => metric.alertname).sort();
  }

  /** Checks that the alerts do not fire before a failure, that all fire during it, and that none is left after it. */
  async expectAlerts(
    alerts: ExpectedAlerts,
    { fail, repair }: { readonly fail: () => unknown; readonly repair: () => unknown },
  ): Promise<void> {
    await this.untilClear(Object.keys(alerts));
    await fail();
    for (const [name, labels] of Object.entries(alerts)) await this.#untilFiring(name, labels);
    await repair();
    await this.untilClear(Object.keys(alerts));
    const rules = (await this.#get('rules')).groups.flatMap((group) => group.rules);
    assert.deepEqual(
      rules.flatMap(({ lastError }) => lastError ?? []),
      [],
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process.kill();
    rmSync(this.#directory, { recursive: true });
  }

  async #untilFiring(name: string, labels: Readonly<Record<string, string>>): Promise<void> {
    const wanted = Object.entries({ ...labels, alertname: name });
    const isWanted = (alert): boolean => wanted.every(([label, value]) => alert.labels[label] === value);
    const { annotations } = await this.#untilAlerts(`${name} must fire with ${JSON.stringify(labels)}`, (alerts) =>
      alerts.find((alert) => alert.state === 'firing' && isWanted(alert)),
    );
    assert.doesNotMatch(annotations.summary, /<error|<no value>| {2}| \./);
    Prometheus.summaries.set(name, annotations.summary);
  }

  #untilAlerts(what: string, find: (alerts) => unknown) {
    let alerts = [];
    return until(
      async () => {
        ({ alerts } = await this.#get('alerts'));
        return find(alerts);
      },
      () => `${what}, but the alerts are ${JSON.stringify(alerts.map(({ labels, state }) => ({ ...labels, state })))}`,
    );
  }

  async #get(path: string) {
    const { status, data, error } = await (await fetch(`http://${this.#address}/api/v1/${path}`)).json();
    assert.equal(status, 'success', `${path}: ${error}`);
    return data;
  }
}
