// What happens because several people and a pipeline deploy from their own computers.

import { hasFailed } from '../load/requests.ts';
import { grantAccess } from './installation.ts';
import { expectRefusal, remedyIn } from './messages.ts';
import { onTerminal } from './operator.ts';
import { changeKey, failingDeploy, release } from './release-events.ts';
import { runJob } from './routine-events.ts';
import { compareSite, deploy, deployCommand, recoveryMsMax, type Scene } from './scene.ts';
import { within } from './site.ts';

/** The colleague's clone has the files and variables for development, and so has the shell. */
export async function forgetFlags(scene: Scene): Promise<void> {
  const { operator, project, team } = scene;
  project.edit({ version: scene.nextNumber() });
  await team.colleague.pull();
  const plain = onTerminal('PAYMENT_KEY=development berth stack deploy orders');
  await compareSite(scene, await operator.run(plain, team.colleague));
  const withoutProduction = onTerminal('berth stack deploy orders -c compose.yaml');
  expectRefusal(
    await operator.attempt(withoutProduction, team.colleague),
    /- host orders\.test|would no longer be served/,
  );
}

export async function deployStaleClone(scene: Scene): Promise<void> {
  const { operator, project, team } = scene;
  await team.colleague.pull();
  project.edit({ version: scene.nextNumber() });
  await deploy(scene, { member: team.pipeline });
  expectRefusal(
    await operator.attempt(onTerminal(deployCommand()), team.colleague),
    /is older than the commit|pull or merge/,
  );
}

/** The last row of the history, once its release has ended. */
async function lastRelease({ operator, signal }: Scene): Promise<string> {
  const ended = async (): Promise<string | undefined> => {
    const row = (await operator.run('berth stack history orders')).output.match(/^\d+ .*/gm)?.at(-1);
    return row?.includes(' pending ') ? undefined : row;
  };
  const row = await within(recoveryMsMax, signal, ended, 2_000);
  if (row?.includes(' served ')) return row;
  throw new Error(`the last release is ${row ?? 'still pending'}; expected one that has served`);
}

/** The older commit may be refused, but the site must run all of the release that the history names. */
export async function deployTwiceAtOnce(scene: Scene): Promise<void> {
  const { operator, project, site, team } = scene;
  const versions = new Map<string, number>();
  for (const member of [team.colleague, team.pipeline]) {
    project.edit({ version: scene.nextNumber() });
    versions.set(project.commit.slice(0, 8), project.settings.version);
    await member.pull();
  }
  const results = await Promise.all([
    operator.attempt(deployCommand(), team.colleague),
    operator.run(deployCommand(), team.pipeline),
  ]);
  if (results[0].code !== 0) expectRefusal(results[0], /--accept older-commit/);
  const [row, facts] = [await lastRelease(scene), await site.facts()];
  const version = [...versions].find(([commit]) => row.includes(commit))?.[1] ?? 'that of a commit in the history';
  for (const result of results) operator.compare(result, { webVersion: version, workerVersion: version }, facts);
}

/** The laptop closes after the migration, which is the first change. A job shows which code is scheduled. */
export async function closeDuringDeploy(scene: Scene): Promise<void> {
  const { operator, project, site, team } = scene;
  project.edit({ version: scene.nextNumber() });
  await team.colleague.pull();
  const isMigrated = async () => (await site.read<number[][]>('/migration'))?.[0]?.[0] === project.settings.version;
  await operator.interrupt(deployCommand(), team.colleague, isMigrated);
  await lastRelease(scene);
  await runJob(scene);
}

/** The laptop closes when the rollback has stopped the services. */
export async function closeDuringRollback(scene: Scene, output: string): Promise<void> {
  const { load, operator, project, team } = scene;
  await operator.confirm(remedyIn(output, /To return to the code and the data/), async (command) => {
    const isDatabaseStopped = () => load.recent(500).some(hasFailed);
    const result = await operator.interrupt(command, team.administrator, isDatabaseStopped);
    project.revertLastEdit();
    await within(recoveryMsMax, scene.signal, async () => (await scene.site.facts(0))['webVersion']);
    await lastRelease(scene);
    return result;
  });
}

/** A restart needs no registry, and a deploy that needs it changes nothing. */
export async function expireLogin(scene: Scene): Promise<void> {
  const { operator, project, registry } = scene;
  registry.expireToken();
  await compareSite(scene, await operator.run('berth stack restart orders proxy'));
  const output = await failingDeploy(scene, { proxyTag: project.settings.proxyTag === '1' ? '2' : '1' });
  if (!output.includes('docker login')) throw new Error('the deploy does not say that it needs "docker login"');
}

export function logInAgain(scene: Scene): Promise<string> {
  scene.team.logIn(scene.registry.login());
  return deploy(scene);
}

/** docs/reference/stack-access.md, "Revoke access". The team replaces the key that the colleague knew. */
export async function replaceColleague(scene: Scene): Promise<void> {
  const { operator, team } = scene;
  const { colleague } = team;
  await operator.run(`berth user revoke ${colleague.name}`);
  for (const command of [deployCommand(), 'berth stack logs orders'])
    expectRefusal(await operator.attempt(command, colleague), /denied|revoked/);
  await changeKey(scene, 'paymentKey');
  colleague.name = `colleague-${scene.nextNumber()}`;
  await grantAccess(scene, colleague);
  await release(scene, {}, { member: colleague });
}
