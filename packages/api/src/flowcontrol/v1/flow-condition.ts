import { text, time } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';

/** Unlike in `meta.v1.Condition`, all fields are optional. */
export interface FlowCondition {
  readonly type?: string;
  readonly status?: string;
  readonly lastTransitionTime?: string;
  readonly reason?: string;
  readonly message?: string;
}

/** Builds the condition message, which has a different name in each of the two kinds. */
export function flowCondition(name: string): Message<FlowCondition> {
  return message({
    name,
    description: 'A status condition.',
    fields: {
      type: text(1, 'The type of the condition.'),
      status: text(2, 'The status of the condition: True, False or Unknown.'),
      lastTransitionTime: time(3, 'The time at which the status last changed.'),
      reason: text(4, 'A machine-readable reason in CamelCase.'),
      message: text(5, 'A human-readable explanation.'),
    },
  });
}
