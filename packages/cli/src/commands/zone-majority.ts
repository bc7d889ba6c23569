import type { HealthResponse } from '@berth/api/health';

/**
 * A note for a cluster in several zones that loses its quorum with one of them. It is not a health problem, because
 * such a layout may be deliberate.
 */
export function zoneMajorityNotes({ controlPlane: { servers }, zones }: HealthResponse): readonly string[] {
  // With etcd as the store, servers do not vote, and followers have no role.
  if (servers.some(({ role }) => role === '')) return [];
  const voters = servers.filter(({ role }) => role !== 'learner');
  const names = new Set([...servers.map(({ zone }) => zone), ...zones.map(({ name }) => name)]);
  names.delete('');
  if (names.size < 2) return [];
  return [...names].flatMap((name) => {
    const count = voters.filter(({ zone }) => zone === name).length;
    // Half is enough, because the other half is no majority.
    if (count === 0 || count < voters.length / 2) return [];
    const share = voters.length === 1 ? 'the only voting server' : `${count} of ${voters.length} voting servers`;
    return [`Note: zone ${name} has ${share}, so its loss stops all writes. Spread the servers over three zones.`];
  });
}
