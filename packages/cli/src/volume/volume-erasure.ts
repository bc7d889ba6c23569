import {
  conflictOf,
  formatBytes,
  isSameLocation,
  type PersistentVolume,
  volumeAccess,
  volumeNamesOf,
} from '@berth/api';
import { confirmed } from '../terminal/confirmation.ts';
import { directoriesOf, isHeldByRestore, itemsOf, knownDirectories, type VolumeContext } from './volume-access.ts';
import { listClaims } from './volume-names.ts';

export interface ErasureFlags {
  readonly node: string;
  readonly yes?: boolean;
}

/** `berth volume erase`. The node checks again that no volume names the directory. */
export async function eraseDirectory(
  { client, terminal }: VolumeContext,
  directory: string,
  { node, yes }: ErasureFlags,
): Promise<number> {
  const path = `/api/v1/nodes/${encodeURIComponent(node)}`;
  // Fails for an unknown node.
  await client.json({ path });
  const found = (await directoriesOf(client, node)).find((each) => each.directory === directory);
  if (found === undefined)
    throw new Error(`node ${node} has no directory ${directory}: "berth volume list" shows the orphaned ones`);
  const title = `${directory} on ${node}`;
  const volumes = await itemsOf<PersistentVolume>(client, '/api/v1/persistentvolumes');
  if (knownDirectories(volumes).has(`${node}/${directory}`))
    throw new Error(`${title} is not orphaned: it belongs to a volume`);
  if (volumes.some((each) => isSameLocation({ nodeName: node, directory }, conflictOf(volumeAccess(each))?.newer)))
    throw new Error(`${title} has the latest data of a volume: see "berth status"`);
  if (found.keptUntil === undefined && isHeldByRestore(volumes, node, directory))
    throw new Error(`${title} has the data that an unfinished restore replaces: see "berth status"`);
  const size = found.usedBytes === undefined ? 'unknown size' : formatBytes(found.usedBytes);
  const claims = terminal.isInteractive ? await listClaims(client, undefined) : [];
  const shown = volumeNamesOf(claims).get(found.claim ?? '');
  const origin = shown
    ? `earlier data of ${shown} in ${found.claim?.split('/')[0]}`
    : `last claim: ${found.claim ?? 'unknown'}`;
  const warning = `${title} (${size}, ${origin}) will be erased. This cannot be undone.`;
  if (!(await confirmed(terminal, warning, yes === true))) return 1;
  const request = { method: 'DELETE', path: `${path}/proxy/volumes/${directory}` } as const;
  const { refusal } = await client.json<{ readonly refusal?: string }>(request);
  if (refusal !== undefined) throw new Error(`${title} was not erased: ${refusal}`);
  terminal.line(`${title} was erased`);
  return 0;
}
