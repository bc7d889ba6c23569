import { type PodTemplateSpec, podTemplateSpec } from '../../core/v1/pod-template.ts';
import { type LabelSelector, labelSelector } from '../../meta/v1/label-selector.ts';
import { required } from '../../schema/field.ts';
import { flag, int32, intOrString, nested, text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { fillDeploymentStrategy } from './deployment-defaults.ts';
import { checkDeploymentSpec, checkDeploymentStrategy } from './workload-validation.ts';

export interface RollingUpdateDeployment {
  readonly maxUnavailable?: number | string;
  readonly maxSurge?: number | string;
}

const rollingUpdateDeployment: Message<RollingUpdateDeployment> = message({
  name: 'apps.v1.RollingUpdateDeployment',
  description: 'Limits on the number of pods that a rolling update replaces at once.',
  fields: {
    maxUnavailable: intOrString(1, 'The maximum number or percentage (rounded down) of unavailable pods.', {
      keepZero: true,
      default: '25%',
    }),
    maxSurge: intOrString(2, 'The maximum number or percentage (rounded up) of pods above the desired count.', {
      keepZero: true,
      default: '25%',
    }),
  },
});

export interface DeploymentStrategy {
  readonly type?: string;
  readonly rollingUpdate?: RollingUpdateDeployment;
}

const deploymentStrategy: Message<DeploymentStrategy> = message({
  name: 'apps.v1.DeploymentStrategy',
  description: 'The strategy for replacing old pods with new ones.',
  fields: {
    type: text(1, 'RollingUpdate replaces pods gradually. Recreate terminates all old pods first.', {
      default: 'RollingUpdate',
      values: ['Recreate', 'RollingUpdate'],
    }),
    rollingUpdate: nested(2, 'Parameters for the RollingUpdate strategy.', rollingUpdateDeployment),
  },
  fill: fillDeploymentStrategy,
  check: checkDeploymentStrategy,
});

export interface DeploymentSpec {
  readonly replicas?: number;
  readonly selector: LabelSelector;
  readonly template: PodTemplateSpec;
  readonly strategy?: DeploymentStrategy;
  readonly minReadySeconds?: number;
  readonly revisionHistoryLimit?: number;
  readonly paused?: boolean;
  readonly progressDeadlineSeconds?: number;
}

export const deploymentSpec: Message<DeploymentSpec> = message({
  name: 'apps.v1.DeploymentSpec',
  description: 'The desired state of a Deployment.',
  fields: {
    replicas: int32(1, 'The desired number of pods.', { keepZero: true, default: 1, min: 0 }),
    selector: required(
      nested(2, 'A label selector for the managed pods.', labelSelector, { immutable: true, staysAbsent: true }),
    ),
    template: required(nested(3, 'The template for new pods.', podTemplateSpec)),
    strategy: nested(4, 'The strategy for replacing old pods.', deploymentStrategy, {
      patchStrategy: 'retainKeys',
      default: {},
    }),
    minReadySeconds: int32(5, 'Seconds that a pod must be ready before it counts as available.', { min: 0 }),
    revisionHistoryLimit: int32(6, 'The number of old ReplicaSets to keep for rollbacks.', {
      keepZero: true,
      default: 10,
      min: 0,
    }),
    paused: flag(7, 'Whether rollouts are paused. Template changes take effect after resuming.'),
    progressDeadlineSeconds: int32(9, 'Seconds without progress after which a rollout counts as failed.', {
      keepZero: true,
      default: 600,
      min: 0,
    }),
  },
  check: checkDeploymentSpec,
});
