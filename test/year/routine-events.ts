// The commands of docs/applications/stack-routine.md that deploy nothing.

import { compareSite, type Scene } from './scene.ts';
import { within } from './site.ts';

type Reports = readonly (readonly [author: string, version: number])[];

export async function runJob({ operator, project, site, team, nextNumber }: Scene): Promise<void> {
  const author = `operator-${nextNumber()}`;
  const result = await operator.run(`berth stack run orders report orders report ${author}`, team.colleague);
  const reports = (await site.read<Reports>('/reports'))?.filter(([each]) => each === author);
  operator.compare(result, { reports: [[author, project.settings.version]] }, { reports });
}

/** `ps` prints the next run, which must take place with the deployed code. */
export async function awaitNight({ operator, project, site, signal }: Scene): Promise<void> {
  const result = await operator.attempt('berth stack ps orders');
  const { length } = (await site.read<Reports>('/reports')) ?? [];
  const report = await within(120_000, signal, async () => (await site.read<Reports>('/reports'))?.[length]);
  // The schedule also holds if `ps` has exited with 1, as it does after a failed run.
  operator.compare({ ...result, code: 0 }, { report: ['schedule', project.settings.version] }, { report });
}

export async function lookUpOrder({ operator, load, team }: Scene): Promise<void> {
  const key = `${load.acknowledged.at(-1)?.key}`;
  const result = await operator.run(
    `berth stack exec orders db psql -U postgres -Atc "select key from orders where key = '${key}'"`,
    team.colleague,
  );
  operator.compare(result, { key }, { key: result.output.trim() });
}

export async function restartWeb({ operator, site }: Scene): Promise<void> {
  const startedAt = async () => Number((await site.facts())['webStartedAt']);
  const before = await startedAt();
  const result = await operator.run('berth stack restart orders web');
  operator.compare(result, { hasRestarted: true }, { hasRestarted: (await startedAt()) > before });
}

export async function stopWorker({ operator, site }: Scene): Promise<void> {
  const result = await operator.run('berth stack stop orders worker');
  operator.compare(result, { workerVersion: undefined }, await site.facts(0));
}

export async function startWorker(scene: Scene): Promise<void> {
  await compareSite(scene, await scene.operator.run('berth stack start orders worker'));
}
