import { resourceNameError } from '../../core/v1/resource-validation.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { parseQuantity } from '../../quantity/quantity.ts';
import type { WarningList } from '../../schema/field-warnings.ts';
import type { Draft } from '../../schema/message.ts';
import type { HorizontalPodAutoscaler, HorizontalPodAutoscalerSpec } from './horizontal-pod-autoscaler.ts';
import type { MetricSpec, MetricTarget } from './metric.ts';
import type { MetricStatus, MetricValueStatus } from './metric-status.ts';

/** Sets the default metric: 80% of the requested CPU. */
export function fillAutoscaler(spec: Draft<HorizontalPodAutoscalerSpec>): void {
  if ((spec.metrics?.length ?? 0) === 0)
    spec.metrics = [
      { type: 'Resource', resource: { name: 'cpu', target: { type: 'Utilization', averageUtilization: 80 } } },
    ];
}

export function checkAutoscaler(
  { maxReplicas, metrics = [], minReplicas = 1 }: HorizontalPodAutoscalerSpec,
  errors: FieldErrorList,
): void {
  if (maxReplicas < minReplicas)
    errors.invalid('maxReplicas', maxReplicas, 'must be greater than or equal to `minReplicas`');
  // With zero replicas, only an Object or External metric can trigger a scale-up.
  if (minReplicas !== 0 || metrics.some(({ type }) => type === 'Object' || type === 'External')) return;
  errors.invalid('minReplicas', minReplicas, 'must be greater than or equal to 1');
  errors.forbidden(
    'metrics',
    'must specify at least one Object or External metric to support scaling to zero replicas',
  );
}

/** Kubernetes rejects these references since 1.34. */
export function warnOfAutoscaler(
  { metrics = [], scaleTargetRef }: HorizontalPodAutoscalerSpec,
  warnings: WarningList,
): void {
  const check = (field: string, form: RegExp, apiVersion = ''): void => {
    if (!form.test(apiVersion))
      warnings.add(
        `${field}.apiVersion`,
        `Kubernetes rejects ${JSON.stringify(apiVersion)}; expected GROUP/VERSION, such as apps/v1`,
      );
  };
  const [anyGroup, namedGroup] = [/^[^/]*(?:\/[^/]*)?$/, /^[^/]+\/[^/]*$/];
  check(
    'scaleTargetRef',
    scaleTargetRef.kind === 'ReplicationController' ? anyGroup : namedGroup,
    scaleTargetRef.apiVersion,
  );
  for (const [index, { object }] of metrics.entries())
    check(`metrics[${index}].object.describedObject`, anyGroup, object?.describedObject.apiVersion);
}

/** In the order in which Kubernetes validates them. */
const sources = ['object', 'external', 'pods', 'resource', 'containerResource'] as const;

export function checkMetric(metric: MetricSpec, errors: FieldErrorList): void {
  const present = sources.filter((name) => metric[name] !== undefined);
  const [first, ...others] = present;
  for (const name of others) errors.discard(name);
  if (first !== undefined) errors.within(first, () => checkSource(metric, first, errors));
  const wanted = sources.find((name) => `${name.charAt(0).toUpperCase()}${name.slice(1)}` === metric.type);
  if (wanted === undefined) return;
  if (metric[wanted] === undefined) errors.required(wanted, 'must populate information for the given metric source');
  if (present.length < 2) return;
  for (const name of present) if (name !== wanted) errors.forbidden(name, 'must populate the given metric source only');
}

/** Which fields of a target a source can use, and whether it may have both. */
const targetFields = {
  object: { fields: ['averageValue', 'value'], both: true },
  external: { fields: ['averageValue', 'value'], both: false },
  pods: { fields: ['averageValue'], both: true },
  resource: { fields: ['averageUtilization', 'averageValue'], both: false },
  containerResource: { fields: ['averageUtilization', 'averageValue'], both: false },
} as const;

function checkSource(metric: MetricSpec, source: (typeof sources)[number], errors: FieldErrorList): void {
  const { fields, both } = targetFields[source];
  const set = fields.filter((field) => metric[source]?.target[field] !== undefined);
  if (set.length === 0) errors.required(`target.${fields[0]}`, `must set ${fields.join(' or ')}`);
  if (set.length > 1 && !both) errors.forbidden(`target.${set[1]}`, `may not set both ${fields.join(' and ')}`);
  const name = source === 'containerResource' ? (metric[source]?.name ?? '') : '';
  if (name !== '') errors.invalidIf('name', name, resourceNameError(name));
}

export function checkMetricTarget(target: MetricTarget, errors: FieldErrorList): void {
  for (const field of ['value', 'averageValue'] as const)
    if (parseQuantity(target[field] ?? '1').nanos <= 0n) errors.invalid(field, target[field], 'must be positive');
}

interface MetricText {
  readonly name: string;
  readonly target?: MetricTarget;
  readonly current?: MetricValueStatus;
}

const displayedMetricsMax = 2;

/** `cpu: 35%/80%`, as `kubectl get` shows it. Only resources are shown with their names. */
export function metricTexts({ spec, status }: HorizontalPodAutoscaler): string {
  const now = status?.currentMetrics ?? [];
  const texts = (spec.metrics ?? []).map((metric) => {
    const source = sourceOf(metric);
    const current = now.map((each) => sourceOf(each)).find((each) => each?.name === source?.name)?.current;
    const values = `${valueText(current)}/${valueText(source?.target)}`;
    if (metric.type.endsWith('Resource')) return `${source?.name}: ${values}`;
    return metric.type !== 'Pods' && source?.target?.averageValue !== undefined ? `${values} (avg)` : values;
  });
  const more = texts.length > displayedMetricsMax ? ` + ${texts.length - displayedMetricsMax} more...` : '';
  return texts.length === 0 ? '<none>' : texts.slice(0, displayedMetricsMax).join(', ') + more;
}

function fieldOf(type: string): 'resource' | 'containerResource' | 'pods' | 'object' | 'external' {
  const field = `${type.charAt(0).toLowerCase()}${type.slice(1)}`;
  return field === 'containerResource' || field === 'pods' || field === 'object' || field === 'external'
    ? field
    : 'resource';
}

function sourceOf(metric: MetricSpec | MetricStatus): MetricText | undefined {
  const source = metric[fieldOf(metric.type)];
  if (source === undefined) return undefined;
  const name = 'metric' in source ? source.metric.name : source.name;
  return 'target' in source ? { name, target: source.target } : { name, current: source.current };
}

function valueText(value: MetricValueStatus | MetricTarget | undefined): string {
  if (value?.averageUtilization !== undefined) return `${value.averageUtilization}%`;
  return value?.averageValue ?? value?.value ?? '<unknown>';
}
