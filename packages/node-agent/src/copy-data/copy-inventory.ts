// The steps that read the data of a copy without comparing it.
import { posix } from 'node:path';
import {
  type DataGap,
  type DataReport,
  type DataTask,
  databaseKinds,
  joinedReports,
  type ServerState,
  type VolumeContent,
} from '@berth/api/databases';
import { messageOf } from '@berth/world';
import { type CopyPlaces, limitsOf, placeOf, readerOf, shellOf } from './copy-places.ts';
import { ReadTimeout } from './readers/client-run.ts';
import { missingClient, serverSource } from './readers/server-reader.ts';
import { openSqliteFiles } from './readers/sqlite-source.ts';
import { inventoryOf } from './table-reading.ts';
import { onFiles, type WorkPlace } from './work-place.ts';

const markers = databaseKinds.flatMap((kind) => kind.markers);

/** PostgreSQL also has its marker in the directory of each database. */
function dataDirectories(marked: readonly string[]): VolumeContent['directories'] {
  return databaseKinds.flatMap(({ markers: own, name: kind }) => {
    const all = marked.filter((path) => own.includes(posix.basename(path))).map((path) => posix.dirname(`/${path}`));
    const isInside = (path: string): boolean =>
      all.some((each) => each !== path && path.startsWith(posix.join(each, '/')));
    return [...new Set(all)].filter((path) => !isInside(path)).map((path) => ({ kind, path: path.slice(1) }));
  });
}

async function surveyVolumes(places: CopyPlaces, task: DataTask, work: WorkPlace) {
  const all = [];
  for (const { claim, directory } of task.volumes) {
    const root = places.rootOf(directory);
    const { files, marked, sqlite } = await onFiles(work, '', 'survey', { root: root.path, markers });
    all.push({ root, sqlite, content: { claim, files, directories: dataDirectories(marked) } });
  }
  return all;
}

export async function survey(places: CopyPlaces, task: DataTask, work: WorkPlace): Promise<DataReport> {
  return joinedReports([{ volumes: (await surveyVolumes(places, task, work)).map(({ content }) => content) }]);
}

/** A server without a volume is not asked, because it has none of the copied data. */
export async function reach(places: CopyPlaces, task: DataTask, { signal }: WorkPlace): Promise<DataReport> {
  const states = (await places.serversIn(task.namespace)).map(async (server): Promise<ServerState> => {
    const [{ service, storage }, { ping, refusal }] = [server, readerOf(server)];
    try {
      if (storage !== undefined) await shellOf(server, limitsOf(places, task, signal)).lines(ping);
      return { service };
    } catch (error) {
      const problem = messageOf(error);
      const lacksProgram = problem.includes(missingClient) || problem.includes('executable file not found');
      return { service, problem, isRefused: lacksProgram || refusal.test(problem) };
    }
  });
  return joinedReports([{ servers: await Promise.all(states) }]);
}

/** The login may not read this database or table, or the server of the copy lacks resources. */
const otherCause =
  /permission denied|command denied|row-level security|out of (?:shared )?memory|no space left|too many/i;
/** The other errors of SQLite come from the node, or from a function that only the application has. */
const sqliteDamage = /malformed|not a database/;

/** An error that concerns a whole server says nothing about its data. */
function withDamage(parts: readonly Partial<DataReport>[], isDamage: (problem: string) => boolean): DataReport {
  const report = joinedReports(parts);
  const judged = (gap: DataGap): DataGap =>
    gap.cause === 'error' && gap.database !== undefined && isDamage(gap.problem) ? { ...gap, isDamage: true } : gap;
  return { ...report, gaps: report.gaps.map(judged) };
}

export async function inventory(places: CopyPlaces, task: DataTask, work: WorkPlace): Promise<DataReport> {
  const { limitSeconds } = task;
  const late = new AbortController();
  const end = (): void => late.abort(new ReadTimeout(`it was not read within ${limitSeconds} s`));
  const volumes = await surveyVolumes(places, task, work);
  using _limit = limitSeconds === undefined ? undefined : places.world.timers.after(limitSeconds * 1_000, end);
  const limits = limitsOf(places, task, AbortSignal.any([work.signal, late.signal]));
  const parts: Partial<DataReport>[] = [{ volumes: volumes.map(({ content }) => content) }];
  for (const server of (await places.serversIn(task.namespace)).filter(({ storage }) => storage !== undefined)) {
    const source = serverSource(shellOf(server, limits), readerOf(server));
    const isDamage = (problem: string) => !readerOf(server).refusal.test(problem) && !otherCause.test(problem);
    const own = withDamage(await inventoryOf(work, source, placeOf(server)), isDamage);
    parts.push({ ...own, servers: [{ service: server.service, place: placeOf(server) }] });
  }
  for (const { content, root, sqlite } of volumes) {
    // An inventory with a limit is only shown, and should list the tables of a damaged file too.
    await using source = await openSqliteFiles(work, root, sqlite, limits, { isChecked: limitSeconds === undefined });
    const own = await inventoryOf(work, source, { claim: content.claim, kind: 'sqlite' });
    parts.push(withDamage(own, (problem) => sqliteDamage.test(problem)));
  }
  return joinedReports(parts);
}
