// Finds the failures of a copy's databases that the new release has not caused.
import { serverKindOf } from '@berth/api/databases';
import { templateOf } from '@berth/compose';
import { liveServices } from '../cluster/stack-view.ts';
import { silentDatabases } from './copy-patience.ts';
import { restartsOf } from './copy-rollout.ts';
import type { CopySession } from './copy-session.ts';
import { changedServices } from './copy-starts.ts';
import type { CopyService } from './copy-workloads.ts';

/**
 * A database depends on no other service, so its crash is the fault of a release only if that has changed it. One that
 * runs and does not answer starts or recovers. `earlier` has the restarts of the control run, by service.
 */
export async function databaseOutage(
  { databasesOf, planned, run, servicesOf, serving }: CopySession,
  earlier: Readonly<Record<string, number>>,
): Promise<string | undefined> {
  const [live, databases] = await Promise.all([liveServices(run.target), databasesOf(planned)]);
  const names = databases.map(({ name }) => name);
  const changed = changedServices(servicesOf(planned), serving ? servicesOf(serving) : []).map(({ name }) => name);
  // A server without a volume, such as a cache, has no data to read.
  const isServer = ({ name, role, workload }: CopyService): boolean =>
    names.includes(name) || (role === 'serves' && (templateOf(workload).spec?.containers ?? []).some(serverKindOf));
  const hasCrashed = (name: string): boolean =>
    restartsOf(live.get(name)) > (changed.includes(name) ? 0 : (earlier[name] ?? 0));
  const crashed = servicesOf(planned).find(
    (each) => isServer(each) && !changed.includes(each.name) && hasCrashed(each.name),
  );
  if (crashed !== undefined) return `${crashed.name} has crashed in the copy, although the release does not change it`;
  const isRunning = (name: string): boolean =>
    live.get(name)?.pods.some(({ status }) => status?.containerStatuses?.every(({ state }) => state?.running)) === true;
  const [silent] = await silentDatabases(
    run,
    names.filter((name) => isRunning(name) && !hasCrashed(name)),
  );
  return silent && `the database of ${silent.name} was starting or recovering`;
}
