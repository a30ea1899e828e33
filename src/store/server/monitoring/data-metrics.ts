import { CRONS, cronMetrics } from './cron-metrics.ts';
import type { Family } from './metric-family.ts';
import { QueueCollector } from './queue-collector.ts';
import { queueMetrics } from './queue-metrics.ts';
import { type SampledMember, Sampler } from './sampler.ts';

/** Returns the metrics that come from the store's keys. It never rejects. */
export type DataMetrics = (showsNames: () => boolean) => Promise<Family[]>;

/**
 * Creates the source of queue and cron metrics. The two have separate limits, so that many queues cannot crowd out the
 * crons.
 */
export function dataMetrics(member: SampledMember, namespaces: readonly string[]): DataMetrics {
  const queueSampler = new Sampler(new QueueCollector(), member, namespaces);
  const cronSampler = new Sampler(CRONS, member, namespaces);
  return async (showsNames) => {
    const [queues, crons] = await Promise.all([queueSampler.sample(), cronSampler.sample()]);
    return [...queueMetrics(queues, showsNames()), ...cronMetrics(crons, showsNames())];
  };
}
