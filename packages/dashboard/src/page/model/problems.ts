import type { Node, Pod } from '@berth/api';
import { type HealthProblem, type HealthResponse, nodeProblems, standalonePodProblems } from '@berth/api/health';
import { type Known, unknown } from './known.ts';
import type { Route } from './route.ts';

/** The server evaluates only the present. For a past time, the same rules run here on that time's nodes and pods. */
export function pastProblems(nodes: readonly Node[], pods: readonly Pod[], atMs: number): readonly HealthProblem[] {
  return [...nodeProblems(nodes), ...standalonePodProblems(pods, atMs)];
}

/** The server checks only what the user may list. Without the pods, finding nothing does not mean that nothing is wrong. */
export function presentProblems(
  health: Known<Pick<HealthResponse, 'hidden' | 'problems'>>,
  namespace: string | undefined,
): Known<readonly HealthProblem[]> {
  if (health.state !== 'known') return health;
  const { hidden, problems } = health.value;
  if (problems.length > 0 || !hidden.includes('pods')) return { ...health, value: problems };
  return unknown('forbidden', `your role does not allow you to list the pods of ${namespace ?? 'all namespaces'}`);
}

/** The page that shows more about a problem. */
export function problemTarget({ pod, subject }: HealthProblem): Pick<Route, 'chosen' | 'view'> {
  const { kind, name, namespace = '' } = subject;
  if (pod !== undefined) return { view: 'why', chosen: [namespace, pod] };
  if (kind === 'Node') return { view: 'fleet', chosen: ['node', name] };
  if (kind === 'Zone') return { view: 'map', chosen: ['zone', name] };
  if (kind === 'Backup' || kind === 'BackupSchedule') return { view: 'backups', chosen: [] };
  if (/^(?:Ingress|Gateway|ListenerSet|NetworkPolicy|\w+Route)$/.test(kind)) return { view: 'network', chosen: [] };
  const isWorkload = ['Deployment', 'StatefulSet', 'DaemonSet'].includes(kind);
  return isWorkload
    ? { view: 'applications', chosen: [`${kind.toLowerCase()}s`, namespace, name] }
    : { view: 'why', chosen: [] };
}
