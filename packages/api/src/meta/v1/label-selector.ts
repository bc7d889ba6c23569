import { FieldErrorList } from '../../errors/field-error-list.ts';
import { required } from '../../schema/field.ts';
import { list, text, textMap, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { validateFields } from '../../schema/field-validation.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkLabelSelector, checkLabelSelectorRequirement } from './label-selector-validation.ts';

export interface LabelSelectorRequirement {
  readonly key: string;
  readonly operator: string;
  readonly values?: readonly string[];
}

export const labelSelectorRequirement: Message<LabelSelectorRequirement> = message({
  name: 'meta.v1.LabelSelectorRequirement',
  description: 'A requirement on one label.',
  fields: {
    key: required(text(1, "The label's key.")),
    operator: required(
      text(2, 'How the label relates to the values.', { values: ['DoesNotExist', 'Exists', 'In', 'NotIn'] }),
    ),
    values: texts(3, 'One or more values for In and NotIn. Empty for Exists and DoesNotExist.', atomicList),
  },
  check: checkLabelSelectorRequirement,
});

export interface LabelSelector {
  readonly matchLabels?: Readonly<Record<string, string>>;
  readonly matchExpressions?: readonly LabelSelectorRequirement[];
}

export const labelSelector: Message<LabelSelector> = message({
  name: 'meta.v1.LabelSelector',
  description:
    'Selects objects whose labels meet all requirements. An empty selector matches all objects; an absent one matches none.',
  atomic: true,
  fields: {
    matchLabels: textMap(1, 'Labels that must have exactly these values.'),
    matchExpressions: list(2, 'Set-based label requirements.', labelSelectorRequirement, atomicList),
  },
  check: checkLabelSelector,
});

/** Whether the selector passes validation. */
export function isValidSelector(selector: LabelSelector): boolean {
  const errors = new FieldErrorList();
  validateFields(labelSelector, selector, errors);
  return errors.errors.length === 0;
}
