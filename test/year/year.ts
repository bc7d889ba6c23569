import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { messageOf } from '@berth/world';
import { log } from '../load/command-line.ts';
import { Load } from '../load/load.ts';
import { startSftpServer } from '../support/backup/sftp-server.ts';
import { startPebble } from '../support/control-plane/pebble.ts';
import { startReceiver } from '../support/control-plane/test-receiver.ts';
import { BareMachines } from '../system/support/bare-machines.ts';
import { run } from '../system/support/command.ts';
import { backUp } from './data-events.ts';
import { runEvent } from './event-run.ts';
import { events } from './event-table.ts';
import { loadImages } from './images.ts';
import { install } from './installation.ts';
import { diskMiB } from './machine-events.ts';
import { Operator } from './operator.ts';
import { ProjectFiles } from './project-files.ts';
import { startRegistry } from './registry.ts';
import type { EventRecord, YearRecord } from './report.ts';
import { recoveryMsMax, type YearEvent } from './scene.ts';
import { Site, siteHost, within } from './site.ts';
import { Team } from './team.ts';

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
  await using stack = new AsyncDisposableStack();
  const machines = stack.use(new BareMachines(calendar.includes('second-node') ? 2 : 1, 1, { program, diskMiB }));
  stack.defer(async () => {
    log('removing the machines');
    writeFileSync(join(directory, 'machines.log'), await machines.logs());
  });
  await machines.boot();
  const [address = ''] = machines.addresses;
  const { authority, receiver, ...services } = await startServices(stack, address);
  await loadImages(stack, services.registry);
  const project = new ProjectFiles(stack.use(await temporaryDirectory('year')).path, services.registry.host);
  const team = await Team.open(stack, { machines, program, project });
  const operator = new Operator(team.administrator, join(directory, 'transcript.log'), signal);
  let number = 1;
  const installation = {
    ...{ ...services, machines, operator, project, team, signal },
    site: new Site(address, authority.root, signal),
    hasCopies: !/\b0\.5\./.test(await run(program, ['--version'])),
    uploads: [],
    nextNumber: () => ++number,
  };
  await install(installation, { authority, receiverUrl: receiver.url });

  const target = {
    host: siteHost,
    certificate: authority.root,
    sites: [{ name: 'machine-1', address }],
    usesDns: false,
  };
  const load = stack.use(new Load({ ...target, users: 3, pauseSeconds: [0.3, 0.9], orderProbability: 0.7 }, directory));
  const scene = { ...installation, load, notifications: () => receiver.requests.map(({ body }) => body) };
  const played: EventRecord[] = [];
  const play = async (): Promise<undefined> => {
    // Restores announce whole seconds, so some orders must be clearly older than the first backup.
    if (!(await within(recoveryMsMax, signal, () => load.acknowledged[15])))
      throw new Error('the site takes no orders after the first deploy');
    // The deploy has asked for a backup, and the cluster is not healthy without one.
    await backUp(scene);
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

/** Starts what a team gets from providers. The machines reach it at the second address of their network. */
async function startServices(stack: AsyncDisposableStack, address: string) {
  const ownAddress = address.replace(/\d+\.\d+$/, '0.2');
  const storage = stack.use(await temporaryDirectory('year-backups')).path;
  return {
    ownAddress,
    authority: stack.use(await startPebble(80, { host: ownAddress, siteAddress: address })),
    backups: stack.use(await startSftpServer(storage, ownAddress)),
    receiver: stack.use(await startReceiver(ownAddress)),
    registry: stack.use(await startRegistry(ownAddress)),
  };
}
