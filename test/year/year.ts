import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { messageOf } from '@berth/world';
import { log } from '../load/command-line.ts';
import { Load } from '../load/load.ts';
import { startSftpServer } from '../support/backup/sftp-server.ts';
import { startReceiver } from '../support/control-plane/test-receiver.ts';
import { BareMachines } from '../system/support/bare-machines.ts';
import { runEvent } from './event-run.ts';
import { events } from './event-table.ts';
import { imageArchive } from './images.ts';
import { diskMiB } from './machine-events.ts';
import { Operator } from './operator.ts';
import { ProjectFiles } from './project-files.ts';
import type { EventRecord, YearRecord } from './report.ts';
import { deploy, type Installation, recoveryMsMax, type YearEvent } from './scene.ts';
import { Site, siteHost, within } from './site.ts';

export interface YearOptions {
  readonly calendar: readonly string[];
  /** The `berth` command under test. */
  readonly program: string;
  /** An empty directory for the transcript and the logs. */
  readonly directory: string;
  readonly signal: AbortSignal;
}

/** Installs Berth and the application, plays the events under load, and removes the machines again. */
export async function runYear({ calendar, directory, program, signal }: YearOptions): Promise<YearRecord> {
  log('preparing the images and the machines');
  const archive = await imageArchive();
  await using stack = new AsyncDisposableStack();
  const storage = stack.use(await temporaryDirectory('year-backups')).path;
  const machines = stack.use(new BareMachines(calendar.includes('second-node') ? 2 : 1, 1, { program, diskMiB }));
  stack.defer(async () => {
    log('removing the machines');
    writeFileSync(join(directory, 'machines.log'), await machines.logs());
  });
  await machines.boot();
  await machines.shell('machine-1', `docker load --input ${archive}`);
  const [address = ''] = machines.addresses;
  // The machines reach this process at the second address of their network.
  const ownAddress = address.replace(/\d+\.\d+$/, '0.2');
  const receiver = stack.use(await startReceiver(ownAddress));
  const backups = stack.use(await startSftpServer(storage, ownAddress));
  const operator = new Operator(machines, join(directory, 'transcript.log'), signal);
  const project = new ProjectFiles(join(machines.diskOf('machine-1'), 'projects'));
  let number = 1;
  const site = new Site(address, signal);
  const installation = {
    machines,
    operator,
    project,
    site,
    backups,
    program,
    signal,
    uploads: [],
    nextNumber: () => ++number,
  };
  await install(installation, receiver.url);

  const target = { host: siteHost, sites: [{ name: 'machine-1', address }], usesDns: false };
  const load = stack.use(new Load({ ...target, users: 3, pauseSeconds: [0.3, 0.9], orderProbability: 0.7 }, directory));
  const scene = { ...installation, load, notifications: () => receiver.requests.map(({ body }) => body) };
  const played: EventRecord[] = [];
  const play = async (): Promise<undefined> => {
    // Restores announce whole seconds, so some orders must be clearly older than the first backup.
    if (!(await within(recoveryMsMax, signal, () => load.acknowledged[15])))
      throw new Error('the site takes no orders after the first deploy');
    for (const [index, kind] of calendar.entries()) {
      log(`${index + 1} of ${calendar.length}: ${kind}`);
      operator.note(`\n# ${index + 1}: ${kind}`);
      const startMs = load.nowMs();
      const result = await runEvent(scene, events[kind] as YearEvent);
      played.push({ kind, startMs, endMs: load.nowMs(), ...result });
      for (const { body } of receiver.requests.splice(0)) operator.note(`[notification] ${body}`);
      for (const violation of result.violations) log(`FAILED: ${violation}`);
      if (result.hasRecovered) continue;
      for (const view of ['status', 'get pods -A -o wide', 'get events -A', 'stack logs orders --tail 20'])
        await operator.attempt(`berth ${view}`);
      throw new Error(`the application has not recovered from ${kind}`);
    }
    await load.stop();
  };
  const abortReason = await play().catch(messageOf);
  return { events: played, requests: load.requests, acknowledged: load.acknowledged.length, abortReason };
}

/** docs/start/one-machine.md */
async function install(installation: Installation, receiverUrl: string): Promise<void> {
  const { backups, operator, project, site, uploads } = installation;
  log('installing Berth');
  writeFileSync(join(project.directory, 'backup.password'), 'password of the test', { mode: 0o600 });
  await operator.run('berth server install --with-agent --zone dc-1');
  await operator.run(`berth backup target set ${backups.url} --password-file backup.password ${backups.flags}`);
  await operator.run(`berth notifications set ${receiverUrl}`);
  log('deploying the application');
  await deploy(installation);
  uploads.push(await site.upload(1));
}
