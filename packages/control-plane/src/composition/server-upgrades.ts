import { existsSync } from 'node:fs';
import { mkdir, readdir, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { formatTime, resources } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { clusterHealth } from '@berth/api/health';
import { lostFeatures } from '@berth/controllers';
import { saveSnapshot } from '@berth/store';
import {
  BuildDirectory,
  downloadPackage,
  type MachineReport,
  MachineTasks,
  ownBuild,
  ownProcess,
  tasksOf,
} from '@berth/upgrade';
import { serverIdentityError } from '../authn/grpc-credentials.ts';
import { serverList } from '../cluster/server-list.ts';
import { clusterMachines } from '../upgrade/cluster-machines.ts';
import { assertSupported, UpgradeRecord } from '../upgrade/upgrade-record.ts';
import type { UpgradeContext } from '../upgrade/upgrade-routes.ts';
import type { ServerContext } from './server-context.ts';
import { writeDirectoryVersion } from './server-data-directory.ts';
import type { ServerNodes } from './server-nodes.ts';
import type { ServerState } from './server-state.ts';

const snapshotsKept = 3;

/** What the routes and the loops of upgrades need. Rejects if this build does not support the cluster's version. */
export async function openUpgrades(
  context: ServerContext,
  state: ServerState,
  { feeds, monitor }: ServerNodes,
): Promise<UpgradeContext> {
  const { options, world } = context;
  const { cache, group, store } = state;
  const record = new UpgradeRecord(store, world);
  assertSupported((await record.state('local')).clusterVersion);
  const sources = { cache, record, reports: feeds.reports, store };
  return {
    record,
    world,
    directory: new BuildDirectory(options.dataDir),
    machines: async () => clusterMachines(sources, (await monitor.check()).servers),
    async planFacts(target) {
      await state.newest();
      const controlPlane = await monitor.check();
      const nowMs = world.clock.wallMs();
      const { problems } = clusterHealth((kind) => cache.of(kind).list(), controlPlane, nowMs);
      const backupTimes = cache
        .of(resources.backups)
        .list('kube-system')
        .filter(({ spec, status }) => spec.scope === 'Cluster' && status?.phase === 'Completed')
        .map(({ status }) => parseTime(status?.finishedAt ?? '') ?? 0);
      return {
        machines: await clusterMachines(sources, controlPlane.servers),
        problems: problems.map(({ message, severity, subject: { kind, name, namespace } }) => ({
          // A tenant's broken workload must not prevent an upgrade.
          isCritical: severity === 'Critical' && namespace === undefined,
          text: `${kind} ${namespace === undefined ? '' : `${namespace}/`}${name}: ${message}`,
        })),
        backupAgeMs: backupTimes.length === 0 ? undefined : nowMs - Math.max(...backupTimes),
        hasSnapshots: group !== undefined,
        lostFeatures: target === undefined ? [] : lostFeatures(cache, target.version),
      };
    },
    async saveSnapshot() {
      if (group === undefined) return undefined;
      const directory = resolve(options.dataDir, 'upgrade-snapshots');
      await mkdir(directory, { recursive: true, mode: 0o700 });
      const path = join(directory, `${formatTime(world.clock.wallMs()).replaceAll(':', '')}.snapshot`);
      await saveSnapshot(group.snapshot('linearizable'), path);
      const others = (await readdir(directory)).map((name) => join(directory, name)).filter((each) => each !== path);
      for (const old of others.sort().slice(0, 1 - snapshotsKept)) await rm(old, { force: true });
      return `${options.name}:${path}`;
    },
  };
}

/** Runs this server's own upgrade task. */
export function startUpgrades(
  { certificate, log, options, trust, world }: ServerContext,
  { readiness, self, store }: ServerState,
  { directory, record }: UpgradeContext,
): AsyncDisposable {
  const stack = new AsyncDisposableStack();
  const closing = new AbortController();
  const download = (digest: string, signal: AbortSignal): Promise<void> => {
    const addresses = serverList(store, self).flatMap(({ apiAddress, name }) => (name === self.name ? [] : apiAddress));
    const { certificate: cert, privateKey: key } = certificate.current;
    const checkServerIdentity = (_host: string, peer: Parameters<typeof serverIdentityError>[0]) =>
      serverIdentityError(peer);
    const tls = { ca: trust.trusted, cert, key, checkServerIdentity };
    return downloadPackage({ addresses, tls }, digest, directory.packagePath(digest), signal);
  };
  let unsent: MachineReport['task'];
  let fetchedFor = '';
  let directoryVersion = 1;
  const tasks = new MachineTasks({
    ...{ role: 'server', build: ownBuild(), process: ownProcess(), directory, download, world },
    notReady: () => readiness.ready().flatMap((check) => (check.ok ? [] : `${check.name} ${check.reason}`)),
    onReport({ task }) {
      unsent = task;
      if (task !== undefined) log.info({ state: task.state, detail: task.message }, 'upgrading this server');
      record.wake();
    },
  });
  const step = async () => {
    const state = await record.stateToFollow();
    const { clusterVersion, upgrade } = state;
    if (clusterVersion > directoryVersion) await writeDirectoryVersion(options.dataDir, clusterVersion);
    directoryVersion = clusterVersion;
    // Every server gets the package at once, so that it stays available while the one that received it restarts.
    if (
      upgrade?.phase === 'running' &&
      fetchedFor !== upgrade.id &&
      !existsSync(directory.packagePath(upgrade.digest))
    ) {
      fetchedFor = upgrade.id;
      await download(upgrade.digest, closing.signal).catch((err: unknown) =>
        log.warn({ err }, 'cannot download the package'),
      );
    }
    tasks.assign(tasksOf(state).get(`server/${self.name}`));
    const sent = unsent;
    if (sent !== undefined) await record.writeProgress(self.name, sent);
    if (unsent === sent) unsent = undefined;
    return 'settled' as const;
  };
  stack.use(record);
  stack.use(tasks);
  stack.defer(() => closing.abort());
  record.follow('upgrade', step);
  return stack;
}
