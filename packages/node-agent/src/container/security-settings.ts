import type { Container, EngineSettings, Pod, SELinuxOptions } from '@berth/api';
import type { ContainerSecurity } from '../engine/container-spec.ts';
import { PodStepError } from '../pod-model/pod-ports.ts';

/** Maps the pod's and the container's security contexts to engine settings. The container's takes precedence. */
export function securitySettings(
  pod: Pod,
  container: Container,
  userOfImage: string,
  names: Pick<EngineSettings, 'user' | 'group' | 'groups'> = {},
): Omit<ContainerSecurity, 'appArmor' | 'seccomp'> {
  const ofPod = pod.spec.securityContext ?? {};
  const own = container.securityContext ?? {};
  const uid = own.runAsUser ?? ofPod.runAsUser;
  const gid = own.runAsGroup ?? ofPod.runAsGroup ?? names.group;
  // A user name from the annotation is trusted no more than the image's own.
  const imageUser = names.user ?? userOfImage;
  if (own.runAsNonRoot ?? ofPod.runAsNonRoot ?? false) rejectRoot(pod, container, uid, imageUser);
  const groups = [...(ofPod.supplementalGroups ?? []), ...(ofPod.fsGroup === undefined ? [] : [ofPod.fsGroup])];
  return {
    user: userText(uid, gid, imageUser) || (names.user ?? ''),
    supplementalGroups: [...new Set([...groups, ...(names.groups ?? [])])],
    privileged: own.privileged ?? false,
    addCapabilities: own.capabilities?.add ?? [],
    dropCapabilities: own.capabilities?.drop ?? [],
    readOnlyRoot: own.readOnlyRootFilesystem ?? false,
    noNewPrivileges: own.allowPrivilegeEscalation === false,
    seLinux: seLinuxParts(own.seLinuxOptions ?? ofPod.seLinuxOptions ?? {}),
  };
}

function seLinuxParts({ user, role, type, level }: SELinuxOptions): readonly string[] {
  return Object.entries({ user, role, type, level })
    .filter(([, value]) => value !== undefined && value !== '')
    .map(([part, value]) => `${part}:${value}`);
}

/** Returns '' to use the image's user. A group without a user is combined with the image's user (root by default). */
function userText(uid: number | undefined, gid: number | string | undefined, imageUser: string): string {
  const user = uid === undefined ? imageUser.split(':')[0] || '0' : String(uid);
  if (gid !== undefined) return `${user}:${gid}`;
  return uid === undefined ? '' : user;
}

function rejectRoot(pod: Pod, container: Container, uid: number | undefined, imageUser: string): void {
  const where = `(pod: "${pod.metadata.name}_${pod.metadata.namespace}(${pod.metadata.uid})", container: ${container.name})`;
  const reject = (why: string) =>
    new PodStepError('CreateContainerConfigError', `container has runAsNonRoot and ${why} ${where}`);
  if (uid === 0) throw reject("the container's runAsUser breaks non-root policy");
  if (uid !== undefined) return;
  const user = imageUser.split(':')[0] ?? '';
  if (/^0*$/.test(user)) throw reject('image will run as root');
  if (!/^\d+$/.test(user)) throw reject(`image has non-numeric user (${user}), cannot verify user is non-root`);
}
