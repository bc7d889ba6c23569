// Runs the one-off services of a release without the application, whose own writes could hide their losses.
import { startDependencies } from '@berth/api';
import type { DataReport } from '@berth/api/databases';
import { recordedImageFacts, templateOf, type Workload } from '@berth/compose';
import { claimsIn } from '../releases/pod-claims.ts';
import { onFurtherClones, stopServices } from './baseline.ts';
import type { CopiedRelease } from './copy-releases.ts';
import { type CopySession, start, startDatabases } from './copy-session.ts';
import { changedServices } from './copy-starts.ts';
import { listed } from './report-words.ts';
import { inconclusive, type Verdict } from './verdicts.ts';

/** The one-off services, and the others that run beside them. */
export interface Isolation {
  readonly scripts: readonly string[];
  readonly others: readonly string[];
  /** The claims that they mount. */
  readonly claims: readonly string[];
}

const nameOf = ({ metadata }: Workload): string => metadata.name ?? '';
const containersOf = (workload: Workload) => templateOf(workload).spec?.containers ?? [];

function hasPort(workload: Workload): boolean {
  return [...containersOf(workload), ...recordedImageFacts(workload).values()].some(({ ports }) => ports?.length);
}

/**
 * A script gets its dependencies and the databases. Files often omit a dependency on a connection pool or an object
 * store, so it also gets the unchanged servers of other images.
 */
export async function isolationOf(session: CopySession, scripts: readonly string[]): Promise<Isolation> {
  const { databasesOf, planned, servicesOf, serving } = session;
  const services = servicesOf(planned).filter(({ name, role }) => role === 'serves' || scripts.includes(name));
  const changed = changedServices(services, serving ? servicesOf(serving) : []);
  const workloads = new Map(planned.workloads.map(({ workload }) => [nameOf(workload), workload]));
  const imagesOf = (name: string) => containersOf(workloads.get(name) as Workload).map(({ image }) => image);
  const images = scripts.flatMap(imagesOf);
  const servers = services.filter(
    (each) =>
      !changed.includes(each) &&
      hasPort(workloads.get(each.name) as Workload) &&
      !imagesOf(each.name).some((image) => images.includes(image)),
  );
  const chosen = new Set([...scripts, ...[...servers, ...(await databasesOf(planned))].map(({ name }) => name)]);
  for (const name of chosen) {
    const workload = workloads.get(name);
    for (const each of workload ? startDependencies(templateOf(workload)) : []) chosen.add(each.name);
  }
  const claims = services
    .filter(({ name }) => chosen.has(name))
    .flatMap(({ workload }) => claimsIn(templateOf(workload).spec ?? { containers: [] }));
  return { scripts, others: [...chosen].filter((name) => !scripts.includes(name)), claims };
}

export function withOnly(release: CopiedRelease, names: readonly string[]): CopiedRelease {
  return { ...release, workloads: release.workloads.filter(({ workload }) => names.includes(nameOf(workload))) };
}

/** Gives the nodes' report and the time for which the databases have run, or why the losses of the scripts are not known. */
export async function runIsolated(
  session: CopySession,
  { claims, others, scripts }: Isolation,
): Promise<{ readonly report: DataReport; readonly ranMs: number } | { readonly doubt: Verdict }> {
  const { planned, run } = session;
  const { clock } = run.target.world;
  await stopServices(run);
  await run.save({ message: `checking what ${listed(scripts)} changes without the application` });
  const isolated = await onFurtherClones(session, claims);
  const workloads = planned.workloads.map((each) =>
    scripts.includes(nameOf(each.workload)) ? { ...each, role: 'completes' as const } : each,
  );
  const release = withOnly({ ...planned, workloads }, [...scripts, ...others]);
  let [failure] = (await startDatabases(isolated, { release })).failures;
  const beginMs = clock.wallMs();
  if (failure === undefined)
    [failure] = (await start(isolated, release, async () => undefined, { steadyMs: 0 })).failures;
  const report = failure === undefined ? await run.readData('scripts') : undefined;
  const ranMs = clock.wallMs() - beginMs;
  await stopServices(run);
  if (report !== undefined) return { report, ranMs };
  const doubt = inconclusive(
    `the application changes data by itself, and ${listed(scripts)} does not run without it to show its own changes: ${failure?.text}. Add the services that it needs to its depends_on`,
  );
  return { doubt };
}
