import { required } from '../../schema/field.ts';
import { integers, nested, text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';

interface ExitCodes {
  readonly operator: string;
  readonly values?: readonly number[];
}

const exitCodes: Message<ExitCodes> = message({
  name: 'core.v1.ContainerRestartRuleOnExitCodes',
  description: 'A condition on the exit code of a container.',
  fields: {
    operator: required(text(1, 'Whether the exit code must be one of the values.', { values: ['In', 'NotIn'] })),
    values: integers(2, 'The exit codes.', { listType: 'set', mayRepeat: true, itemsMax: 255 }),
  },
});

export interface ContainerRestartRule {
  readonly action: string;
  readonly exitCodes?: ExitCodes;
}

export const containerRestartRule: Message<ContainerRestartRule> = message({
  name: 'core.v1.ContainerRestartRule',
  description: 'What to restart when a container exits with certain codes.',
  fields: {
    action: required(
      text(1, 'Whether this container or all containers of the pod restart.', {
        values: ['Restart', 'RestartAllContainers'],
      }),
    ),
    exitCodes: nested(2, 'The exit codes to which the rule applies.', exitCodes),
  },
  check(rule, errors) {
    if (rule.exitCodes === undefined) errors.required('exitCodes', 'must be specified');
  },
});
