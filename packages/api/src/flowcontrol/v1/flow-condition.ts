import { text, time } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';

/** A condition of its own form: all fields may be absent. */
export interface FlowCondition {
  readonly type?: string;
  readonly status?: string;
  readonly lastTransitionTime?: string;
  readonly reason?: string;
  readonly message?: string;
}

/** The condition under the name that each of the two kinds has for it. */
export function flowCondition(name: string): Message<FlowCondition> {
  return message({
    name,
    description: 'An observation.',
    fields: {
      type: text(1, 'What it is about.'),
      status: text(2, 'Whether it holds: True, False or Unknown.'),
      lastTransitionTime: time(3, 'When the state changed last.'),
      reason: text(4, 'Why, as one word.'),
      message: text(5, 'Why, for people.'),
    },
  });
}
