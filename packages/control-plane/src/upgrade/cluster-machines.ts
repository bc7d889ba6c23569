import { agentVersion, resources, zoneLabel } from '@berth/api';
import type { ServerHealth } from '@berth/api/health';
import type { ObjectCache } from '@berth/registry';
import type { Store } from '@berth/store';
import { type Machine, machineReportOf, upgradeSection } from '@berth/upgrade';
import { readServerRecords } from '../cluster/server-records.ts';
import type { NodeReports } from '../sections/node-reports.ts';
import type { UpgradeRecord } from './upgrade-record.ts';

export interface MachineSources {
  readonly store: Pick<Store, 'range'>;
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly reports: NodeReports;
  readonly record: UpgradeRecord;
}

/** All servers and nodes, with their health and their reports. */
export async function clusterMachines(
  { cache, record, reports, store }: MachineSources,
  servers: readonly ServerHealth[],
): Promise<readonly Machine[]> {
  const [records, progress] = await Promise.all([readServerRecords(store), record.readProgress()]);
  const serverMachines = servers.map(({ name, ready, role, zone }): Machine => {
    const { build, cannotUpgrade } = records.find((each) => each.name === name) ?? {};
    return {
      ...{ key: `server/${name}`, role: 'server', name, zone, isReady: ready, isLeader: role === 'leader' },
      version: build?.version,
      report: build && { build, cannotUpgrade, task: progress.get(name) },
    };
  });
  const nodes = cache.of(resources.nodes).list();
  const nodeMachines = nodes.map(({ metadata, spec, status }): Machine => {
    const { name } = metadata;
    const report = machineReportOf(reports.get(upgradeSection, name)?.report);
    const addresses = status?.addresses?.map(({ address }) => `${address}:`) ?? [];
    return {
      ...{ key: `node/${name}`, role: 'node', name, zone: metadata.labels?.[zoneLabel] ?? '' },
      isReady: status?.conditions?.some((each) => each.type === 'Ready' && each.status === 'True') === true,
      isCordoned: spec.unschedulable === true,
      hostsServer: servers.some(
        (server) => server.name === name || addresses.some((address) => server.apiAddress.startsWith(address)),
      ),
      version: report?.build.version ?? agentVersion({ metadata })?.slice(0, 100),
      report,
    };
  });
  return [...serverMachines, ...nodeMachines];
}
