import { withClaimDefaults } from '../../core/v1/pod-defaults.ts';
import type { PodTemplateSpec } from '../../core/v1/pod-template.ts';
import { checkTemplateLabels } from '../../core/v1/template-validation.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { isValidSelector } from '../../meta/v1/label-selector.ts';
import type { ObjectMeta } from '../../meta/v1/object-meta.ts';
import { deepEqual } from '../../schema/deep-equal.ts';
import type { Draft } from '../../schema/message.ts';
import { matchesLabels } from '../../selector/label-requirement.ts';
import { labelSelectorTerms } from '../../selector/label-selector-match.ts';
import { checkDnsLabel } from '../../text/name-format.ts';
import type { Job } from './job.ts';
import type { JobSpec } from './job-spec.ts';
import { checkPodFailurePolicy } from './pod-failure-policy.ts';
import { checkSuccessPolicy } from './success-policy.ts';

const defaultBackoffLimit = 6;
const int32Max = 2_147_483_647;
/** The status lists indexes, so their number is limited to keep the object small. */
const indexesMax = 100_000;
const indexesMaxWithManyCompletions = 10_000;

/**
 * Sets the defaults of a Job. CronJob templates get none: a `parallelism` added later must not be combined with a
 * defaulted `completions: 1`.
 */
export function fillJob({ spec }: Draft<Job>): void {
  if (spec.completions === undefined && spec.parallelism === undefined) spec.completions = 1;
  spec.parallelism ??= 1;
  spec.backoffLimit ??= spec.backoffLimitPerIndex === undefined ? defaultBackoffLimit : int32Max;
  spec.podReplacementPolicy ??= spec.podFailurePolicy === undefined ? 'TerminatingOrFailed' : 'Failed';
  spec.completionMode ??= 'NonIndexed';
  spec.suspend ??= false;
  spec.manualSelector ??= false;
}

/** Validation shared by Jobs and the Job templates of CronJobs. */
export function checkJobSpec(spec: JobSpec, errors: FieldErrorList): void {
  const restartPolicy = spec.template.spec?.restartPolicy;
  if (restartPolicy !== 'Never' && restartPolicy !== 'OnFailure')
    errors.unsupported('template.spec.restartPolicy', restartPolicy, ['OnFailure', 'Never']);
  if (spec.maxFailedIndexes !== undefined && spec.backoffLimitPerIndex === undefined)
    errors.required('backoffLimitPerIndex', 'when maxFailedIndexes is specified');
  checkPodFailurePolicy(spec, errors);
  if (spec.completionMode === 'Indexed') {
    checkIndexes(spec, errors);
    checkSuccessPolicy(spec, errors);
    return;
  }
  errors.discard('successPolicy');
  for (const field of ['backoffLimitPerIndex', 'maxFailedIndexes', 'successPolicy'] as const)
    if (spec[field] !== undefined) errors.invalid(field, spec[field], 'requires indexed completion mode');
}

function checkIndexes(spec: JobSpec, errors: FieldErrorList): void {
  const { completions, maxFailedIndexes, backoffLimitPerIndex } = spec;
  if (completions === undefined) errors.required('completions', 'when completion mode is Indexed');
  else if (maxFailedIndexes !== undefined && maxFailedIndexes > completions)
    errors.invalid('maxFailedIndexes', maxFailedIndexes, 'must be less than or equal to completions');
  const hasMany = (completions ?? 0) > indexesMax && backoffLimitPerIndex !== undefined;
  const when = hasMany
    ? `completions is above ${indexesMax} and backoffLimitPerIndex is set`
    : 'completion mode is Indexed';
  if (hasMany && maxFailedIndexes === undefined) errors.required('maxFailedIndexes', `when ${when}`);
  const most = hasMany ? indexesMaxWithManyCompletions : indexesMax;
  for (const field of ['parallelism', 'maxFailedIndexes'] as const)
    if ((spec[field] ?? 0) > most)
      errors.invalid(field, spec[field], `must be less than or equal to ${most} when ${when}`);
}

const uidLabel = 'batch.kubernetes.io/controller-uid';

function generatedLabels({ name = '', uid = '' }: Pick<ObjectMeta, 'name' | 'uid'>): Record<string, string> {
  return { [uidLabel]: uid, 'batch.kubernetes.io/job-name': name, 'controller-uid': uid, 'job-name': name };
}

