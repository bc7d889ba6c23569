import { type Container, nameSuffix, type PodSpec, type ServiceAccount, type Volume } from '@berth/api';

/** The standard path where client libraries find the token, the CA certificate and the namespace. */
const mountPath = '/var/run/secrets/kubernetes.io/serviceaccount';
/** As in Kubernetes, this unusual lifetime marks tokens that were injected rather than requested. */
const expirationSeconds = 3607;
const namePrefix = 'kube-api-access-';

/**
 * Adds the ServiceAccount token volume, and mounts it in every container that has no other mount at that path. The
 * pod's `automountServiceAccountToken` overrides that of its account; the default is true.
 */
export function withTokenVolume(
  spec: PodSpec,
  account: Pick<ServiceAccount, 'automountServiceAccountToken'> | undefined,
  podUid: string,
): PodSpec {
  const isWanted = spec.automountServiceAccountToken ?? account?.automountServiceAccountToken ?? true;
  const { containers, initContainers } = spec;
  if (!isWanted || [...(initContainers ?? []), ...containers].every(isMounted)) return spec;
  const present = spec.volumes?.find((volume) => volume.name.startsWith(namePrefix))?.name;
  const name = present ?? `${namePrefix}${suffixOf(podUid)}`;
  const mounted = (container: Container): Container =>
    isMounted(container)
      ? container
      : { ...container, volumeMounts: [...(container.volumeMounts ?? []), { name, readOnly: true, mountPath }] };
  return {
    ...spec,
    // A container that was added later shares the existing volume.
    volumes: [...(spec.volumes ?? []), ...(present === undefined ? [tokenVolume(name)] : [])],
    ...(initContainers === undefined ? {} : { initContainers: initContainers.map(mounted) }),
    containers: containers.map(mounted),
  };
}

/** Derived from the UID, so that it is stable across retries: any difference would call the webhooks again. */
function suffixOf(uid: string): string {
  let rest = Number.parseInt(uid.slice(0, 8), 16);
  return nameSuffix((below) => {
    const digit = rest % below;
    rest = (rest - digit) / below;
    return digit;
  });
}

function isMounted({ volumeMounts = [] }: Container): boolean {
  return volumeMounts.some((mount) => mount.mountPath === mountPath);
}

function tokenVolume(name: string): Volume {
  const namespace = { path: 'namespace', fieldRef: { apiVersion: 'v1', fieldPath: 'metadata.namespace' } };
  return {
    name,
    projected: {
      sources: [
        { serviceAccountToken: { expirationSeconds, path: 'token' } },
        { configMap: { name: 'kube-root-ca.crt', items: [{ key: 'ca.crt', path: 'ca.crt' }] } },
        { downwardAPI: { items: [namespace] } },
      ],
      defaultMode: 0o644,
    },
  };
}
