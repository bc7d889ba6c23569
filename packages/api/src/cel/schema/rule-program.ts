import { optionalType } from '../check/cel-type.ts';
import type { DataType } from '../check/data-type.ts';
import { compileExpression, type Program } from '../expression-program.ts';
import { ExpressionError } from '../syntax/expression-error.ts';
import { rulePath } from './rule-path.ts';
import type { RuleSchema, ValidationRule } from './rule-schema.ts';

/** A compiled rule, or its compile error. */
export interface RuleProgram {
  readonly rule: ValidationRule;
  readonly program: Program | { readonly error: string };
  readonly message?: Program | { readonly error: string };
  /** The path at which errors are reported, relative to the value. */
  readonly path: readonly string[];
  /** A transition rule uses `oldSelf`, and is skipped if there is no old value. */
  readonly isTransition: boolean;
}

export function ruleProgram(rule: ValidationRule, schema: RuleSchema, data: DataType): RuleProgram {
  const oldSelf = rule.optionalOldSelf === true ? optionalType(data.type) : data.type;
  const variables = { self: data.type, oldSelf };
  const program = compiled(rule.rule, 'bool', 'cel expression must evaluate to a bool', () =>
    compileExpression(rule.rule, variables),
  );
  const text = rule.messageExpression;
  return {
    rule,
    program,
    ...(text === undefined || text === ''
      ? {}
      : {
          message: compiled(text, 'string', 'messageExpression must evaluate to a string', () =>
            compileExpression(text, variables),
          ),
        }),
    path: rulePath(rule.fieldPath ?? '', schema) ?? [],
    isTransition: !('error' in program) && program.uses.has('oldSelf'),
  };
}

function compiled(
  text: string,
  kind: 'bool' | 'string',
  otherwise: string,
  compile: () => Program,
): Program | { readonly error: string } {
  try {
    const program = compile();
    return program.type.kind === kind ? program : { error: otherwise };
  } catch (error) {
    if (!(error instanceof ExpressionError)) throw error;
    return { error: `compilation failed: ${error.message}\n | ${text.split('\n')[0]}` };
  }
}
