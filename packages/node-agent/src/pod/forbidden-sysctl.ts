import { isSafeSysctl, type Pod } from '@berth/api';

/** The first sysctl that this node does not allow, if any. */
export function forbiddenSysctl(pod: Pod): string | undefined {
  return pod.spec.securityContext?.sysctls
    ?.map(({ name }) => name.replaceAll('/', '.'))
    .find((name) => !isSafeSysctl(name));
}
