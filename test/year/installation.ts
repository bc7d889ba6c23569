// How the team sets up its server, its access and its stack: docs/start/one-machine.md and the guides that it links.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { log } from '../load/command-line.ts';
import { imageArchive } from './images.ts';
import { deploy, type Installation, productionFiles, recoveryMsMax } from './scene.ts';
import type { Member } from './team.ts';

export interface OutsideServices {
  readonly receiverUrl: string;
  readonly authority: { readonly directory: string; readonly ca: string };
}

/** What the provider and the machine's first boot do. Returns the arguments with which the administrator logs in. */
export async function rentMachine(installation: Installation, name: string): Promise<string> {
  const { machines, registry } = installation;
  const trusted = `/etc/docker/certs.d/${registry.host}`;
  await machines.shell(name, `docker load --input ${await imageArchive()}; mkdir -p ${trusted}`);
  writeFileSync(join(machines.diskOf(name), trusted, 'ca.crt'), registry.ca);
  return await startSystem(installation, name);
}

/** What the machine starts at each boot: sshd, and a firewall that closes the API's port to the team. */
export async function startSystem({ machines, ownAddress, team }: Installation, name: string): Promise<string> {
  // The machines share /home with this computer, and the accounts of the members must not appear there.
  const layers = join(machines.diskOf(name), 'root/home');
  for (const layer of ['upper', 'work']) mkdirSync(join(layers, layer), { recursive: true });
  await machines.shell(
    name,
    `mount -n -t overlay -o lowerdir=/home,upperdir=${layers}/upper,workdir=${layers}/work overlay /home
    nft 'add table ip provider; add chain ip provider input { type filter hook input priority -10; }'
    nft 'add rule ip provider input ip saddr ${ownAddress} tcp dport 6443 drop'`,
  );
  return await team.administrator.laptop.login(name);
}

export async function install(installation: Installation, { authority, receiverUrl }: OutsideServices): Promise<void> {
  const { backups, hasCopies, operator, project, registry, site, team, uploads } = installation;
  const { home } = team.administrator.laptop;
  log('installing Berth');
  writeFileSync(join(home, 'authority.crt'), authority.ca);
  team.logIn(registry.login());
  for (const command of [
    `server add ${await rentMachine(installation, 'machine-1')} -- --zone dc-1`,
    `network acme ${authority.directory} --ca-file ~/authority.crt --email admin@example.com --accept-terms`,
    `backup target set ${backups.url} --password-file ${project.passwordFile} ${backups.flags}`,
    `notifications set ${receiverUrl}`,
  ])
    await operator.run(`berth ${command}`);
  log('deploying the application');
  await operator.run(`berth stack env import orders ${project.variablesFile}`);
  await operator.run(`berth stack env use orders ${productionFiles}${hasCopies ? ' --rehearse' : ''}`);
  for (const member of [team.colleague, team.pipeline]) await grantAccess(installation, member);
  await deploy(installation, { answersWithinMs: recoveryMsMax });
  uploads.push(await site.upload(1));
}

export async function grantAccess(
  { operator }: Installation,
  member: Member,
  command = `berth user add ${member.name} --deploy orders`,
): Promise<void> {
  member.access = /^berth1\.\S+/m.exec((await operator.run(command)).output)?.[0];
  if (member.access === undefined) throw new Error(`${command} has printed no value for BERTH_ACCESS`);
}
