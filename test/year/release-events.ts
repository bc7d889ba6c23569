import { remedyIn } from './messages.ts';
import type { Settings } from './project-files.ts';
import { compareSite, deploy, type Scene } from './scene.ts';

const rollbackCommand = 'berth stack rollback orders';

export async function change(scene: Scene, changes: Partial<Settings>, ...args: readonly string[]): Promise<string> {
  scene.project.edit(changes);
  return await deploy(scene, ...args);
}

export function release(scene: Scene, changes: Partial<Settings> = {}): Promise<string> {
  return change(scene, { version: scene.nextNumber(), bug: undefined, ...changes });
}

/** If this deploy exits with 0, the check of the commands fails, because the site cannot run these files. */
export async function failingDeploy(scene: Scene, changes: Partial<Settings>, flags = ''): Promise<string> {
  scene.project.edit(changes);
  return compareSite(scene, await scene.operator.attempt(`berth stack deploy orders ${flags}`));
}

export function correctFile(scene: Scene): Promise<string> {
  scene.project.revertLastEdit();
  return deploy(scene);
}

/** docs/applications/stack-routine.md, "Go back to the last release". */
export async function rollBack(scene: Scene): Promise<void> {
  const result = await scene.operator.run(`${rollbackCommand} --yes`);
  scene.project.revertLastEdit();
  await compareSite(scene, result);
}

export async function crashingDeploy(scene: Scene): Promise<void> {
  const output = await failingDeploy(scene, { version: scene.nextNumber(), bug: 'crash' });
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
