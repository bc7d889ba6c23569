import { type Container, nameSuffix, type PodSpec, type ServiceAccount, type Volume } from '@berth/api';

/** Where programs look for the token, the CA and the namespace; client libraries know it. */
const mountPath = '/var/run/secrets/kubernetes.io/serviceaccount';
/** A life that nobody asks for by chance: it marks tokens that were not asked for. The same as in Kubernetes. */
const expirationSeconds = 3607;
const namePrefix = 'kube-api-access-';

/**
 * A pod with the volume by which its programs reach the API, mounted into every container that has nothing else in that place. The pod's own word
 * counts more than that of its account; without any they get it.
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
    // A container that came later gets what the others have.
    volumes: [...(spec.volumes ?? []), ...(present === undefined ? [tokenVolume(name)] : [])],
    ...(initContainers === undefined ? {} : { initContainers: initContainers.map(mounted) }),
    containers: containers.map(mounted),
  };
}

/** The same however often the pod's creation is decided on: webhooks are asked again about whatever differs. */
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
