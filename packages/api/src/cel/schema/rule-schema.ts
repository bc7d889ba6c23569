import type { Int64 } from '../../schema/int64.ts';

/** One entry of `x-kubernetes-validations`. */
export interface ValidationRule {
  readonly rule: string;
  readonly message?: string;
  readonly messageExpression?: string;
  readonly reason?: string;
  readonly fieldPath?: string;
  readonly optionalOldSelf?: boolean;
}

/** What rules need to know of a structural schema (`JSONSchemaProps` of a CustomResourceDefinition). */
export interface RuleSchema {
  readonly type?: string;
  readonly nullable?: boolean;
  readonly format?: string;
  readonly properties?: Readonly<Record<string, RuleSchema>>;
  readonly additionalProperties?: boolean | RuleSchema;
  readonly items?: RuleSchema;
  readonly required?: readonly string[];
  readonly enum?: readonly unknown[];
  readonly default?: unknown;
  readonly maxLength?: Int64;
  readonly maxItems?: Int64;
  readonly maxProperties?: Int64;
  readonly allOf?: readonly RuleSchema[];
  readonly 'x-kubernetes-int-or-string'?: boolean;
  readonly 'x-kubernetes-embedded-resource'?: boolean;
  readonly 'x-kubernetes-list-type'?: string;
  readonly 'x-kubernetes-list-map-keys'?: readonly string[];
  readonly 'x-kubernetes-validations'?: readonly ValidationRule[];
}

/** The schema of the values of a map. */
export function valueSchema({ additionalProperties }: RuleSchema): RuleSchema | undefined {
  return typeof additionalProperties === 'object' ? additionalProperties : undefined;
}
