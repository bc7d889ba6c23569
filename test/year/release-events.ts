import { remedyIn } from './messages.ts';
import type { Settings } from './project-files.ts';
import { awaitNight } from './routine-events.ts';
import { compareSite, type DeployOptions, deploy, deployCommand, type Scene, withoutRehearsal } from './scene.ts';

const rollbackCommand = 'berth stack rollback orders';

export function release(scene: Scene, changes: Partial<Settings> = {}, options?: DeployOptions): Promise<string> {
  scene.project.edit({ version: scene.nextNumber(), bug: undefined, ...changes });
  return deploy(scene, options);
}

export function changeTag(scene: Scene): Promise<string> {
  scene.project.edit({ proxyTag: scene.project.settings.proxyTag === '1' ? '2' : '1' });
  return deploy(scene);
}

const keyVariables = { paymentKey: 'PAYMENT_KEY', shippingKey: 'SHIPPING_KEY' };

/** docs/reference/stack-settings.md, "Change the settings". */
export async function changeKey(
  scene: Scene,
  key: keyof typeof keyVariables,
  options?: DeployOptions,
): Promise<string> {
  const value = `key-${scene.nextNumber()}`;
  scene.project.edit({ [key]: value });
  await scene.operator.run(`berth stack env set orders ${keyVariables[key]}=${value}`);
  return deploy(scene, options);
}

/** If this deploy exits with 0, the check of the commands fails, because the site cannot run these files. */
export async function failingDeploy(scene: Scene, changes: Partial<Settings>, flags = ''): Promise<string> {
  const { operator, project, team } = scene;
  project.edit(changes);
  await team.pipeline.pull();
  return compareSite(scene, await operator.attempt(deployCommand(flags), team.pipeline));
}

export function failingMigration(scene: Scene): Promise<string> {
  return failingDeploy(
    scene,
    { version: scene.nextNumber(), bug: 'migration' },
    `--snapshot ${withoutRehearsal(scene)}`,
  );
}

export function correctFile(scene: Scene): Promise<string> {
  scene.project.revertLastEdit();
  return deploy(scene);
}

/** docs/applications/stack-routine.md, "Go back to the last release". */
export async function rollBack(scene: Scene): Promise<void> {
  const result = await scene.operator.run(`${rollbackCommand} --yes`, scene.team.colleague);
  scene.project.revertLastEdit();
  await compareSite(scene, result);
}

export async function brokenDeploy(scene: Scene, bug: 'crash' | 'errors'): Promise<void> {
  const output = await failingDeploy(scene, { version: scene.nextNumber(), bug }, withoutRehearsal(scene));
  const remedy = remedyIn(output, /To return to release/);
  if (remedy !== rollbackCommand) throw new Error(`the deploy names "${remedy}"; expected "${rollbackCommand}"`);
}

export async function inspectAndRollBack(scene: Scene, problem: string): Promise<void> {
  await scene.operator.run(remedyIn(problem, /\n/));
  await rollBack(scene);
}

export async function rollBackData(scene: Scene, output: string): Promise<void> {
  const result = await scene.operator.confirm(remedyIn(output, /To return to the code and the data/));
  scene.project.revertLastEdit();
  await compareSite(scene, result);
}

/** The problem says to raise the limit or to use less memory, and the team does both. */
export function fixLeak(scene: Scene): Promise<string> {
  return release(scene, { workerMiB: scene.project.settings.workerMiB + 32 });
}

/** The problem names the command that ends the run. */
export async function fixSchedule(scene: Scene, problem: string): Promise<void> {
  await release(scene);
  await scene.operator.run(remedyIn(problem, /If the run hangs/));
  await awaitNight(scene);
}
