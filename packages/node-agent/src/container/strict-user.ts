import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { extract } from 'tar-stream';
import type { ContainerSecurity } from '../engine/container-spec.ts';
import type { Engine } from '../engine/engine.ts';
import { PodStepError } from '../pod-model/pod-ports.ts';
import type { FillRequest } from '../volume/image-files.ts';

/** A larger account file is treated like one that is not a regular file. */
const accountFileBytesMax = 2 ** 20;

/**
 * The IDs for `supplementalGroupsPolicy: Strict`: the user, the primary group, then the other groups. Docker adds the
 * memberships in the image's `/etc/group` unless it is given a primary group, so that group is looked up here.
 */
export async function strictIds(
  request: Pick<FillRequest, 'image' | 'labels'> & { readonly engine: Engine },
  security: Pick<ContainerSecurity, 'supplementalGroups' | 'user'>,
): Promise<readonly number[]> {
  const { engine, image, labels } = request;
  const [user, group] = (security.user || (await engine.inspectImage(image))?.user || '').split(':');
  const files = await accountFiles((await engine.imageFiles(image, '/etc', labels)) ?? []);
  const fail = (found: string): never => {
    throw new PodStepError(
      'CreateContainerConfigError',
      `supplementalGroupsPolicy is Strict, but in image ${image}, ${found}`,
    );
  };
  const remedy = 'set runAsUser, runAsGroup and other groups as numbers';
  const rows = (file: string) => (files.get(file) ?? '').split('\n').map((line) => line.trim().split(':'));
  const idOf = (file: string, name: string): number => {
    const id = isId(name) ? name : rows(file).find(([each]) => each === name)?.[2];
    return isId(id) ? Number(id) : fail(`/etc/${file} has no entry "${name}": ${remedy}`);
  };
  if (!group && files.has('passwd') && files.get('passwd') === undefined)
    fail(`/etc/passwd is not a regular file of at most 1 MiB: ${remedy}`);
  const uid = idOf('passwd', user || '0');
  const account = rows('passwd').find(([name, , id]) => (isId(user || '0') ? id === String(uid) : name === user));
  const groups = [group || account?.[3] || '0', ...security.supplementalGroups].map((each) => idOf('group', `${each}`));
  // Docker would take the number for the name of that group.
  const alias = rows('group').find(([name, , id]) => name !== id && groups.map(String).includes(name ?? ''));
  if (alias !== undefined) fail(`the group named "${alias[0]}" has another ID: rename it in /etc/group`);
  return [uid, ...new Set(groups)];
}

/**
 * The IDs with which Docker starts a container's process: the user, then all its groups. Undefined if the image does
 * not know the user, in which case the container does not start.
 */
export async function dockerIds(
  { engine, image, labels }: Pick<FillRequest, 'image' | 'labels'> & { readonly engine: Engine },
  security: Pick<ContainerSecurity, 'supplementalGroups' | 'user'>,
): Promise<readonly number[] | undefined> {
  const [given, group] = (security.user || (await engine.inspectImage(image))?.user || '').split(':');
  const user = given || '0';
  const files = await accountFiles((await engine.imageFiles(image, '/etc', labels)) ?? []);
  const rows = (file: string) => (files.get(file) ?? '').split('\n').map((line) => line.trim().split(':'));
  const [name, , uid = user, gid = '0'] = rows('passwd').find((row) => row[isId(user) ? 2 : 0] === user) ?? [];
  const memberships = rows('group').flatMap(([, , id = '', members = '']) =>
    name !== undefined && members.split(',').includes(name) ? [id] : [],
  );
  const groups = [...(group ? [group] : [gid, ...memberships]), ...security.supplementalGroups.map(String)].map(
    (each) => (isId(each) ? each : rows('group').find(([known]) => known === each)?.[2]),
  );
  return isId(uid) ? [uid, ...groups].filter(isId).map(Number) : undefined;
}

function isId(value = ''): boolean {
  return /^\d{1,10}$/.test(value);
}

/** `passwd` and `group` from an archive of `/etc`. The value is undefined for an entry that cannot be read. */
async function accountFiles(
  archive: AsyncIterable<Uint8Array> | readonly Uint8Array[],
): Promise<ReadonlyMap<string, string | undefined>> {
  const files = new Map<string, string | undefined>();
  const entries = extract();
  const read = async (): Promise<void> => {
    for await (const entry of entries) {
      const { name, size = 0, type } = entry.header;
      const file = /^[^/]+\/(passwd|group)$/.exec(name)?.[1];
      if (file) files.set(file, type === 'file' && size <= accountFileBytesMax ? await text(entry) : undefined);
      entry.resume();
    }
  };
  await Promise.all([read(), pipeline(Readable.from(archive), entries)]);
  return files;
}
