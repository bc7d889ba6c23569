import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, proxySubresource, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { filled } from '../../schema/field.ts';
import { given, nested } from '../../schema/field-builder.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { ephemeralContainersPart } from './ephemeral-container-validation.ts';
import { podColumns } from './pod-columns.ts';
import { fillPod, mergeLabelKeys } from './pod-defaults.ts';
import { schedulingGated } from './pod-dependencies.ts';
import { isFinalPhase } from './pod-phase.ts';
import { qosClass } from './pod-qos.ts';
import { podResize } from './pod-resize.ts';
import { type PodSpec, podSpec } from './pod-spec.ts';
import { type PodStatus, podStatus } from './pod-status.ts';
import { checkPodUpdate } from './pod-update-validation.ts';
import { checkNewPod, checkPod, checkPodAddresses } from './pod-validation.ts';
import { warnOfPodAnnotations, warnOfPodNames } from './pod-warnings.ts';

export interface Pod extends ApiObject {
  readonly spec: PodSpec;
  readonly status?: PodStatus;
}

const podMessage: Message<Pod> = message({
  name: 'core.v1.Pod',
  description: 'A group of containers that run together on one node and share an IP address.',
  fields: {
    ...apiObjectFields,
    spec: filled(nested(2, 'The desired state of the pod.', podSpec)),
    status: nested(3, 'The observed state of the pod, reported by its node.', podStatus),
  },
  check: checkPod,
  warn: warnOfPodAnnotations,
});

export const pod: Kind<Pod> = kind({
  group: '',
  version: 'v1',
  kind: 'Pod',
  plural: 'pods',
  singular: 'pod',
  shortNames: ['po'],
  categories: ['all'],
  namespaced: true,
  message: podMessage,
  verbs: allVerbs,
  subresources: [
    statusSubresource,
    { name: 'log', verbs: ['get'] },
    { name: 'exec', verbs: ['create', 'get'], body: { group: '', version: 'v1', kind: 'PodExecOptions' } },
    { name: 'attach', verbs: ['create', 'get'], body: { group: '', version: 'v1', kind: 'PodAttachOptions' } },
    {
      name: 'portforward',
      verbs: ['create', 'get'],
      body: { group: '', version: 'v1', kind: 'PodPortForwardOptions' },
    },
    proxySubresource('PodProxyOptions'),
    { name: 'ephemeralcontainers', verbs: ['get', 'patch', 'update'] },
    { name: 'resize', verbs: ['get', 'patch', 'update'] },
    { name: 'binding', verbs: ['create'], body: { group: '', version: 'v1', kind: 'Binding' } },
    { name: 'eviction', verbs: ['create'], body: { group: 'policy', version: 'v1', kind: 'Eviction' } },
  ],
  deleteReturnsObject: true,
  nameError: checkDnsSubdomain,
  fill: fillPod,
  prepareForCreate: (object) => {
    mergeLabelKeys(object);
    const isGated = (object.spec.schedulingGates ?? []).length > 0;
    const conditions = isGated
      ? { conditions: [{ ...schedulingGated, ...given({ lastTransitionTime: object.metadata.creationTimestamp }) }] }
      : {};
    object.status = { phase: 'Pending', qosClass: qosClass(object.spec), ...conditions };
  },
  specChanged: specDiffers,
  checkCreate: checkNewPod,
  warnOnCreate: warnOfPodNames,
  completedStatus: ({ status }, old) =>
    status?.qosClass === undefined ? { ...status, ...given({ qosClass: old.status?.qosClass }) } : status,
  checkClientStatus: checkPodAddresses,
  checkUpdate: checkPodUpdate,
  checkStatusUpdate: ({ status }, old, errors) => {
    const before = old.status?.qosClass;
    if (before !== undefined && status?.qosClass !== before) {
      errors.invalid('status.qosClass', status?.qosClass, 'field is immutable');
    }
  },
  deletion: {
    graceSeconds,
    mark: (object, { disruption, now }) => {
      if (disruption === undefined) return;
      const { generation } = object.metadata ?? {};
      const observed = generation === undefined ? {} : { observedGeneration: generation };
      const target = {
        type: 'DisruptionTarget',
        status: 'True',
        ...disruption,
        ...observed,
        lastTransitionTime: now,
      };
      const others = object.status?.conditions?.filter(({ type }) => type !== target.type) ?? [];
      object.status = { ...object.status, conditions: [...others, target] };
    },
  },
  specParts: { ephemeralcontainers: ephemeralContainersPart, resize: podResize },
  columns: podColumns,
  selectableFields: {
    // The name that `spec.nodeName` once had.
    'spec.host': ({ spec }) => spec.nodeName,
    'spec.hostNetwork': ({ spec }) => String(spec.hostNetwork === true),
    'spec.nodeName': ({ spec }) => spec.nodeName,
    'spec.restartPolicy': ({ spec }) => spec.restartPolicy,
    'spec.schedulerName': ({ spec }) => spec.schedulerName,
    'spec.serviceAccountName': ({ spec }) => spec.serviceAccountName,
    'status.nominatedNodeName': ({ status }) => status?.nominatedNodeName,
    'status.phase': ({ status }) => status?.phase,
    'status.podIP': ({ status }) => status?.podIP,
    // Kubernetes accepts this field and gives it no value.
    'status.podIPs': () => '',
  },
});

const defaultGraceSeconds = 30;

/** A pod that is unscheduled or in a terminal phase needs no grace period. */
function graceSeconds({ metadata, spec, status }: Pod, requested: Int64 | undefined): Int64 {
  if ((spec.nodeName ?? '') === '' || isFinalPhase(status?.phase)) return 0;
  const seconds =
    requested ?? metadata.deletionGracePeriodSeconds ?? spec.terminationGracePeriodSeconds ?? defaultGraceSeconds;
  return seconds < 0 ? 1 : seconds;
}
