/**
 * Whether nodes allow a sysctl for any pod: it is namespaced and cannot affect other pods. Berth allows all of `net.*`;
 * Kubernetes allows only a few of them.
 */
export function isSafeSysctl(name: string): boolean {
  const plain = name.replaceAll('/', '.');
  return plain.startsWith('net.') || plain === 'kernel.shm_rmid_forced';
}
