import {
  type ApiObject,
  annotationChanges,
  checkPodSecurityLabels,
  deepEqual,
  FieldErrorList,
  forbidden,
  type Pod,
  podSecurityPolicy,
  podSecuritySettings,
  podSecuritySettingsNamespace,
  podViolations,
  podViolationText,
  resources,
} from '@berth/api';
import type { StoredObject } from '../contract/stored-object.ts';
import { decodeStored } from '../contract/stored-object.ts';
import { storageKey, storageRange } from '../stored/resource-key.ts';
import type { ObjectDraft } from '../transaction/object-draft.ts';
import type { AdmissionRequest, AdmissionStep } from './admission-step.ts';
import { podTemplateOf, podTemplatePath } from './pod-templates.ts';

type CheckedPod = Parameters<typeof podViolations>[1];

type PodSecuritySettings = ReturnType<typeof podSecuritySettings>;
type Labels = Readonly<Record<string, string>>;
type Mode = keyof PodSecuritySettings['defaults'];

/**
 * Enforces the Pod Security Standards at the level set by the namespace's labels or the cluster default. A pod that
 * violates the enforced level is denied. A workload only gets a warning, because its pods are checked when they are
 * created.
 */
export const podSecurity: AdmissionStep = {
  name: 'pod-security',
  admitsTemplate: true,
  appliesTo: ({ resource }, operation) =>
    resource === resources.pods.resource
      ? operation !== 'delete' && operation !== 'resize'
      : (operation === 'create' || operation === 'update') && podTemplatePath(resource) !== undefined,
  // A pod that is older than the level can still be labelled, bound or finished.
  skipsAdmit(draft, { before, kind: { resource } }) {
    const former = resource === resources.pods.resource ? before && checkedPod(resource, before) : undefined;
    const pod = former && checkedPod(resource, draft);
    return former !== undefined && pod !== undefined && !changesWhatRuns(pod, former);
  },
  async admit(draft, request) {
    const { context, kind, name } = request;
    const { namespace = '' } = name;
    const pod = checkedPod(kind.resource, draft);
    if (pod === undefined) return;
    const isPod = kind.resource === resources.pods.resource;
    const settings = await settingsOf(request);
    if (isExempt(settings, namespace, pod) || settings.exemptUsers.includes(context.requester.user)) return;
    const { labels = {} } = await namespaceMetadata(request, namespace);
    const violation = (mode: Mode) => podViolationText(policyOf(settings, namespace, labels, mode), pod);
    const error = isPod ? violation('enforce') : undefined;
    if (error !== undefined)
      throw forbidden({ group: kind.group, resource: kind.plural }, name.name, `violates ${error}`);
    const [warning, note] = [violation('warn'), violation('audit')];
    if (warning !== undefined) context.warn?.(`would violate ${warning}`);
    if (note !== undefined) context.annotate?.('pod-security.kubernetes.io/audit-violations', `would violate ${note}`);
  },
};

/** An update can change a pod's images, add ephemeral containers, and change annotations that the agent acts on. */
function changesWhatRuns(pod: CheckedPod, former: CheckedPod): boolean {
  const images = ({ spec: { containers, ephemeralContainers = [], initContainers = [] } }: CheckedPod) =>
    initContainers.concat(containers, ephemeralContainers).map(({ image }) => image);
  const changes =
    pod.annotations === former.annotations ? [] : annotationChanges('Pod', pod.annotations, former.annotations);
  return (
    changes.some(({ rule }) => rule?.podSecurity !== undefined) ||
    (pod.spec !== former.spec && !deepEqual(images(pod), images(former)))
  );
}

async function namespaceMetadata({ reader }: AdmissionRequest, name: string): Promise<Pod['metadata']> {
  const kv = await reader.get(storageKey(resources.namespaces, { name }));
  return kv === undefined ? {} : decodeStored(kv).metadata;
}

async function settingsOf(request: AdmissionRequest): Promise<PodSecuritySettings> {
  return podSecuritySettings(await namespaceMetadata(request, podSecuritySettingsNamespace));
}

function isExempt(settings: PodSecuritySettings, namespace: string, { spec }: CheckedPod): boolean {
  return (
    settings.exemptNamespaces.includes(namespace) || settings.exemptRuntimeClasses.includes(spec.runtimeClassName ?? '')
  );
}

function policyOf(
  { defaults }: PodSecuritySettings,
  namespace: string,
  labels: Labels,
  mode: Mode,
): ReturnType<typeof podSecurityPolicy> {
  return podSecurityPolicy(labels, mode, namespace === podSecuritySettingsNamespace ? undefined : defaults[mode]);
}

/** The maximum number of existing pods that are checked when a namespace gets a stricter level. */
const podsCheckedMax = 3_000;

/** Rejects invalid Pod Security labels, and warns about existing pods that violate a stricter level. */
export const podSecurityLabels: AdmissionStep = {
  name: 'pod-security-labels',
  appliesTo: ({ resource }, operation) =>
    (operation === 'create' || operation === 'update') && resource === resources.namespaces.resource,
  async admit(draft, request, errors) {
    const { before } = request;
    const { labels = {} } = draft.metadata;
    if (before === undefined || hasValidLabels(before)) checkPodSecurityLabels(labels, errors);
    if (before !== undefined && request.context.warn !== undefined) await warnAboutViolations(before, labels, request);
  },
};

function hasValidLabels({ metadata }: StoredObject): boolean {
  const errors = new FieldErrorList();
  checkPodSecurityLabels(metadata.labels ?? {}, errors);
  return errors.errors.length === 0;
}

async function warnAboutViolations(before: StoredObject, labels: Labels, request: AdmissionRequest): Promise<void> {
  const { context, name, reader } = request;
  const settings = await settingsOf(request);
  const former = policyOf(settings, name.name, before.metadata.labels ?? {}, 'enforce');
  const next = policyOf(settings, name.name, labels, 'enforce');
  if (next.level === 'privileged' || (next.level === former.level && next.version === former.version)) return;
  const { kvs } = await reader.range(storageRange(resources.pods, name.name));
  const byViolation = new Map<string, string[]>();
  for (const pod of kvs.slice(0, podsCheckedMax).map((kv) => decodeStored<Pod>(kv))) {
    const checked = checkedPod(resources.pods.resource, pod);
    const reasons =
      checked === undefined || isExempt(settings, name.name, checked)
        ? []
        : podViolations(next, checked).map(({ reason }) => reason);
    if (reasons.length > 0)
      byViolation.set(reasons.join(', '), [...(byViolation.get(reasons.join(', ')) ?? []), pod.metadata.name]);
  }
  if (byViolation.size === 0) return;
  context.warn?.(
    `existing pods in namespace "${name.name}" violate the new PodSecurity enforce level "${next.level}:${next.version}"`,
  );
  const texts = [...byViolation].map(([error, [first, ...others]]) => {
    const more = others.length === 0 ? '' : ` (and ${others.length} other pod${others.length === 1 ? '' : 's'})`;
    return `${first}${more}: ${error}`;
  });
  for (const text of texts.toSorted()) context.warn?.(text);
}

function checkedPod(resource: string, object: ApiObject | ObjectDraft): CheckedPod | undefined {
  const { metadata, spec } = podTemplateOf(resource, object) ?? {};
  return spec === undefined ? undefined : { annotations: metadata?.annotations ?? {}, spec };
}
