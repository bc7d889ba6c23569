import { type ApiObject, podViolationText, resources } from '@berth/api';
import { found } from '@berth/client';
import { pathOf } from '@berth/client/basics';
import { stackLabel, templateOf, type Workload } from '@berth/compose';
import { resourceOf } from '@berth/stack';
import type { ApiClient } from '../client/api-client.ts';

const enforceLabel = 'pod-security.kubernetes.io/enforce';
const defaultAnnotation = 'pod-security.berth.dev/default-enforce';
const baseline = { level: 'baseline', version: 'latest' } as const;

/** The workloads of all stacks in a namespace. */
export async function stackWorkloads(client: ApiClient, namespace: string): Promise<readonly Workload[]> {
  const lists = [resources.deployments, resources.daemonSets, resources.jobs, resources.cronJobs].map(async (kind) => {
    const { items } = await client.json<{ readonly items: readonly Workload[] }>({
      path: pathOf(resourceOf(kind), namespace),
      query: { labelSelector: stackLabel },
    });
    // List items omit their kind.
    return items.map((item) => ({ ...item, kind: kind.kind }) as Workload);
  });
  return (await Promise.all(lists)).flat();
}

/** The workloads that `forbidHostAccess` would keep from starting pods, each with the reason. */
export function hostAccessOf(workloads: readonly Workload[]): readonly string[] {
  return workloads.flatMap((workload) => {
    const { metadata, spec } = templateOf(workload);
    const text = spec && podViolationText(baseline, { annotations: metadata?.annotations ?? {}, spec });
    const paths = (spec?.volumes ?? []).flatMap(({ hostPath }) => hostPath?.path ?? []);
    const mounts = paths.length === 0 ? '' : `; its bind mounts are ${paths.join(', ')}`;
    return text === undefined
      ? []
      : `${workload.metadata.namespace}/${workload.metadata.name} violates ${text}${mounts}`;
  });
}

const namespacePath = (name: string): string => `/api/v1/namespaces/${name}`;

async function setLevel(client: ApiClient, namespace: string, level: string | null): Promise<void> {
  await client.json({
    method: 'PATCH',
    path: namespacePath(namespace),
    contentType: 'application/merge-patch+json',
    body: { metadata: { labels: { [enforceLabel]: level } } },
  });
}

/** A user who may create a pod could otherwise become root on its node. A stricter level stays. */
export async function forbidHostAccess(client: ApiClient, namespace: string): Promise<void> {
  const own = await found<ApiObject>(client, namespacePath(namespace));
  const system = await found<ApiObject>(client, namespacePath('kube-system'));
  const level = own?.metadata.labels?.[enforceLabel] ?? system?.metadata.annotations?.[defaultAnnotation];
  if (level !== 'restricted') await setLevel(client, namespace, baseline.level);
}

/** Undoes `forbidHostAccess`. The default level of the cluster then applies. */
export async function allowHostAccess(client: ApiClient, namespace: string): Promise<void> {
  const own = await found<ApiObject>(client, namespacePath(namespace));
  if (own?.metadata.labels?.[enforceLabel] === baseline.level) await setLevel(client, namespace, null);
}
