import { isFinalPhase, type Pod, type PodSpec, podClaims, resources } from '@berth/api';
import { hostMountsOf } from '@berth/api/backup';
import { templatePods } from '@berth/controllers';
import type { ObjectCache, Registry, WriteContext } from '@berth/registry';
import { messageOf } from '@berth/world';

const probeName = 'berth-host-directories';

/**
 * Rejects unless a pod of the namespace may mount these paths writable. Admission decides in a dry run, so policies and
 * webhooks apply as well as Pod Security. The pod is one that uses the claim, so that it passes their other rules.
 */
export async function requireHostMounts(
  { cache, registry }: { readonly cache: Pick<ObjectCache, 'of'>; readonly registry: Pick<Registry, 'create'> },
  writes: WriteContext,
  { claim, namespace }: Readonly<Record<'claim' | 'namespace', string>>,
  paths: readonly string[],
): Promise<void> {
  if (paths.length === 0) return;
  const present = cache
    .of(resources.pods)
    .list(namespace)
    .find((pod) => !isFinalPhase(pod.status?.phase) && podClaims(pod).some(({ name }) => name === claim));
  const model: Pick<Pod, 'metadata' | 'spec'> = present ??
    templatePods(namespace, [claim], cache)[0] ?? {
      metadata: {},
      spec: { containers: [{ name: probeName, image: probeName }] },
    };
  const { annotations, labels } = model.metadata;
  const metadata = { generateName: `${probeName}-`, annotations, labels };
  const pod = structuredClone({ apiVersion: 'v1', kind: 'Pod', metadata, spec: withMounts(model.spec, paths) });
  try {
    await registry.create(resources.pods, namespace, pod, {
      ...writes,
      dryRun: true,
      replaces: present,
    });
  } catch (cause) {
    throw new Error(`the pods of namespace ${namespace} may not mount ${paths.join(', ')}: ${messageOf(cause)}`, {
      cause,
    });
  }
}

function withMounts({ ephemeralContainers: _, ...spec }: PodSpec, paths: readonly string[]): PodSpec {
  const added = paths
    .filter((path) => !hostMountsOf(spec).some((mount) => mount.isWritten && mount.path === path))
    .map((path, index) => ({ name: `${probeName}-${index}`, hostPath: { path } }));
  const mounts = added.map(({ name }) => ({ name, mountPath: `/${name}` }));
  return {
    ...spec,
    volumes: [...(spec.volumes ?? []), ...added],
    containers: spec.containers.map((each) => ({ ...each, volumeMounts: [...(each.volumeMounts ?? []), ...mounts] })),
  };
}
