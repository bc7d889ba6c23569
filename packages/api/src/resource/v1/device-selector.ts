import { ExpressionError } from '../../cel/syntax/expression-error.ts';
import { parseExpression } from '../../cel/syntax/expression-parser.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { required } from '../../schema/field.ts';
import { nested, text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';

export interface CELDeviceSelector {
  readonly expression: string;
}

const celDeviceSelector: Message<CELDeviceSelector> = message({
  name: 'resource.v1.CELDeviceSelector',
  description: 'Selects devices with a CEL expression.',
  fields: {
    expression: required(
      text(1, 'True for matching devices, e.g. device.driver == "gpu.example.com".', { bytesMax: 10 * 2 ** 10 }),
    ),
  },
  check: ({ expression }, errors) => checkSyntax(expression, errors),
});

/** Checks only the syntax: drivers define attributes that are unknown here. */
function checkSyntax(expression: string, errors: FieldErrorList): void {
  try {
    parseExpression(expression);
  } catch (error) {
    if (!(error instanceof ExpressionError)) throw error;
    errors.invalid('expression', expression, `compilation failed: ${error.message}`);
  }
}

export interface DeviceSelector {
  readonly cel?: CELDeviceSelector;
}

export const deviceSelector: Message<DeviceSelector> = message({
  name: 'resource.v1.DeviceSelector',
  description: 'A criterion that a device must meet.',
  fields: {
    cel: nested(1, 'A CEL expression that selects devices.', celDeviceSelector),
  },
  check({ cel }, errors) {
    if (cel === undefined) errors.required('cel');
  },
});
