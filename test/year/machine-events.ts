import { cpSync, existsSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { hasFailed } from '../load/requests.ts';
import { attempt, run } from '../system/support/command.ts';
import { Laptop } from '../system/support/laptop.ts';
import { backUp } from './data-events.ts';
import { imageArchive } from './images.ts';
import { release } from './release-events.ts';
import { compareSite, expectedFacts, recoveryMsMax, type Scene, siteAnswers } from './scene.ts';
import { Site, within } from './site.ts';

export const diskMiB = 3_072;

const dumpPath = ({ project }: Scene): string => join(project.directory, 'old-dumps.tar');

/** Leaves 2 % of the first machine's disk, which has the server's store, the volumes and `./data`. */
export async function fillDisk(scene: Scene): Promise<void> {
  const { bavail, blocks, bsize } = statfsSync(scene.project.directory);
  await run('fallocate', ['--length', `${Math.round(bavail - 0.02 * blocks) * bsize}`, dumpPath(scene)]);
}

/** docs/operations/troubleshooting.md, "Disk full on a server". The rest of the disk fills up before the team reacts. */
export async function freeDisk(scene: Scene): Promise<void> {
  const { load, signal } = scene;
  // It fails after it has allocated all free blocks.
  await attempt('fallocate', ['--length', `${diskMiB}MiB`, dumpPath(scene)]);
  await within(20_000, signal, () => load.recent(1_000).find(hasFailed));
  rmSync(dumpPath(scene));
  await awaitRecovery(scene);
  await release(scene);
}

export async function reboot(scene: Scene): Promise<void> {
  await scene.machines.powerCycle('machine-1');
  await awaitRecovery(scene);
}

/** The team does nothing but watch the site and `berth status`. The job's next run may be needed to clear its failure. */
async function awaitRecovery(scene: Scene): Promise<void> {
  await siteAnswers(scene, recoveryMsMax);
  const isHealthy = async () => (await scene.operator.attempt('berth status')).code === 0 || undefined;
  if (!(await within(recoveryMsMax, scene.signal, isHealthy, 2_000))) await scene.operator.run('berth status');
}

/** docs/start/install.md, "Join the nodes". The next release is the first that the team's files are copied for. */
export async function addNode(scene: Scene): Promise<void> {
  const { machines, operator, signal } = scene;
  const [first, second = ''] = machines.addresses;
  await machines.shell('machine-2', `docker load --input ${await imageArchive()}`);
  const token = await machines.shell('machine-1', 'berth token create --role agent');
  writeFileSync(join(machines.diskOf('machine-2'), 'projects/agent.token'), token, { mode: 0o600 });
  const install = `berth agent install --server https://${first}:6443 --token-file agent.token --zone dc-1`;
  const result = await operator.run(install, 'machine-2');
  operator.compare(result, expectedFacts(scene), await new Site(second, signal).facts(recoveryMsMax));
  await release(scene);
}

/**
 * The provider loses the first machine some orders after a backup, and supplies an empty one with the same address. The
 * team has its project in Git, without `./data`, and the images that it does not build are in a registry.
 */
export async function loseServer(scene: Scene): Promise<void> {
  const { machines, project } = scene;
  await backUp(scene);
  await siteAnswers(scene, recoveryMsMax);
  await using git = await temporaryDirectory('year-git');
  const filter = (path: string): boolean => !path.startsWith(join(project.directory, 'data'));
  cpSync(project.directory, git.path, { recursive: true, filter });
  await machines.replace('machine-1');
  cpSync(git.path, project.directory, { recursive: true });
  await machines.shell('machine-1', `docker load --input ${await imageArchive()}`);
}

/** docs/operations/restoring.md, "Restore the whole cluster". A former node is replaced too. */
export async function restoreServer(scene: Scene): Promise<void> {
  const { backups, machines, operator, program, project } = scene;
  const hadNode = existsSync(join(machines.diskOf('machine-2'), 'data/agent'));
  if (hadNode) await machines.replace('machine-2');
  await using laptop = await Laptop.open(machines, program);
  const source = `--restore-from ${backups.url} --password-file ${project.directory}/backup.password ${backups.flags}`;
  const result = await operator.confirm(`berth server add ${await laptop.login('machine-1')} ${source}`, laptop);
  await compareSite(scene, result, recoveryMsMax);
  await operator.run('berth backup target enable', laptop);
  await backUp(scene);
  await (hadNode ? addNode(scene) : release(scene));
}
