import { deepEqual, type Namespace, notFound, resources } from '@berth/api';
import type { Outcome, WriteContext } from '../contract/registry.ts';
import { decodeStored } from '../contract/stored-object.ts';
import { draftOf } from '../versions/sent-object.ts';
import { checkPreconditions } from './change-object.ts';
import { guardedWrite } from './guarded-write.ts';
import { Hearing } from './hearing.ts';
import { draftFrom, type ObjectDraft } from '../transaction/object-draft.ts';
import { storing } from './guarded-write.ts';
import { groupResource, type WriteParts } from './write-parts.ts';

/**
 * Replaces `spec.finalizers` of a namespace, which only `/finalize` may do. A terminating namespace is deleted when the
 * last one is removed.
 */
export function finalizeNamespace(
  parts: WriteParts,
  name: string,
  value: unknown,
  context: WriteContext,
): Promise<Outcome> {
  const kind = resources.namespaces;
  const asked = { operation: 'UPDATE', kind, subresource: 'finalize', name: { name }, context } as const;
  const hearing = new Hearing(parts.dynamicAdmission, asked);
  return guardedWrite(parts, {
    kind,
    name: { name },
    startFrom: 'stored',
    context,
    async decide(kv, companions) {
      if (kv === undefined) throw notFound(groupResource(kind), name);
      const before = decodeStored<Namespace>(kv);
      const wanted = await draftOf(kind, value, context);
      checkPreconditions(kind, { name }, wanted, before);
      const goOver = async (sent: ObjectDraft): Promise<ObjectDraft> => ({
        ...draftFrom(before),
        spec: { ...before.spec, finalizers: finalizersOf(sent) },
      });
      const draft = await hearing.mutate(await goOver(wanted), kv, goOver);
      await hearing.validate(draft, kv);
      const { metadata } = draft;
      if (
        metadata.deletionTimestamp !== undefined &&
        (metadata.finalizers?.length ?? 0) === 0 &&
        finalizersOf(draft).length === 0
      ) {
        parts.admission.release(kind, before, companions);
        return { kind: 'delete' };
      }
      return deepEqual(draft, before) ? { kind: 'keep' } : storing(kind, draft);
    },
  });
}

function finalizersOf(draft: ObjectDraft): readonly string[] {
  return (draft as Partial<Namespace>).spec?.finalizers ?? [];
}
