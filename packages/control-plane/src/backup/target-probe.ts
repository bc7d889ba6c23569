import { isNodeReady, localVolumeLocation, resources } from '@berth/api';
import { targetUrlError } from '@berth/api/backup';
import { messageOf } from '@berth/world';
import type { BackupContext } from './backup-context.ts';
import { OpenedTarget } from './opened-target.ts';
import { lockoutText, mayWrite } from './target-owners.ts';

const probeTimeoutMs = 30_000;
/** A cluster without volumes measures the disks of this many nodes. */
const idleNodesMax = 3;

/** Opens or creates the repository of a target before it is saved, and tries it on the nodes that have volumes. */
export async function probeTarget(context: BackupContext, body: unknown, signal: AbortSignal): Promise<unknown> {
  const { runOnNode, world } = context.dependencies;
  const {
    credentials = {},
    name: targetName = 'default',
    namespaces,
    password,
    readOnly,
    repositoryId: knownId,
    url,
  } = (body ?? {}) as Readonly<Record<string, unknown>>;
  if (typeof url !== 'string' || targetUrlError(url) !== undefined)
    throw new Error(`url: ${targetUrlError('')}, got ${JSON.stringify(url)}`);
  if (typeof password !== 'string' || password === '') throw new Error('password: must not be empty');
  if (!Object.values(credentials ?? 0).every((value) => typeof value === 'string'))
    throw new Error('credentials: must have only strings');
  const target = new OpenedTarget(
    '',
    { url, password, credentials: { ...(credentials as object) } },
    context.restic,
    signal,
  );
  const repositoryId = await target.open(typeof knownId === 'string' ? knownId : undefined, {
    mayCreate: readOnly !== true,
  });
  const tooOld = await target.catalog.versionWarning();
  const own = tooOld === undefined ? [] : [`on the server, ${tooOld}`];
  const nodes = nodesWithVolumes(context, Array.isArray(namespaces) ? namespaces : []);
  if (readOnly === true) return { repositoryId, warnings: own };
  if (!(await mayWrite(context, await target.list())))
    own.push(`backups will fail, because ${lockoutText(String(targetName))}`);
  const measured = new AbortController();
  using _measuring = world.timers.after(probeTimeoutMs, () => measured.abort());
  if (target.isDirectory)
    own.push(...(await sameDiskWarnings(context, url, nodes, AbortSignal.any([signal, measured.signal]))));
  const nodesCanDelete =
    target.access.credentials['nodeAccessKeyId'] === undefined
      ? undefined
      : await target.canNodesDelete(probeNamespace).catch((cause: unknown) => {
          throw new Error(`the keys for nodes cannot make a backup: ${messageOf(cause)}`, { cause });
        });
  if (nodes.length === 0) return { repositoryId, nodesCanDelete, warnings: own };
  // Nodes never get the password of the repository `cluster`, so they are tried with another one.
  await target.prepareVolumes(probeNamespace);
  const repository = target.nodeAccess(probeNamespace);
  const expected = await target.volumes(probeNamespace).id();
  const late = new AbortController();
  using _timeout = world.timers.after(probeTimeoutMs, () => late.abort(new Error('no answer in time')));
  const warnings = await Promise.all(
    nodes.map(async (name) => {
      const found = await runOnNode(name, { kind: 'probe', repository }, AbortSignal.any([signal, late.signal])).catch(
        (error: unknown) => error,
      );
      const why =
        typeof found === 'string' ? 'it sees another repository' : messageOf(found).replace(`node ${name}: `, '');
      return found === expected
        ? []
        : [`the volumes of node ${name} cannot be backed up: ${why}${target.sharingAdvice}`];
    }),
  );
  return { repositoryId, nodesCanDelete, warnings: [...own, ...warnings.flat()] };
}

/** The ready nodes with volumes of these namespaces, or of any if none is given. The credentials may be able to delete all backups. */
function nodesWithVolumes(
  { dependencies: { cache } }: BackupContext,
  namespaces: readonly unknown[],
): readonly string[] {
  const volumes = cache
    .of(resources.persistentVolumes)
    .list()
    .filter(({ spec }) => namespaces.length === 0 || namespaces.includes(spec?.claimRef?.namespace));
  const names = new Set(volumes.map((volume) => localVolumeLocation(volume)?.nodeName));
  const ready = cache.of(resources.nodes).list().filter(isNodeReady);
  return ready.map(({ metadata }) => metadata.name).filter((name) => names.has(name));
}

/** No namespace can have this name. */
const probeNamespace = '_probe';

/** The question needs no credentials, so nodes without volumes can answer it too. */
async function sameDiskWarnings(
  { dependencies: { cache, runOnNode } }: BackupContext,
  directory: string,
  withVolumes: readonly string[],
  signal: AbortSignal,
): Promise<readonly string[]> {
  const ready = cache.of(resources.nodes).list().filter(isNodeReady);
  const names =
    withVolumes.length > 0 ? withVolumes : ready.slice(0, idleNodesMax).map(({ metadata }) => metadata.name);
  const ask = (name: string) => runOnNode(name, { kind: 'compare-disks', directory }, signal).catch(() => undefined);
  const answers = await Promise.all(names.map(ask));
  const same = names.filter((_, index) => answers[index] === false);
  const text = `${directory} is not on another disk than the volumes of ${same.join(', ')}. Backups there undo mistakes, but are lost with that disk, so "berth status" keeps reporting the data. Use another disk, SFTP or S3`;
  return same.length === 0 ? [] : [text];
}
