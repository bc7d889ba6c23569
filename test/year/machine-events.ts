import { existsSync, rmSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { hasFailed } from '../load/requests.ts';
import { attempt, run } from '../system/support/command.ts';
import { removePreview, startPreview } from './copy-events.ts';
import { backUp } from './data-events.ts';
import { grantAccess, rentMachine, startSystem } from './installation.ts';
import { release } from './release-events.ts';
import { compareSite, expectedFacts, recoveryMsMax, type Scene, siteAnswers } from './scene.ts';
import { within } from './site.ts';

export const diskMiB = 3_072;

const dumpPath = ({ machines }: Scene): string => join(machines.diskOf('machine-1'), 'old-dumps.tar');

/** Leaves this share of the first machine's disk, which has the server's store and the volumes. */
export async function fillDisk(scene: Scene, freeShare: number = 0.02): Promise<void> {
  const { bavail, blocks, bsize } = statfsSync(scene.machines.diskOf('machine-1'));
  await run('fallocate', ['--length', `${Math.round(bavail - freeShare * blocks) * bsize}`, dumpPath(scene)]);
}

/** docs/operations/troubleshooting.md, "Disk full on a server". The rest of the disk fills up before the team reacts. */
export async function freeDisk(scene: Scene): Promise<void> {
  const { load, signal } = scene;
  // It fails after it has allocated all free blocks.
  await attempt('fallocate', ['--length', `${diskMiB}MiB`, dumpPath(scene)]);
  await within(20_000, signal, () => load.recent(1_000).find(hasFailed));
  await removeDump(scene);
  await release(scene);
}

/** The node must stop the preview by itself, while production still has space. */
export async function fillDiskBesidePreview(scene: Scene): Promise<string> {
  const name = await startPreview(scene);
  // That is within the node's reserve. With less, the server could not store that the preview has stopped.
  await fillDisk(scene, 0.07);
  const isStopped = async () =>
    (await scene.operator.run('berth stack previews orders')).output.includes(' stopped ') || undefined;
  if (await within(recoveryMsMax, scene.signal, isStopped, 3_000)) return name;
  rmSync(dumpPath(scene));
  throw new Error('the preview still runs on a full disk');
}

/** The next push takes new data. */
export async function freeDiskForPreview(scene: Scene, name: string): Promise<void> {
  await removeDump(scene);
  await removePreview(scene, await startPreview(scene, name));
}

/** The node reports its free space only every few seconds. Until then, it gets no rehearsal and no preview. */
async function removeDump(scene: Scene): Promise<void> {
  rmSync(dumpPath(scene));
  const status = async () => (await scene.operator.attempt('berth status')).output;
  const hasSpace = async () => /machine-1: .* GiB free/.test(await status()) || undefined;
  await within(recoveryMsMax, scene.signal, hasSpace, 2_000);
  await awaitRecovery(scene);
}

export async function reboot(scene: Scene): Promise<void> {
  await scene.machines.powerCycle('machine-1');
  await startSystem(scene, 'machine-1');
  await awaitRecovery(scene);
}

/** The team does nothing but watch the site and `berth status`. The job's next run may be needed to clear its failure. */
async function awaitRecovery(scene: Scene): Promise<void> {
  await siteAnswers(scene, recoveryMsMax);
  const isHealthy = async () => (await scene.operator.attempt('berth status')).code === 0 || undefined;
  if (!(await within(recoveryMsMax, scene.signal, isHealthy, 2_000))) await scene.operator.run('berth status');
}

/** docs/operations/adding-nodes.md. The next release is the first whose images go to two nodes. */
export async function addNode(scene: Scene): Promise<void> {
  const { machines, operator, site } = scene;
  const result = await operator.run(`berth node add ${await rentMachine(scene, 'machine-2')} -- --zone dc-1`);
  operator.compare(result, expectedFacts(scene), await site.at(machines.addresses[1] ?? '').facts(recoveryMsMax));
  await release(scene);
}

/** The provider loses the first machine some orders after a backup, and supplies an empty one with the same address. */
export async function loseServer(scene: Scene): Promise<void> {
  await backUp(scene);
  await siteAnswers(scene, recoveryMsMax);
  await scene.machines.replace('machine-1');
}

/** docs/operations/restoring.md, "Restore the whole cluster", and the printed commands. A former node is replaced too. */
export async function restoreServer(scene: Scene): Promise<void> {
  const { backups, machines, operator, project, team } = scene;
  const hadNode = existsSync(join(machines.diskOf('machine-2'), 'data/agent'));
  if (hadNode) await machines.replace('machine-2');
  const source = `--restore-from ${backups.url} --password-file ${project.passwordFile} ${backups.flags}`;
  const result = await operator.confirm(`berth server add ${await rentMachine(scene, 'machine-1')} ${source}`);
  await compareSite(scene, result, recoveryMsMax);
  for (const [, command = ''] of result.output.matchAll(/^ {2}\S*(berth .+?) +#/gm)) {
    const member = team.members.find(({ name }) => command.startsWith(`berth user add ${name} `));
    await (member === undefined ? operator.run(command) : grantAccess(scene, member, command));
  }
  await backUp(scene);
  if (hadNode) await addNode(scene);
  await release(scene, {}, { member: team.pipeline });
}
