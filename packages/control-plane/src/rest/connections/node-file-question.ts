import { badRequest, isFinalPhase, localVolumeLocation, podClaims, resources } from '@berth/api';
import { hostMountsOf } from '@berth/api/backup';
import type { FileQuestion } from '@berth/api/stack';
import { messageOf } from '@berth/world';
import { requireHostMounts } from '../../authz/host-mounts.ts';
import { groups } from '../../pki/identity.ts';
import type { HandlerDependencies } from '../handler-dependencies.ts';

const questionBytesMax = 1024 * 1024;
const dryRuns = {
  requester: { user: 'system:berth:files', groups: [groups.servers, groups.masters] },
  cause: 'controller:files',
};

/**
 * The question for the agent, which trusts its place: a volume of the namespace, or a path that its pods may mount.
 * Undefined if this node does not have the files.
 */
export async function nodeFileQuestion(
  server: HandlerDependencies,
  { name: node, namespace }: Readonly<Record<'name' | 'namespace', string>>,
  body: AsyncIterable<Buffer>,
): Promise<object | undefined> {
  const { cache } = server;
  const { claim = '', hostPath, names, subPath = '' } = await questionIn(body);
  const stored = cache.of(resources.persistentVolumeClaims).get(`${namespace}/${claim}`);
  const volume = cache.of(resources.persistentVolumes).get(stored?.spec?.volumeName ?? '');
  const { claimRef } = volume?.spec ?? {};
  const isOwn = claimRef?.namespace === namespace && claimRef.name === claim;
  const local = volume && isOwn ? localVolumeLocation(volume) : undefined;
  if (local !== undefined && local.nodeName !== node) return undefined;
  const pods = cache.of(resources.pods).list(namespace);
  if (hostPath !== undefined) {
    // A quota could refuse the dry run, which a path that is mounted already does not need.
    const isMounted = pods.some(
      ({ spec }) => spec.nodeName === node && hostMountsOf(spec).some(({ path }) => path === hostPath),
    );
    await requireHostMounts(server, dryRuns, { claim, namespace }, isMounted ? [] : [hostPath]).catch(
      (error: unknown) => {
        throw badRequest(messageOf(error));
      },
    );
    return { place: { hostPath }, subPath, names };
  }
  if (local !== undefined) return { place: { directory: local.directory }, subPath, names };
  // Any other volume is on a node only while a pod uses it.
  for (const pod of pods) {
    const { phase = 'Pending' } = pod.status ?? {};
    const own = podClaims(pod).find(({ name }) => name === claim);
    if (own !== undefined && pod.spec.nodeName === node && phase !== 'Pending' && !isFinalPhase(phase))
      return { place: { podUid: pod.metadata.uid, volume: own.volume }, subPath, names };
  }
  return undefined;
}

async function questionIn(body: AsyncIterable<Buffer>): Promise<FileQuestion> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of body) {
    bytes += chunk.length;
    if (bytes > questionBytesMax) throw badRequest(`the body has more than ${questionBytesMax} bytes`);
    chunks.push(chunk);
  }
  const question = await Promise.try(() => ({ ...JSON.parse(Buffer.concat(chunks).toString()) })).catch(() => {
    throw badRequest('the body must be JSON');
  });
  const { claim = '', hostPath = '/', names, subPath = '' } = question as Record<string, unknown>;
  const isRelative = (name: unknown): boolean => typeof name === 'string' && !/^\/|(?:^|\/)\.\.(?:\/|$)|\0/.test(name);
  if (typeof claim !== 'string') throw badRequest(`claim: must be a name, got ${JSON.stringify(claim)}`);
  if (typeof hostPath !== 'string' || !hostPath.startsWith('/'))
    throw badRequest(`hostPath: must be an absolute path, got ${JSON.stringify(hostPath)}`);
  if (!isRelative(subPath)) throw badRequest(`subPath: must be a relative path, got ${JSON.stringify(subPath)}`);
  // The empty name stands for the place itself, whose neighbours must not be read.
  const isFile = Array.isArray(names) && names.includes('');
  if (!Array.isArray(names) || !names.every(isRelative) || (isFile && names.length > 1))
    throw badRequest('names: must be a list of relative paths without "..", or one empty name for a single file');
  return question as FileQuestion;
}
