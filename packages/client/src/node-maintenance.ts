import type { JsonClient, Node, Stored } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import {
  cordonHoldersOf,
  currentMaintenanceStatus,
  type DrainOptions,
  maintenanceName,
  type NodeMaintenance,
  type NodeMaintenanceStatus,
} from '@berth/api/maintenance';
import { found } from './object-lookup.ts';

export const maintenancesPath = '/apis/berth.dev/v1/nodemaintenances';

const mergePatch = { method: 'PATCH', contentType: 'application/merge-patch+json' } as const;

/** The user may not write a NodeMaintenance. */
export class MaintenanceUnavailable extends ApiFailure {
  readonly obstacle: string;

  constructor({ code, message, reason }: ApiFailure, nodeName: string) {
    const remedy = 'Ask an administrator for the permission';
    super(code, reason, `nothing was changed: ${message}. ${remedy}, or run "berth node drain ${nodeName}"`);
    this.obstacle = message;
  }
}

/** Users share one maintenance for each node, so that a repeated drain continues the earlier one. */
function drainPath(nodeName: string): string {
  return `${maintenancesPath}/${encodeURIComponent(maintenanceName('drain', nodeName))}`;
}

/** Asks the cluster to drain the node. The drain continues without the client. */
export async function startDrain(
  client: JsonClient,
  nodeName: string,
  options: Required<Pick<DrainOptions, 'moveVolumes' | 'unmanagedPods'>> & Pick<DrainOptions, 'forRemoval'>,
): Promise<void> {
  const path = drainPath(nodeName);
  const withRemedy = (error: unknown): never => {
    if (!(error instanceof ApiFailure) || error.code !== 403) throw error;
    throw new MaintenanceUnavailable(error, nodeName);
  };
  const earlier = await found<Stored<NodeMaintenance>>(client, path).catch(withRemedy);
  const node = await client.json<Node>({ path: `/api/v1/nodes/${encodeURIComponent(nodeName)}` });
  const { attempt = 0, forRemoval } = earlier?.spec.drain ?? {};
  const drain = { ...(forRemoval && { forRemoval: false }), ...options, attempt: attempt + 1 };
  const spec = { nodeName, action: 'Drain', drain };
  if (earlier !== undefined) {
    const wasUncordoned = node.spec.unschedulable !== true && cordonHoldersOf(node).includes(earlier.metadata.uid);
    if (!wasUncordoned) return void (await client.json({ ...mergePatch, path, body: { spec } }).catch(withRemedy));
    // The controller is about to delete it.
    await deleteMaintenance(client, earlier.metadata.name);
  }
  const body = { metadata: { name: maintenanceName('drain', nodeName) }, spec };
  await client.json({ method: 'POST', path: maintenancesPath, body }).catch(withRemedy);
}

/** The status of the drain that `startDrain` began. Throws if the drain has failed, or if a user has ended it. */
export async function drainStatus(client: JsonClient, nodeName: string): Promise<NodeMaintenanceStatus> {
  const maintenance = await found<NodeMaintenance>(client, drainPath(nodeName));
  if (maintenance === undefined)
    throw new Error(`the drain of ${nodeName} has ended: the node was uncordoned, or its maintenance was deleted`);
  if (maintenance.spec.action !== 'Drain') throw new Error(`the drain of ${nodeName} was stopped by another client`);
  const status = currentMaintenanceStatus(maintenance);
  if (status.phase === 'Failed') throw new Error(status.message);
  return status;
}

/** Stops the evictions. The node stays cordoned, and a move that has begun continues. */
export async function stopDrain(client: JsonClient, nodeName: string): Promise<void> {
  await client.json({ ...mergePatch, path: drainPath(nodeName), body: { spec: { action: 'Cordon' } } });
}

/** Also succeeds if the maintenance no longer exists. */
export async function deleteMaintenance(client: JsonClient, name: string): Promise<void> {
  await client.json({ method: 'DELETE', path: `${maintenancesPath}/${name}` }).catch((error: unknown) => {
    if (!(error instanceof ApiFailure && error.code === 404)) throw error;
  });
}
