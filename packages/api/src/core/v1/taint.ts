import { required } from '../../schema/field.ts';
import { int64, text, time } from '../../schema/field-builder.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { labelValue, qualifiedName } from '../../schema/text-formats.ts';
import { checkToleration } from './toleration-validation.ts';

export interface Taint {
  readonly key: string;
  readonly value?: string;
  readonly effect: string;
  readonly timeAdded?: string;
}

export const taint: Message<Taint> = message({
  name: 'core.v1.Taint',
  description: 'Repels pods that do not tolerate it from a node.',
  fields: {
    key: required(text(1, "The taint's key.", { format: qualifiedName })),
    value: text(2, "The taint's value.", { format: labelValue }),
    effect: required(
      text(3, 'NoSchedule blocks new pods, PreferNoSchedule avoids them, and NoExecute also evicts running pods.', {
        values: ['NoExecute', 'NoSchedule', 'PreferNoSchedule'],
      }),
    ),
    timeAdded: time(4, 'The time at which the taint was added. Set for NoExecute.'),
  },
});

export interface Toleration {
  readonly key?: string;
  readonly operator?: string;
  readonly value?: string;
  readonly effect?: string;
  readonly tolerationSeconds?: Int64;
}

export const toleration: Message<Toleration> = message({
  name: 'core.v1.Toleration',
  description: 'Allows a pod to run on a node with a matching taint.',
  fields: {
    key: text(1, "The taint's key; empty with Exists means every taint.", { format: qualifiedName }),
    operator: text(2, 'Equal compares the value, Exists does not; absent means Equal.', {
      values: ['Equal', 'Exists'],
    }),
    value: text(3, "The taint's value."),
    effect: text(4, "The taint's effect; empty means every effect.", {
      values: ['NoExecute', 'NoSchedule', 'PreferNoSchedule'],
    }),
    tolerationSeconds: int64(5, 'For NoExecute: seconds until the pod is evicted. If unset, it never is.', {
      keepZero: true,
    }),
  },
  check: checkToleration,
});

/**
 * Whether a toleration matches a taint. An empty key or effect matches any; the operator `Exists` matches any value.
 */
export function tolerates({ effect = '', key = '', operator, value = '' }: Toleration, taint: Taint): boolean {
  if (effect !== '' && effect !== taint.effect) return false;
  if (key !== '' && key !== taint.key) return false;
  return operator === 'Exists' || value === (taint.value ?? '');
}
