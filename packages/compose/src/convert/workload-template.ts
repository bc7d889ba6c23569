import type { CronJobSpec, PodTemplateSpec } from '@berth/api';

/** The pod template of a workload. That of a CronJob is part of its Job template. */
export function templateOf({
  spec,
}: {
  readonly spec: CronJobSpec | { readonly template: PodTemplateSpec };
}): PodTemplateSpec {
  return 'jobTemplate' in spec ? (spec.jobTemplate.spec?.template ?? {}) : spec.template;
}
