import { type ObjectMeta, objectMeta } from '../../meta/v1/object-meta.ts';
import { nested } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { type PodSpec, podSpec } from './pod-spec.ts';
import { warnOfPodAnnotations } from './pod-warnings.ts';

export interface PodTemplateSpec {
  readonly metadata?: ObjectMeta;
  readonly spec?: PodSpec;
}

export const podTemplateSpec: Message<PodTemplateSpec> = message({
  name: 'core.v1.PodTemplateSpec',
  description: 'A template for creating pods.',
  fields: {
    metadata: nested(1, 'Labels and annotations of the pods.', objectMeta, { default: {} }),
    spec: nested(2, 'The spec of the pods.', podSpec, { default: { containers: [] } }),
  },
  check({ spec }, errors) {
    if (spec?.ephemeralContainers !== undefined)
      errors.forbidden('spec.ephemeralContainers', 'ephemeral containers not allowed in pod template');
  },
  warn: warnOfPodAnnotations,
});
