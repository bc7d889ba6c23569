import { type ChildProcess, spawn } from 'node:child_process';
import { uptime } from 'node:os';
import { join } from 'node:path';
import { directorySection, nodeTasksSection, unreachable, type VolumeTask, volumeTasksSection } from '@berth/api';
import type { SnapshotTask } from '@berth/api/volume-copy';
import type { ChannelEnd } from '@berth/wire';
import { onSharedTick, type World } from '@berth/world';
import type { DataArchive } from './archive/data-archive.ts';
import { TaskRunner, type TaskRunnerOptions } from './concurrency/task-runner.ts';
import { containerProcesses, killProcess } from './host/container-processes.ts';
import type { AdmitServer } from './identity/cluster-request.ts';
import type { KnownServer, NodeIdentity } from './identity/node-identity.ts';
import type { Log } from './logging/log.ts';
import { openConversions } from './node-conversions.ts';
import { type ResticTaskOptions, withResticTasks } from './node-restic-tasks.ts';
import type { NodeWork } from './node-work.ts';
import { isMember } from './pod-model/observed-container.ts';
import type { SessionClient } from './session/session-client.ts';
import { upgradeConnection } from './tunnel/server-stream.ts';
import { VolumeClones } from './volume/capture/volume-clones.ts';
import { CopyReceiver, type SourceRequest } from './volume/copy/copy-receiver.ts';
import { CopySender } from './volume/copy/copy-sender.ts';
import { FailoverSource } from './volume/copy/failover-source.ts';
import { fenceTickMs, VolumeFence, type VolumeFenceOptions, watchdogScript } from './volume/copy/volume-fence.ts';
import { DirectoryQuota } from './volume/directory-quota.ts';
import { updateRecord } from './volume/records/directory-records.ts';
import { DirectoryReporter, directoryCheckMs } from './volume/records/directory-reporter.ts';

/** The source sends a keepalive every 5 s. A connection that is silent for this long is closed, and its pass fails. */
const silenceMaxMs = 60_000;

export interface VolumeCopiesOptions extends ResticTaskOptions {
  readonly work: NodeWork;
  readonly archive: DataArchive;
  readonly identity: () => NodeIdentity;
  readonly servers: () => readonly KnownServer[];
  readonly admit: AdmitServer;
  readonly session: Pick<SessionClient, 'healthyAddress' | 'needsShortTimeout'>;
  readonly world: World;
  readonly log: Log;
}

export interface VolumeCopies extends AsyncDisposable {
  readonly sender: CopySender;
}

/** Starts this node's part in volume moves, snapshots and standby copies. Call it before the first session opens. */
export async function openVolumeCopies(options: VolumeCopiesOptions): Promise<VolumeCopies> {
  const { log, work, world } = options;
  const { containers, host, sections, storage } = work;
  const { timers } = world;
  const closing = new AbortController();
  const sender = new CopySender({
    ...host,
    disk: storage.disk,
    captures: work.captures,
    space: storage.space,
    removeTree: (path) => storage.access.run('remove', path),
    timers,
    signal: closing.signal,
  });
  const receiver = new CopyReceiver({
    ...host,
    disk: storage.disk,
    access: storage.access,
    quota: new DirectoryQuota(host.commands),
    space: storage.space,
    connect: (request, signal) => connectToSource(options, request, signal),
    clock: world.clock,
    timers,
    log,
  });
  const fence = createFence(options);
  await fence.load();
  const source = new FailoverSource({
    ...host,
    ...podControl(work),
    disk: storage.disk,
    engineResponds: () => work.watch.health.engineResponds,
    processes: containerProcesses,
    kill: killProcess,
    timers,
  });
  const clones = createClones(options);
  const copies: TaskRunnerOptions<VolumeTask | SnapshotTask> = {
    run(task, context) {
      if (task.kind === 'clone' || task.kind === 'remove-snapshot') return clones.run(task, context.signal);
      if (task.kind === 'copy') return receiver.copy(task, context);
      if (task.kind === 'remove') return receiver.remove(task, context);
      if (task.kind === 'check') return source.check(task, context.signal);
      if (task.kind === 'release') return source.release(task, context.signal);
      return task.kind === 'fence' ? fence.arm() : unreachable(task);
    },
    // A task that is blocked on a failed disk must not delay the failover.
    resourceOf: ({ directory, kind }) => (kind === 'check' || kind === 'release' ? `${kind}/${directory}` : directory),
    report: (reports) => sections.report(volumeTasksSection, reports),
    timers,
  };
  const stack = new DisposableStack();
  const conversions = stack.use(openConversions(work, world, log));
  const runner = new TaskRunner(conversions.around(withResticTasks(options, copies)));
  stack.defer(() => closing.abort());
  stack.use(runner);
  stack.use(reportDirectories(options));
  stack.use(onSharedTick(timers, fenceTickMs, () => fence.tick()));
  stack.use(
    sections.subscribe(nodeTasksSection, (tasks, version) => {
      // A server of an earlier release knows no tasks, but the leader may still count on the fences.
      if (version === 0) return;
      const fences = [...tasks.values()].filter((task) => task.kind === 'fence');
      // A lease is renewed until the agent notices that its session is lost.
      options.session.needsShortTimeout = fences.length > 0;
      fence.assign(fences);
      conversions.assign(tasks);
      runner.assign(tasks);
    }),
  );
  containers.subscribe({ onChange: () => stack.disposed || fence.enforce(), onHealth: () => undefined });
  return {
    sender,
    async [Symbol.asyncDispose]() {
      stack.dispose();
    },
  };
}

