import { join } from 'node:path';
import type { PersistentVolumeClaim } from '@berth/api';
import type { Order } from '../long/shop/order-client.ts';
import { attempt } from '../system/support/command.ts';
import { remedyIn } from './messages.ts';
import { compareSite, deploy, recoveryMsMax, type Scene, siteAnswers } from './scene.ts';

/** The number of snapshots in the target that have PostgreSQL's files, according to restic itself. */
async function databaseCopies({ backups, project }: Scene): Promise<number> {
  const repository = ['-r', join(backups.directory, 'volumes/orders'), '-p', project.passwordFile];
  const { stdout } = await attempt('restic', ['--no-cache', '--no-lock', ...repository, 'find', 'pg_control']);
  return stdout.match(/\/global\/pg_control$/gm)?.length ?? 0;
}

async function runBackup(scene: Scene, command: string): Promise<void> {
  const before = await databaseCopies(scene);
  const result = await scene.operator.run(command);
  scene.operator.compare(result, { databaseCopies: before + 1 }, { databaseCopies: await databaseCopies(scene) });
}

/** docs/start/one-machine.md, "Back up every night". Returns the name of the backup. */
export async function backUp(scene: Scene): Promise<string> {
  const name = `backup-${scene.nextNumber()}`;
  await runBackup(scene, `berth backup create ${name}`);
  return name;
}

/** docs/reference/earlier-data.md. The proof must find the orders that the site had before the backup. */
export async function backUpAndProve(scene: Scene): Promise<void> {
  const { hasCopies, operator, site } = scene;
  const { length } = (await site.read<readonly Order[]>('/orders')) ?? [];
  const name = await backUp(scene);
  if (!hasCopies) return;
  const result = await operator.run(`berth backup verify ${name} -n orders --start`);
  const found = Number(/ rows: .*\borders ([\d,]*\d)/.exec(result.output)?.[1]?.replaceAll(',', ''));
  operator.compare(result, { provenOrders: length }, { provenOrders: Math.min(found, length) });
}

/** The colleague mistakes production for the laptop, some orders after a backup. */
export async function dropTable(scene: Scene): Promise<string> {
  const name = await backUp(scene);
  await siteAnswers(scene, recoveryMsMax);
  await scene.operator.run(`berth stack exec orders db psql -U postgres -c 'drop table orders'`, scene.team.colleague);
  return name;
}

/** docs/operations/restoring.md */
export async function restoreBackup(scene: Scene, name: string): Promise<void> {
  const result = await scene.operator.confirm(`berth backup restore ${name} -n orders --replace`);
  await compareSite(scene, result, recoveryMsMax);
}

async function uploadsClaim({ operator }: Scene): Promise<PersistentVolumeClaim> {
  return JSON.parse((await operator.run('berth get pvc uploads -n orders -o json')).output) as PersistentVolumeClaim;
}

const status = async ({ operator }: Scene): Promise<string> => (await operator.attempt('berth status')).output;

export async function deleteVolume(scene: Scene): Promise<string> {
  await scene.operator.run('berth delete pvc uploads -n orders --no-wait');
  return status(scene);
}

export async function restoreVolume(scene: Scene, output: string): Promise<void> {
  const result = await scene.operator.confirm(remedyIn(output, /orders\/uploads/));
  const { deletionTimestamp } = (await uploadsClaim(scene)).metadata;
  scene.operator.compare(result, { deletionTimestamp: undefined }, { deletionTimestamp });
}

export async function deleteStack({ operator, site }: Scene): Promise<string> {
  const result = await operator.run('berth stack rm orders --volumes');
  operator.compare(result, { webVersion: undefined }, await site.facts(0));
  return result.output;
}

/** docs/operations/deleted-volumes.md: the printed command, and then a deploy. */
export async function restoreStack(scene: Scene, output: string): Promise<void> {
  await scene.operator.confirm(remedyIn(output, /keep deleted local volumes/));
  await deploy(scene, { answersWithinMs: recoveryMsMax });
}

/** Nothing enforces the size of the volume, so its backup must be restorable. */
export async function outgrowVolume(scene: Scene): Promise<void> {
  scene.uploads.push(await scene.site.upload(scene.project.settings.uploadsMiB));
  await runBackup(scene, `berth backup create backup-${scene.nextNumber()} --verify`);
}
