import { serialize } from 'node:v8';
import { parentPort } from 'node:worker_threads';
import type { ProxySectionEntry } from '@berth/api/ingress';
import { realThread } from '@berth/world';
import { keyFaults, type PlanJob, planWithin, type RenderedPlan } from './plan-job.ts';

/** The thread keeps the entries, and gets only their changes. A missing entry is deleted. */
export type PlanRequest =
  | { readonly key: string; readonly entry: ProxySectionEntry | undefined }
  | { readonly job: Omit<PlanJob, 'entries'>; readonly cpuMsMax: number };

export interface PlanResponse {
  /** Undefined if it needs more CPU time. */
  readonly plan: RenderedPlan | undefined;
  /** The plan's backends, serialized in parts, so that the main thread can yield between them. */
  readonly backends: readonly Uint8Array[];
  readonly cpuMs: number;
}

const backendsPerPart = 50;
const entries: Record<string, ProxySectionEntry> = Object.create(null);

function respond(job: PlanJob, cpuMsMax: number, timeoutMs = 1.25 * cpuMsMax): PlanResponse {
  // Each certificate has limits of its own.
  keyFaults(entries);
  const { cpuMs, plan } = planWithin(realThread, timeoutMs, job);
  // Time in which the thread waited for a CPU does not count.
  if (plan === undefined && cpuMs < cpuMsMax) return respond(job, cpuMsMax, 2 * timeoutMs);
  const parts = Map.groupBy(plan?.backends ?? [], (_backend, at) => Math.floor(at / backendsPerPart));
  return { cpuMs, plan: plan && { ...plan, backends: new Map() }, backends: [...parts.values()].map(serialize) };
}

parentPort?.on('message', (request: PlanRequest) => {
  if ('job' in request) parentPort?.postMessage(respond({ ...request.job, entries }, request.cpuMsMax));
  else if (request.entry === undefined) delete entries[request.key];
  else entries[request.key] = request.entry;
});
