import { annotationRule, type Kind, type ObjectMeta, type PodTemplateSpec } from '@berth/api';
import { podTemplateOf } from '../admission/pod-templates.ts';
import type { ObjectPatch, WriteContext } from '../contract/registry.ts';
import type { StoredObject } from '../contract/stored-object.ts';
import type { ObjectDraft } from '../transaction/object-draft.ts';

interface Change {
  readonly kind: Pick<Kind, 'group' | 'isCustom' | 'kind' | 'resource'>;
  readonly context: WriteContext;
  readonly patch?: ObjectPatch;
}

interface MergePatch {
  readonly metadata?: { readonly annotations?: Readonly<Record<string, unknown>> };
  readonly spec?: { readonly template?: { readonly $patch?: string } };
}

/** Adds the annotations that the table marks as `kept`, if a client's write has dropped them. */
export function keepStateAnnotations(draft: ObjectDraft, before: StoredObject, { context, kind, patch }: Change): void {
  const isOwnWrite = context.requester.groups.some((group) => group === 'system:servers' || group === 'system:nodes');
  if (kind.isCustom === true || context.restore !== undefined || isOwnWrite) return;
  const isUndo = isRolloutUndo(patch);
  const named = (patch?.value as MergePatch | undefined)?.metadata?.annotations;
  const withState = (ownKind: string, sent: ObjectMeta | undefined, stored: ObjectMeta | undefined) => {
    const state = Object.entries(stored?.annotations ?? {}).filter(([key]) => {
      // An undo sends the outdated copies that its ReplicaSet has.
      if (Object.hasOwn(sent?.annotations ?? {}, key) && !isUndo) return false;
      const rule = annotationRule(key);
      return (
        rule?.kept !== undefined && rule.kinds.includes(ownKind) && (rule.kept === 'always' || named?.[key] !== null)
      );
    });
    return state.length === 0 ? undefined : { ...sent?.annotations, ...Object.fromEntries(state) };
  };
  const own = withState(kind.kind, draft.metadata, before.metadata);
  if (own !== undefined) draft.metadata = { ...draft.metadata, annotations: own };
  if (kind.group !== 'apps' || isUndo) return;
  const sent = podTemplateOf(kind.resource, draft);
  const annotations = withState('Pod', sent?.metadata, podTemplateOf(kind.resource, before)?.metadata);
  if (annotations === undefined) return;
  const template: PodTemplateSpec = { ...sent, metadata: { ...sent?.metadata, annotations } };
  draft['spec'] = { ...(draft['spec'] as object), template };
}

/** `kubectl rollout undo` sends the exact template of a revision, as a JSON patch or a strategic merge patch. */
function isRolloutUndo(patch: ObjectPatch | undefined): boolean {
  const value = patch?.value as MergePatch | { readonly path: string }[] | undefined;
  if (Array.isArray(value)) return String(value.map(({ path }) => path)) === '/spec/template,/metadata/annotations';
  return value?.spec?.template?.$patch === 'replace';
}
