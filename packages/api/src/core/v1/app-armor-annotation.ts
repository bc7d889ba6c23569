import type { ObjectMeta } from '../../meta/v1/object-meta.ts';
import type { AppArmorProfile } from './security-context.ts';

/** Followed by the name of a container, this annotation is the older form of `securityContext.appArmorProfile`. */
export const appArmorPrefix = 'container.apparmor.security.beta.kubernetes.io/';

const localPrefix = 'localhost/';

/** Returns undefined if the annotation for the container is absent or invalid. */
export function annotatedAppArmorProfile({ annotations }: ObjectMeta, container: string): AppArmorProfile | undefined {
  const value = annotations?.[`${appArmorPrefix}${container}`] ?? '';
  if (value === 'unconfined') return { type: 'Unconfined' };
  if (value === 'runtime/default') return { type: 'RuntimeDefault' };
  const localhostProfile = value.startsWith(localPrefix) ? value.slice(localPrefix.length) : '';
  return localhostProfile === '' ? undefined : { type: 'Localhost', localhostProfile };
}
