import {
  ApiError,
  type ApiObject,
  alreadyExists,
  formatTime,
  generatedName,
  type Kind,
  nameSuffix,
  resources,
} from '@berth/api';
import type { WriteContext } from '../contract/registry.ts';
import type { Written } from '../contract/stored-object.ts';
import type { ObjectDraft } from '../transaction/object-draft.ts';
import { guardedWrite, putDecision } from './guarded-write.ts';
import { groupResource, type WriteDependencies } from './write-dependencies.ts';

interface PodCreation<T extends ApiObject> {
  readonly kind: Kind<T>;
  readonly value: unknown;
  readonly context: WriteContext;
}

/** Pods that a webhook or policy matches are admitted one by one. */
export function mayHaveSiblings(
  { dynamicAdmission }: WriteDependencies,
  { kind, value }: PodCreation<ApiObject>,
): boolean {
  if (kind.resource !== resources.pods.resource || (value as ApiObject).metadata.name !== undefined) return false;
  return dynamicAdmission?.admissionSession(kind, 'CREATE', '') === undefined;
}

/**
 * Creates a copy of an admitted pod with its own name and UID. The namespace, quotas and node capacity are checked for
 * each copy. Undefined if the generated name is taken.
 */
export async function createSibling<T extends ApiObject>(
  dependencies: WriteDependencies,
  { context, kind: typedKind }: PodCreation<T>,
  first: ApiObject,
): Promise<Written<T> | undefined> {
  const { admission, world } = dependencies;
  const kind: Kind = typedKind;
  const { resourceVersion: _, ...metadata } = first.metadata;
  const { generateName = '', namespace = '' } = metadata;
  const name = {
    namespace,
    name: generatedName(
      generateName,
      nameSuffix((below) => world.random.integer(below)),
    ),
  };
  const identity = { name: name.name, uid: world.random.uuid(), creationTimestamp: formatTime(world.clock.wallMs()) };
  try {
    const { written } = await guardedWrite(dependencies, {
      kind: typedKind,
      name,
      uid: identity.uid,
      startFrom: 'absent',
      context,
      async decide(current, additionalOps) {
        if (current !== undefined) throw alreadyExists(groupResource(kind), name.name);
        const request = {
          operation: 'create',
          kind,
          name,
          context,
          reader: additionalOps.reader,
          additionalOps,
        } as const;
        const draft = { ...first, metadata: { ...metadata, ...identity } } as ObjectDraft;
        await dependencies.steps.next(context.sentBytes);
        await admission.permit(request);
        await admission.admit(draft, request, { isSibling: true });
        return putDecision(kind, draft);
      },
    });
    return written;
  } catch (error) {
    if (error instanceof ApiError && error.reason === 'AlreadyExists') return undefined;
    throw error;
  }
}
