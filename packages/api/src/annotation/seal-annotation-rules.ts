import { type AnnotationRule, kept, state } from './annotation-rule.ts';

/** The admission step `sealMarks` reserves them for servers on a Namespace. */
export const sealRules: readonly AnnotationRule[] = [
  kept('berth.dev/sealed', ['Namespace'], 'The namespace is [sealed](sealed-namespaces.md). Only servers write it.'),
  state(
    'berth.dev/copy-of',
    ['ConfigMap', 'Secret', 'ServiceAccount', 'Namespace'],
    'The deleted object of which this is a copy. On a Namespace: the StackCopy that owns it, which only servers write.',
  ),
];
