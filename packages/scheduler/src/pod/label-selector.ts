import { type LabelRequirement, type LabelSelector, labelSelectorTerms, matchesLabels } from '@berth/api';

/** A compiled label selector. Selectors with equal keys match the same labels. */
export interface CompiledSelector {
  readonly key: string;
  matches(labels: Readonly<Record<string, string>>): boolean;
}

/** An absent selector matches nothing, and an empty one matches everything. `extra` adds further requirements. */
export function compileSelector(
  selector: LabelSelector | undefined,
  extra: readonly LabelRequirement[] = [],
): CompiledSelector {
  const requirements = [...labelSelectorTerms(selector), ...extra].sort((left, right) =>
    left.key < right.key ? -1 : left.key > right.key ? 1 : 0,
  );
  return {
    key: JSON.stringify(requirements.map(({ key, operator, values }) => [key, operator, ...values])),
    matches: (labels) => matchesLabels(requirements, labels),
  };
}
