import { deepEqual, type Namespace, notFound, resources } from '@berth/api';
import type { Outcome, WriteContext } from '../contract/registry.ts';
import { decodeStored } from '../contract/stored-object.ts';
import { draftFrom, type ObjectDraft } from '../transaction/object-draft.ts';
import { draftOf } from '../versions/request-object.ts';
import { checkPreconditions } from './change-object.ts';
import { DynamicAdmissionRun } from './dynamic-admission-run.ts';
import { guardedWrite, putDecision } from './guarded-write.ts';
import { groupResource, type WriteDependencies } from './write-dependencies.ts';

/**
 * Replaces `spec.finalizers` of a namespace, which only `/finalize` may do. A terminating namespace is deleted when the
 * last one is removed.
 */
export function finalizeNamespace(
  dependencies: WriteDependencies,
  name: string,
  value: unknown,
  context: WriteContext,
): Promise<Outcome> {
  const kind = resources.namespaces;
  const requested = { operation: 'UPDATE', kind, subresource: 'finalize', name: { name }, context } as const;
  const dynamic = new DynamicAdmissionRun(dependencies.dynamicAdmission, requested);
  return guardedWrite(dependencies, {
    kind,
    name: { name },
    startFrom: 'stored',
    context,
    async decide(kv, additionalOps) {
      if (kv === undefined) throw notFound(groupResource(kind), name);
      const before = decodeStored<Namespace>(kv);
      const wanted = await draftOf(kind, value, context);
      checkPreconditions(kind, { name }, wanted, before);
      const runBuiltInSteps = async (sent: ObjectDraft): Promise<ObjectDraft> => ({
        ...draftFrom(before),
        spec: { ...before.spec, finalizers: finalizersOf(sent) },
      });
      const draft = await dynamic.mutate(await runBuiltInSteps(wanted), kv, runBuiltInSteps);
      await dynamic.validate(draft, kv);
      const { metadata } = draft;
      if (
        metadata.deletionTimestamp !== undefined &&
        (metadata.finalizers?.length ?? 0) === 0 &&
        finalizersOf(draft).length === 0
      ) {
        await dependencies.admission.release({ context, kind }, before, additionalOps);
        return { kind: 'delete' };
      }
      return deepEqual(draft, before) ? { kind: 'keep' } : putDecision(kind, draft);
    },
  });
}

function finalizersOf(draft: ObjectDraft): readonly string[] {
  return (draft as Partial<Namespace>).spec?.finalizers ?? [];
}
