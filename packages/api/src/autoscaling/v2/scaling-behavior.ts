import { required } from '../../schema/field.ts';
import { int32, list, nested, quantity, text } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';

export interface HPAScalingPolicy {
  readonly type: string;
  readonly value: number;
  readonly periodSeconds: number;
}

const hpaScalingPolicy: Message<HPAScalingPolicy> = message({
  name: 'autoscaling.v2.HPAScalingPolicy',
  description: 'Limits how much the replica count can change within a period.',
  fields: {
    type: required(text(1, 'Whether value is a number of pods or a percentage.', { values: ['Percent', 'Pods'] })),
    value: required(int32(2, 'The maximum change within the period.', { min: 1 })),
    periodSeconds: required(int32(3, 'The length of the period, in seconds.', { min: 1, max: 1_800 })),
  },
});

export interface HPAScalingRules {
  readonly stabilizationWindowSeconds?: number;
  readonly selectPolicy?: string;
  readonly policies?: readonly HPAScalingPolicy[];
  readonly tolerance?: string;
}

const hpaScalingRules: Message<HPAScalingRules> = message({
  name: 'autoscaling.v2.HPAScalingRules',
  description: 'The scaling behavior in one direction.',
  fields: {
    stabilizationWindowSeconds: int32(3, 'The most conservative recommendation within this window is used.', {
      keepZero: true,
      min: 0,
      max: 3_600,
    }),
    selectPolicy: text(
      1,
      'Whether to use the policy that allows the largest or smallest change, or to disable scaling.',
      {
        keepZero: true,
        default: 'Max',
        values: ['Disabled', 'Max', 'Min'],
      },
    ),
    policies: list(2, 'Limits on the rate of scaling.', hpaScalingPolicy, { ...atomicList, keepZero: true }),
    tolerance: quantity(4, 'The relative deviation from the target that does not trigger scaling.', { keepZero: true }),
  },
  check({ policies = [] }, errors) {
    if (policies.length === 0) errors.required('policies', 'must specify at least one Policy');
  },
});

export interface HorizontalPodAutoscalerBehavior {
  readonly scaleUp?: HPAScalingRules;
  readonly scaleDown?: HPAScalingRules;
}

export const horizontalPodAutoscalerBehavior: Message<HorizontalPodAutoscalerBehavior> = message({
  name: 'autoscaling.v2.HorizontalPodAutoscalerBehavior',
  description: 'The scaling behavior in both directions.',
  fields: {
    scaleUp: nested(1, 'The rules for scaling up.', hpaScalingRules),
    scaleDown: nested(2, 'The rules for scaling down.', hpaScalingRules),
  },
  fill(behavior) {
    const policy = (type: string, value: number) => ({ type, value, periodSeconds: 15 });
    behavior.scaleUp = {
      stabilizationWindowSeconds: 0,
      policies: [policy('Pods', 4), policy('Percent', 100)],
      ...behavior.scaleUp,
    };
    behavior.scaleDown = { policies: [policy('Percent', 100)], ...behavior.scaleDown };
  },
});
