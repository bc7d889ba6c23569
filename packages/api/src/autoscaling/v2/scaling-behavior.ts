import { required } from '../../schema/field.ts';
import { int32, list, nested, quantity, text } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-facts.ts';
import { type Message, message } from '../../schema/message.ts';

export interface HPAScalingPolicy {
  readonly type: string;
  readonly value: number;
  readonly periodSeconds: number;
}

const hpaScalingPolicy: Message<HPAScalingPolicy> = message({
  name: 'autoscaling.v2.HPAScalingPolicy',
  description: 'How much may change within a time.',
  fields: {
    type: required(text(1, 'Whether value is a number of pods or a share of them.', { values: ['Percent', 'Pods'] })),
    value: required(int32(2, 'How much.', { min: 1 })),
    periodSeconds: required(int32(3, 'Within which time.', { min: 1, max: 1_800 })),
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
  description: 'How fast the number of pods follows in one direction.',
  fields: {
    stabilizationWindowSeconds: int32(3, 'So long the most careful advice counts.', {
      keepZero: true,
      min: 0,
      max: 3_600,
    }),
    selectPolicy: text(1, 'Whether the policy that allows most or least counts.', {
      keepZero: true,
      default: 'Max',
      values: ['Disabled', 'Max', 'Min'],
    }),
    policies: list(2, 'How much may change.', hpaScalingPolicy, { ...atomicList, keepZero: true }),
    tolerance: quantity(4, 'By how much a metric may miss its target without a change.', { keepZero: true }),
  },
  check({ policies = [] }, faults) {
    if (policies.length === 0) faults.required('policies', 'must specify at least one Policy');
  },
});

export interface HorizontalPodAutoscalerBehavior {
  readonly scaleUp?: HPAScalingRules;
  readonly scaleDown?: HPAScalingRules;
}

export const horizontalPodAutoscalerBehavior: Message<HorizontalPodAutoscalerBehavior> = message({
  name: 'autoscaling.v2.HorizontalPodAutoscalerBehavior',
  description: 'How fast the number of pods follows.',
  fields: {
    scaleUp: nested(1, 'When there are to be more.', hpaScalingRules),
    scaleDown: nested(2, 'When there are to be fewer.', hpaScalingRules),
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
