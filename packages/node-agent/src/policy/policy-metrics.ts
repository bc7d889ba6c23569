import type { PolicyMode } from '@berth/api/network-policy';
import { Counter, type Registry } from 'prom-client';
import type { PolicyCounters } from './policy-tables.ts';

export interface PolicyMetricSource {
  readonly mode: PolicyMode | undefined;
  counters(): Promise<PolicyCounters>;
}

/** The kernel counts; the values are read at scrape time. */
export function registerPolicyMetrics(registry: Registry, source: PolicyMetricSource): void {
  let reading: Promise<PolicyCounters> | undefined;
  const read = (): Promise<PolicyCounters> => {
    // A failure of nft must not hide the agent's other metrics.
    reading ??= source
      .counters()
      .catch(() => ({ denied: [], spoofedFrames: undefined }))
      .finally(() => {
        reading = undefined;
      });
    return reading;
  };
  new Counter({
    name: 'berth_agent_policy_denied_packets_total',
    help: 'Packets that network policies denied. They were dropped if the mode is enforce, and delivered if it is audit.',
    labelNames: ['namespace', 'direction', 'mode'],
    registers: [registry],
    async collect() {
      const { denied } = await read();
      this.reset();
      for (const { packets, ...labels } of denied) this.inc({ ...labels, mode: source.mode ?? '' }, packets);
    },
  });
  new Counter({
    name: 'berth_agent_policy_spoofed_frames_total',
    help: 'Frames that a pod sent from a foreign address or past its node, including broadcasts.',
    labelNames: ['mode'],
    registers: [registry],
    async collect() {
      const { spoofedFrames } = await read();
      this.reset();
      if (spoofedFrames !== undefined) this.inc({ mode: source.mode ?? '' }, spoofedFrames);
    },
  });
}
