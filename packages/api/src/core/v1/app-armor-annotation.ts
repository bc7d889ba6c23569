import type { ObjectMeta } from '../../meta/v1/object-meta.ts';
import type { AppArmorProfile } from './security-context.ts';

/** Followed by the name of a container, this annotation is the older form of `securityContext.appArmorProfile`. */
export const appArmorPrefix = 'container.apparmor.security.beta.kubernetes.io/';

const localPrefix = 'localhost/';

/** Undefined when the pod has no such annotation for the container, or one that means nothing. */
export function annotatedAppArmorProfile({ annotations }: ObjectMeta, container: string): AppArmorProfile | undefined {
  const value = annotations?.[`${appArmorPrefix}${container}`] ?? '';
  if (value === 'unconfined') return { type: 'Unconfined' };
  if (value === 'runtime/default') return { type: 'RuntimeDefault' };
  const localhostProfile = value.startsWith(localPrefix) ? value.slice(localPrefix.length) : '';
  return localhostProfile === '' ? undefined : { type: 'Localhost', localhostProfile };
}
