import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { filled, required } from '../../schema/field.ts';
import { integers, list, nested, text } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { qualifiedName } from '../../schema/text-formats.ts';
import type { JobSpec } from './job-spec.ts';

export interface PodFailurePolicyOnExitCodesRequirement {
  readonly containerName?: string;
  readonly operator: string;
  readonly values: readonly number[];
}

const podFailurePolicyOnExitCodesRequirement: Message<PodFailurePolicyOnExitCodesRequirement> = message({
  name: 'batch.v1.PodFailurePolicyOnExitCodesRequirement',
  description: 'Matches pod failures by container exit code.',
  fields: {
    containerName: text(1, 'Checks only the container with this name.', { keepZero: true }),
    operator: required(text(2, 'Whether the exit code must be in or not in values.', { values: ['In', 'NotIn'] })),
    values: required(integers(3, 'The exit codes.', { listType: 'set', itemsMax: 255 })),
  },
});

export interface PodFailurePolicyOnPodConditionsPattern {
  readonly type: string;
  readonly status: string;
}

const podFailurePolicyOnPodConditionsPattern: Message<PodFailurePolicyOnPodConditionsPattern> = message({
  name: 'batch.v1.PodFailurePolicyOnPodConditionsPattern',
  description: 'Matches pod failures by pod condition.',
  fields: {
    type: required(text(1, 'The type of the condition.', { format: qualifiedName })),
    status: filled(text(2, 'The status of the condition.', { default: 'True', values: ['False', 'True', 'Unknown'] })),
  },
  fill(pattern) {
    if (pattern.status === '') pattern.status = 'True';
  },
});

export interface PodFailurePolicyRule {
  readonly action: string;
  readonly onExitCodes?: PodFailurePolicyOnExitCodesRequirement;
  readonly onPodConditions?: readonly PodFailurePolicyOnPodConditionsPattern[];
}

const podFailurePolicyRule: Message<PodFailurePolicyRule> = message({
  name: 'batch.v1.PodFailurePolicyRule',
  description: 'The action to take for matching pod failures.',
  fields: {
    action: required(
      text(1, 'Ignore, Count, FailIndex or FailJob.', { values: ['Count', 'FailIndex', 'FailJob', 'Ignore'] }),
    ),
    onExitCodes: nested(2, 'Matches failures with these exit codes.', podFailurePolicyOnExitCodesRequirement),
    onPodConditions: list(3, 'Matches pods with any of these conditions.', podFailurePolicyOnPodConditionsPattern, {
      ...atomicList,
      itemsMax: 20,
    }),
  },
  check: checkFailureRule,
});

export interface PodFailurePolicy {
  readonly rules: readonly PodFailurePolicyRule[];
}

export const podFailurePolicy: Message<PodFailurePolicy> = message({
  name: 'batch.v1.PodFailurePolicy',
  description: 'Rules for handling pod failures. The first matching rule applies.',
  fields: {
    rules: filled(list(1, 'The rules, evaluated in order.', podFailurePolicyRule, { ...atomicList, itemsMax: 20 })),
  },
});

function checkFailureRule({ onExitCodes, onPodConditions = [] }: PodFailurePolicyRule, errors: FieldErrorList): void {
  if (onExitCodes !== undefined && onPodConditions.length > 0)
    errors.invalid('', '', 'specifying both OnExitCodes and OnPodConditions is not supported');
  else if (onExitCodes === undefined && onPodConditions.length === 0)
    errors.invalid('', '', 'specifying one of OnExitCodes and OnPodConditions is required');
  const { operator, values = [] } = onExitCodes ?? {};
  if (operator === 'In' && values.includes(0))
    errors.invalid(`onExitCodes.values[${values.indexOf(0)}]`, 0, 'must not be 0 for the In operator');
  if (values.some((value, index) => value < (values[index - 1] ?? value)))
    errors.invalid('onExitCodes.values', values, 'must be ordered');
}

/** The rules that relate the policy to the rest of the Job. */
export function checkPodFailurePolicy(spec: JobSpec, errors: FieldErrorList): void {
  if (spec.podFailurePolicy === undefined) return;
  const { restartPolicy, containers = [], initContainers = [] } = spec.template.spec ?? {};
  if (restartPolicy !== 'Never')
    errors.invalid(
      'template.spec.restartPolicy',
      restartPolicy,
      'only "Never" is supported when podFailurePolicy is specified',
    );
  if (spec.podReplacementPolicy === 'TerminatingOrFailed')
    errors.unsupported('podReplacementPolicy', spec.podReplacementPolicy, ['Failed']);
  const names = new Set([...containers, ...initContainers].map(({ name }) => name));
  for (const [index, { action, onExitCodes }] of spec.podFailurePolicy.rules.entries()) {
    const [rule, name] = [`podFailurePolicy.rules[${index}]`, onExitCodes?.containerName];
    if (action === 'FailIndex' && spec.backoffLimitPerIndex === undefined)
      errors.invalid(`${rule}.action`, action, 'requires backoffLimitPerIndex');
    if (name !== undefined && !names.has(name))
      errors.invalid(
        `${rule}.onExitCodes.containerName`,
        name,
        'must name a container or init container of the pod template',
      );
  }
}