/** Unless `manualSelector` is set, a Job selects its pods by its UID, which is unique. */
export function generateJobSelector({ metadata, spec }: Draft<Job>): void {
  if (spec.manualSelector === true) return;
  const { template, selector } = spec;
  template.metadata = { ...template.metadata, labels: { ...generatedLabels(metadata), ...template.metadata?.labels } };
  spec.selector = { ...selector, matchLabels: { [uidLabel]: metadata.uid ?? '', ...selector?.matchLabels } };
}

/** A Job without labels gets those of its pods. */
export function takeTemplateLabels({ metadata, spec }: Draft<Job>): void {
  const labels = spec.template.metadata?.labels;
  if (metadata.labels === undefined && labels !== undefined) metadata.labels = { ...labels };
}

/** The selector must select the pods of this Job, and a generated one no others. */
export function checkJobSelector({ metadata, spec }: Job, errors: FieldErrorList): void {
  const { selector, template } = spec;
  if (selector === undefined) errors.required('spec.selector');
  else if (!isValidSelector(selector)) return;
  errors.within('spec', () => checkTemplateLabels(selector, template, errors));
  // Without a uid the Job is checked before any server has seen it.
  if (spec.manualSelector === true || selector === undefined || metadata.uid === undefined) return;
  const labels = generatedLabels(metadata);
  for (const [key, value] of Object.entries(labels)) {
    const [field, found] = [`spec.template.metadata.labels[${key}]`, template.metadata?.labels?.[key]];
    if (found !== value) errors.invalid(field, found ?? '', `must be '${value}', or absent when the Job is created`);
  }
  if (!matchesLabels(labelSelectorTerms(selector), labels))
    errors.invalid('spec.selector', selector, '`selector` not auto-generated; leave it out, or set `manualSelector`');
}

/** The pods of an indexed Job have the host names `NAME-INDEX`. */
export function checkIndexedJobName({ metadata: { name = '' }, spec }: Job, errors: FieldErrorList): void {
  const { completions = 0, completionMode } = spec;
  const hostname = `${name}-${completions - 1}`;
  if (completionMode === 'Indexed' && completions > 0 && checkDnsLabel(hostname) !== undefined)
    errors.invalid('metadata.name', name, `the host name of the last pod, ${hostname}, must be a DNS label`);
}

const immutableFields = [
  'selector',
  'completionMode',
  'podFailurePolicy',
  'backoffLimitPerIndex',
  'managedBy',
  'successPolicy',
] as const;

/**
 * The completions of an indexed Job can change together with the parallelism. The scheduling fields can change while a
 * Job is suspended, and the resources of its containers once it also has no active pods.
 */
export function checkJobUpdate({ spec }: Job, { spec: before, status }: Job, errors: FieldErrorList): void {
  const isElastic = spec.completionMode === 'Indexed' && spec.completions === spec.parallelism;
  if (spec.completions !== before.completions && !isElastic)
    errors.invalid('spec.completions', spec.completions, 'field is immutable');
  for (const field of immutableFields)
    if (!deepEqual(spec[field], before[field])) errors.invalid(`spec.${field}`, spec[field], 'field is immutable');
  const isIdle = (status?.active ?? 0) === 0;
  const hasStopped = isIdle && status?.conditions?.some((each) => each.type === 'Suspended' && each.status === 'True');
  const isWaiting = before.suspend === true && (status?.startTime === undefined || hasStopped === true);
  const sized = (containers: readonly object[] | undefined) =>
    isWaiting && isIdle ? containers?.map((each) => ({ ...each, resources: undefined })) : containers;
  const fixed = (template: PodTemplateSpec): object => {
    const part = isWaiting ? withoutPlacement(template) : template;
    const { containers, initContainers, volumes } = template.spec ?? {};
    const compared = { containers: sized(containers), initContainers: sized(initContainers) };
    return { ...part, spec: { ...part.spec, ...compared, volumes: volumes?.map(withClaimDefaults) } };
  };
  if (!deepEqual(fixed(spec.template), fixed(before.template)))
    errors.invalid('spec.template', '', 'field is immutable');
}

/** Removes the fields that a queue such as Kueue may change before it lets a Job start. */
function withoutPlacement({ metadata, spec }: PodTemplateSpec): { readonly metadata: object; readonly spec: object } {
  return {
    metadata: { ...metadata, labels: undefined, annotations: undefined },
    spec: {
      ...spec,
      affinity: { ...spec?.affinity, nodeAffinity: undefined },
      nodeSelector: undefined,
      tolerations: undefined,
      schedulingGates: undefined,
    },
  };
}
