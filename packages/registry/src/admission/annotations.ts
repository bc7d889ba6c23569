import {
  annotatedAppArmorProfile,
  annotationChanges,
  annotationWarnings,
  type Container,
  checkAnnotationValues,
  deepEqual,
  forbidden,
  type Pod,
  type PodSpec,
  resources,
} from '@berth/api';
import type { Requester } from '../contract/registry.ts';
import type { AdmissionRequest, AdmissionStep } from './admission-step.ts';
import { podTemplateOf, podTemplatePath } from './pod-templates.ts';

type AnnotationChange = ReturnType<typeof annotationChanges>[number];

/** Whether a user has the permission `override` on `annotations.berth.dev` for this key of the table. */
export type MayOverride = (requester: Requester, namespace: string | undefined, key: string) => Promise<boolean>;

const isMaster: MayOverride = async ({ groups }) => groups.includes('system:masters');

/** Enforces the table of annotations (`annotationTable`) on objects and on the pod templates in them. */
export function annotationAdmission(mayOverride: MayOverride = isMaster): AdmissionStep {
  return {
    name: 'annotations',
    // The sub-resources `status` and `binding` can write annotations too.
    appliesTo: (_kind, operation) => operation !== 'delete' && operation !== 'resize',
    skipsAdmit: (draft, { before, context, kind }) =>
      // Controllers copy from templates, which were checked when they were written or are older than these rules.
      context.requester.groups.includes('system:servers') ||
      (draft.metadata.annotations === before?.metadata.annotations && !podTemplatePath(kind.resource)?.length),
    async admit(draft, request, errors) {
      const { before, context, kind } = request;
      const ownKind = kind.isCustom === true ? '' : kind.kind;
      const own = annotationChanges(ownKind, draft.metadata.annotations, before?.metadata.annotations);
      for (const [path, changes] of [['metadata', own] as const, ...templateChanges(draft, request)]) {
        checkAnnotationValues(changes, path, errors);
        for (const warning of annotationWarnings(changes, path)) context.warn?.(warning);
        for (const change of changes) await authorize(change, path, request, mayOverride);
      }
    },
  };
}

function templateChanges(
  draft: object,
  { before, kind: { resource } }: AdmissionRequest,
): readonly (readonly [string, readonly AnnotationChange[]])[] {
  const path = podTemplatePath(resource) ?? [];
  if (path.length === 0) return [];
  const [next, former] = [draft, before].map((object) => podTemplateOf(resource, object)?.metadata?.annotations);
  // Removing an annotation from a template gives its pods nothing.
  const changes = annotationChanges('Pod', next, former).filter(({ value }) => value !== undefined);
  return [[[...path, 'metadata'].join('.'), changes]];
}

async function authorize(
  change: AnnotationChange,
  path: string,
  request: AdmissionRequest,
  mayOverride: MayOverride,
): Promise<void> {
  const { context, kind, name } = request;
  const restriction = restrictionOn(change, request);
  if (restriction === undefined || (await mayOverride(context.requester, name.namespace, change.key))) return;
  throw forbidden(
    { group: kind.group, resource: kind.plural },
    name.name,
    `${path}.annotations[${change.key}] ${restriction}; user "${context.requester.user}" lacks the permission "override" on annotations.berth.dev`,
  );
}

/** Why only an administrator may make this change; undefined when every writer may. */
function restrictionOn(
  { key, rule }: AnnotationChange,
  { before, kind, operation }: AdmissionRequest,
): string | undefined {
  if (rule?.setBy === 'administrator') return 'is a cluster-wide setting';
  if (rule?.setBy === 'binding' && operation !== 'bind') return 'is set by the scheduler when it binds the pod';
  if (rule?.isImmutable !== true || before === undefined || kind.resource !== resources.pods.resource) return undefined;
  const { containers, ephemeralContainers = [], initContainers = [] } = before['spec'] as PodSpec;
  const exists = [...containers, ...initContainers, ...ephemeralContainers].some(({ name }) => rule.key + name === key);
  return exists ? 'cannot be changed on an existing pod' : undefined;
}

/** As in Kubernetes, the legacy AppArmor annotation of a new pod becomes the field of its container. */
export const appArmorAnnotations: AdmissionStep = {
  name: 'app-armor-annotations',
  appliesTo: ({ resource }, operation) => resource === resources.pods.resource && operation === 'create',
  complete(draft) {
    const { metadata, spec } = draft as unknown as Partial<Pod>;
    if (metadata?.annotations === undefined || spec?.containers === undefined) return;
    const withProfile = (container: Container): Container => {
      const appArmorProfile = annotatedAppArmorProfile(metadata, container.name);
      const { securityContext } = container;
      if (appArmorProfile === undefined || securityContext?.appArmorProfile !== undefined) return container;
      if (deepEqual(appArmorProfile, spec.securityContext?.appArmorProfile)) return container;
      return { ...container, securityContext: { ...securityContext, appArmorProfile } };
    };
    const { containers, initContainers } = spec;
    draft['spec'] = {
      ...spec,
      containers: containers.map(withProfile),
      ...(initContainers === undefined ? {} : { initContainers: initContainers.map(withProfile) }),
    };
  },
};
