import { filled } from '../../schema/field.ts';
import { text, time } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';

/** The condition of kinds that are older than `meta.v1.Condition`. Its reason and message are optional. */
export interface BasicCondition {
  readonly type: string;
  readonly status: string;
  readonly lastTransitionTime?: string;
  readonly reason?: string;
  readonly message?: string;
}

/** Builds the condition message of a workload, such as `DaemonSet` in the package `apps.v1`. */
export function workloadCondition(packageName: string, kind: string, exampleType?: string): Message<BasicCondition> {
  return message({
    name: `${packageName}.${kind}Condition`,
    description: `A condition of a ${kind}.`,
    fields: {
      type: filled(text(1, `The type of the condition${exampleType === undefined ? '' : `, e.g. ${exampleType}`}.`)),
      status: filled(text(2, 'The status of the condition: True, False or Unknown.')),
      lastTransitionTime: time(3, 'The time at which the status last changed.'),
      reason: text(4, 'A machine-readable reason in CamelCase.'),
      message: text(5, 'A human-readable explanation.'),
    },
  });
}
