import { ApiError, forbidden, resources } from '@berth/api';
import type { LoadedImage } from '@berth/api/images';
import type { AdmissionStep, ObjectCache, Registry } from '@berth/registry';
import type { Fence } from '@berth/store';
import { groups } from '../pki/identity.ts';

const { loadedImages } = resources;

export interface RecordStore {
  readonly cache: Pick<ObjectCache, 'of' | 'waitFor'>;
  readonly registry: Pick<Registry, 'create' | 'modify'>;
  readonly fence?: Fence;
}

/** A record can name the backup of any namespace, so no role may grant writing one. */
export const imageRecordRights: AdmissionStep = {
  name: 'image-record-rights',
  appliesTo: ({ resource }, operation) =>
    resource === loadedImages.resource && (operation === 'create' || operation === 'update'),
  async admit(_draft, { context: { cause, requester }, name }) {
    if (cause.startsWith('controller:') || requester.groups.includes(groups.masters)) return;
    throw forbidden(
      { group: loadedImages.group, resource: loadedImages.plural },
      name.name,
      'the servers write these records: run "berth image load" to change an image',
    );
  },
};

/** Changes or creates a LoadedImage, unless `change` returns undefined. Resolves once the cache shows the write. */
export async function writeImageRecord(
  { cache, fence, registry }: RecordStore,
  key: string,
  change: (before: LoadedImage | undefined) => LoadedImage | undefined,
): Promise<void> {
  const [namespace = '', name = ''] = key.split('/');
  const requester = { user: 'system:berth:images', groups: [groups.servers, groups.masters] };
  const context = { requester, cause: 'controller:image-copies', ...(fence && { fence }) };
  const modify = async () =>
    (await registry.modify(loadedImages, { namespace, name }, 'object', change, context)).written;
  const create = async () => {
    const object = change(undefined);
    return object && (await registry.create(loadedImages, namespace, object, context));
  };
  const after = (reason: string, next: typeof create) => (error: unknown) =>
    error instanceof ApiError && error.reason === reason ? next() : Promise.reject(error);
  const written = await modify().catch(after('NotFound', create)).catch(after('AlreadyExists', modify));
  if (written !== undefined) await cache.waitFor(written.modRevision);
}