function createClones({ archive, work: { captures, host, storage } }: VolumeCopiesOptions): VolumeClones {
  const { access, disk, space } = storage;
  const quota = new DirectoryQuota(host.commands);
  return new VolumeClones({
    ...host,
    archive,
    captures,
    disk,
    quota,
    space,
    removeTree: (path) => access.run('remove', path),
  });
}

function reportDirectories({ work: { host, sections, storage }, world }: VolumeCopiesOptions): Disposable {
  const reporter = new DirectoryReporter({
    list: () => storage.disk.list({ includesSnapshots: true }),
    update: (directory, change) => updateRecord(host.directories, directory, change),
    report: (findings) => sections.report(directorySection, { findings }),
    clock: world.clock,
  });
  const stack = new DisposableStack();
  stack.use(
    sections.subscribe(directorySection, (roles) => {
      storage.disk.learnRoles(roles);
      reporter.assign(roles);
    }),
  );
  stack.use(onSharedTick(world.timers, directoryCheckMs, () => void reporter.check()));
  return stack;
}

function podControl({ containers, podManager }: NodeWork): Pick<VolumeFenceOptions, 'containersOf' | 'evict' | 'pods'> {
  return {
    pods: () => podManager.pods(),
    containersOf: (uid) =>
      containers
        .ofPod(uid)
        .filter(isMember)
        .map(({ id }) => id),
    evict: (uid, message) => podManager.evict(uid, message),
  };
}

function createFence({ log, session, work }: VolumeCopiesOptions): VolumeFence {
  const directory = join(work.runtimeDir, 'leases');
  let watchdog: ChildProcess | undefined;
  let startedAt = Number.NEGATIVE_INFINITY;
  return new VolumeFence({
    commands: work.host.commands,
    directories: work.host.directories,
    directory,
    hasContact: () => session.healthyAddress !== undefined,
    uptimeSeconds: uptime,
    ...podControl(work),
    ensureWatchdog() {
      // It exits after a few seconds while the watchdog of an earlier agent runs.
      if (watchdog !== undefined || uptime() - startedAt < 5) return;
      startedAt = uptime();
      const forget = (): void => {
        watchdog = undefined;
      };
      watchdog = spawn('sh', ['-c', watchdogScript, 'berth-fence', directory], {
        detached: true,
        stdio: 'ignore',
        cwd: '/',
      });
      watchdog.once('exit', forget).once('error', forget).unref();
    },
    log,
  });
}

/** Tries the server of the session first. Any of them can reach the volume's node. */
async function connectToSource(
  { identity, servers, session }: VolumeCopiesOptions,
  { basis, capture, isPaused, taskId, volume }: SourceRequest,
  signal: AbortSignal,
): Promise<ChannelEnd> {
  const query = new URLSearchParams({
    ...(isPaused && { pause: 'true' }),
    ...(capture && { capture }),
    ...(basis && { basis }),
  });
  const path = `/berth/v1/volume-copies/${encodeURIComponent(volume)}/${encodeURIComponent(taskId)}?${query}`;
  let first: unknown;
  const isCurrent = ({ gatewayAddress }: KnownServer): number => Number(gatewayAddress === session.healthyAddress);
  for (const { apiAddress } of servers().toSorted((a, b) => isCurrent(b) - isCurrent(a))) {
    signal.throwIfAborted();
    try {
      const peer = await upgradeConnection(identity(), apiAddress, path, silenceMaxMs);
      if (peer !== undefined) return peer;
      first ??= new Error(`${apiAddress} responded with status 404`);
    } catch (error) {
      first ??= error;
    }
  }
  throw first ?? new Error('no server is known');
}
