import { createHash } from 'node:crypto';
import type { ProxyCertificate } from '@berth/api';
import {
  configText,
  type ProxyEntries,
  type ProxyPlan,
  type ProxySettings,
  pemOf,
  proxyPlan,
  rejectedEntries,
  structureOf,
  withClosedNamespaces,
} from '@berth/proxy';
import { readKeyPair, type ThreadControl } from '@berth/world';
import type { Reach } from '../network/endpoint-choice.ts';
import { proxyChoice } from './proxy-endpoints.ts';

/** Plain data, which can be sent to a thread. */
export interface MachineSettings extends Omit<ProxySettings, 'holding'> {
  readonly holding?: { readonly noticeSocket: string };
}

export interface PlanJob {
  readonly entries: ProxyEntries;
  readonly settings: MachineSettings;
  readonly reach: Reach;
  /** Why entries are left out, by key. */
  readonly rejected: ReadonlyMap<string, string>;
  /** Why namespaces are not served. */
  readonly closed: ReadonlyMap<string, string>;
  /** What HAProxy printed when it refused the plan of this job. */
  readonly output?: string;
}

/** A plan whose configuration is one text, which passes between threads quickly. */
export interface RenderedPlan extends ProxyPlan {
  readonly lines: readonly [];
  readonly config: string;
  /** Plans with the same one differ only in endpoints. */
  readonly structureId: string;
  /** The entries that the job's `output` blames, with the reasons. */
  readonly blamed: ReadonlyMap<string, string>;
}

export function renderedPlan({ closed, output = '', reach, rejected, ...job }: PlanJob): RenderedPlan {
  const { entries, faults } = withClosedNamespaces(job.entries, closed);
  const { holding, ...machine } = job.settings;
  const digest = (text: string) => sha256(`${machine.socketPath} ${text}`);
  const settings = { ...machine, ...(holding && { holding: { ...holding, digest } }) };
  const plan = proxyPlan(entries, settings, new Map([...keyFaults(entries), ...rejected, ...faults]), (entry) =>
    proxyChoice(entry, reach),
  );
  return { ...plan, ...rendered(plan), lines: [], blamed: rejectedEntries(plan, output) };
}

export function rendered(plan: ProxyPlan | RenderedPlan): Pick<RenderedPlan, 'config' | 'structureId'> {
  return 'config' in plan ? plan : { config: configText(plan), structureId: sha256(structureOf(plan)) };
}

function sha256(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}

/** The plan is undefined if it was stopped at the timeout. */
export function planWithin(
  thread: ThreadControl,
  timeoutMs: number,
  job: PlanJob,
): { readonly plan: RenderedPlan | undefined; readonly cpuMs: number } {
  const startMs = thread.cpuMs();
  let plan: RenderedPlan | undefined;
  thread.runFor(timeoutMs, () => {
    plan = renderedPlan(job);
  });
  return { plan, cpuMs: thread.cpuMs() - startMs };
}

const checked = new WeakMap<ProxyCertificate, string | undefined>();

/** Servers up to 0.2.0 send certificates that HAProxy refuses, and it reports only one of them in each check. */
export function keyFaults(entries: ProxyEntries): ReadonlyMap<string, string> {
  const faults = new Map<string, string>();
  for (const [key, entry] of Object.entries(entries)) {
    if (entry.kind !== 'certificate') continue;
    if (!checked.has(entry)) {
      const pair = readKeyPair(
        pemOf(`${entry.chainPem}`, 'CERTIFICATE'),
        pemOf(`${entry.keyPem}`, '(?:RSA |EC )?PRIVATE KEY'),
      );
      checked.set(entry, typeof pair === 'string' ? `it ${pair}` : undefined);
    }
    const fault = checked.get(entry);
    if (fault !== undefined) faults.set(key, fault);
  }
  return faults;
}
