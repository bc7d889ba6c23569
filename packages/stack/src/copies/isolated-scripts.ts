// Runs the one-off services of a release without the application, whose own writes could hide their losses.
import { type DataReport, isServerCommand, serverKindOf } from '@berth/api/databases';
import { templateOf, type Workload } from '@berth/compose';
import { claimsIn } from '../releases/pod-claims.ts';
import { onFurtherClones, stopServices } from './baseline.ts';
import type { CopiedRelease } from './copy-releases.ts';
import { type CopySession, start, startDatabases } from './copy-session.ts';
import { listed } from './report-words.ts';
import { inconclusive, type Verdict } from './verdicts.ts';

/** The one-off services, and those that run beside them. */
export interface Isolation {
  readonly scripts: readonly string[];
  readonly databases: readonly string[];
  /** The other services on which the scripts or the databases depend. */
  readonly dependencies: readonly string[];
  /** The claims that all of these mount. */
  readonly claims: readonly string[];
}

/** A script that waits for a missing service gets this much longer than the whole release has needed. */
const extraSeconds = 60;

const nameOf = ({ metadata }: Workload): string => metadata.name ?? '';

/** Files often omit the dependency on a database, so the scripts get all of them, also those without a volume. */
export async function isolationOf(
  session: CopySession,
  scripts: readonly string[],
  report: DataReport,
): Promise<Isolation> {
  const { databasesOf, planned, servicesOf } = session;
  const services = servicesOf(planned).filter(({ name, role }) => role === 'serves' || scripts.includes(name));
  const servers = services.filter(({ workload }) =>
    templateOf(workload).spec?.containers.some((each) => serverKindOf(each) && isServerCommand(each)),
  );
  const named = [...servers, ...(await databasesOf(planned))]
    .map(({ name }) => name)
    .concat(report.servers.map(({ service }) => service));
  const databases = [...new Set(named).difference(new Set(scripts))];
  const chosen = new Set([...scripts, ...databases]);
  for (const name of chosen)
    for (const { service } of services.find((each) => each.name === name)?.waitsFor ?? []) chosen.add(service);
  const running = services.filter(({ name }) => chosen.has(name));
  return {
    ...{ scripts, databases },
    dependencies: running.map(({ name }) => name).filter((name) => ![...scripts, ...databases].includes(name)),
    claims: running.flatMap(({ workload }) => claimsIn(templateOf(workload).spec ?? { containers: [] })),
  };
}

export function withOnly(release: CopiedRelease, names: readonly string[]): CopiedRelease {
  return { ...release, workloads: release.workloads.filter(({ workload }) => names.includes(nameOf(workload))) };
}

/** Gives the nodes' report and the time for which the databases have run, or why the losses of the scripts are not known. */
export async function runIsolated(
  session: CopySession,
  { claims, databases, dependencies, scripts }: Isolation,
  releaseMs: number,
): Promise<{ readonly report: DataReport; readonly ranMs: number } | { readonly doubt: Verdict }> {
  const { planned, run } = session;
  const { clock } = run.target.world;
  await stopServices(run);
  await run.save({ message: `checking what ${listed(scripts)} changes without the application` });
  const isolated = await onFurtherClones(session, claims);
  const workloads = planned.workloads.map((each) =>
    scripts.includes(nameOf(each.workload)) ? { ...each, role: 'completes' as const } : each,
  );
  const release = withOnly({ ...planned, workloads }, [...scripts, ...databases, ...dependencies]);
  let [failure] = (await startDatabases(isolated, { release })).failures;
  const beginMs = clock.wallMs();
  const limits = { steadyMs: 0, timeoutSeconds: Math.ceil(releaseMs / 1_000) + extraSeconds };
  if (failure === undefined) [failure] = (await start(isolated, release, async () => undefined, limits)).failures;
  const report = failure === undefined ? await run.readData('scripts') : undefined;
  const ranMs = clock.wallMs() - beginMs;
  await stopServices(run);
  if (report !== undefined) return { report, ranMs };
  const doubt = inconclusive(
    `the application changes data by itself, and ${listed(scripts)} does not run without it to show its own changes: ${failure?.text}. Add the services that it needs to its depends_on`,
  );
  return { doubt };
}
