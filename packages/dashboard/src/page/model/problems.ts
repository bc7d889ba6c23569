import type { Node, Pod } from '@berth/api';
import { type HealthProblem, nodeProblems, standalonePodProblems } from '@berth/api/health';
import type { Route } from './route.ts';

/** The server evaluates only the present. For a past time, the same rules run here on that time's nodes and pods. */
export function pastProblems(nodes: readonly Node[], pods: readonly Pod[], atMs: number): readonly HealthProblem[] {
  return [...nodeProblems(nodes), ...standalonePodProblems(pods, atMs)];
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
