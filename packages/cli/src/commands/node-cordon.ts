import type { Node, Stored } from '@berth/api';
import { cordonHoldersAnnotation, cordonHoldersOf, type NodeMaintenance } from '@berth/api/maintenance';
import { cordon, deleteMaintenance, maintenancesPath } from '@berth/client';
import type { ApiClient } from '../client/api-client.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { ifStatus, itemsOf } from '../volume/volume-access.ts';

/** `berth node cordon`. Unlike `kubectl cordon`, it also has an effect on a node that a maintenance has cordoned. */
export async function cordonNode(client: ApiClient, terminal: Terminal, name: string): Promise<number> {
  await cordon(client, name);
  terminal.line(`${name} is cordoned`);
  return 0;
}

/** `berth node uncordon`. A node that is rebooting never becomes schedulable in between. */
export async function uncordonNode(client: ApiClient, terminal: Terminal, name: string): Promise<number> {
  // Servers and custom roles may predate NodeMaintenance. The controller then treats this like `kubectl uncordon`.
  const all = await itemsOf<Stored<NodeMaintenance>>(client, maintenancesPath)
    .catch(ifStatus(404))
    .catch(ifStatus(403));
  const path = `/api/v1/nodes/${encodeURIComponent(name)}`;
  const own = (all ?? []).filter(({ spec }) => spec.nodeName === name);
  const holders = own.length === 0 ? [] : cordonHoldersOf(await client.json<Node>({ path }));
  const kept = own.filter(({ metadata, spec }) => spec.requester !== 'User' && holders.includes(metadata.uid));
  const drains = own.filter(({ spec }) => spec.requester === 'User');
  const ended =
    all &&
    (await Promise.all(drains.map(({ metadata }) => deleteMaintenance(client, metadata.name))).catch(ifStatus(403)));
  const annotations = { [cordonHoldersAnnotation]: kept.map(({ metadata }) => metadata.uid).join(',') || null };
  const body = { ...(ended && { metadata: { annotations } }), spec: { unschedulable: kept.length > 0 } };
  await client.json({ method: 'PATCH', path, contentType: 'application/merge-patch+json', body });
  const requester = kept[0]?.spec.requester.toLowerCase();
  terminal.line(requester ? `${name} stays cordoned until its ${requester} ends` : `${name} is uncordoned`);
  return 0;
}
