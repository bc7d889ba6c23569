import { type AnnotationRule, anyText } from './annotation-rule.ts';

function rule(key: string, kinds: readonly string[], effect: string): AnnotationRule {
  return { key, kinds, effect, schema: anyText(), onInvalid: 'warn', setBy: 'writer' };
}

const parents = ['Secret', 'ConfigMap'];

/** The annotations that `berth apply --prune` reads. */
export const applySetRules: readonly AnnotationRule[] = [
  rule(
    'applyset.kubernetes.io/tooling',
    parents,
    'The tool that manages the [ApplySet](../applications/deploy-from-ci.md#pruning).',
  ),
  rule('applyset.kubernetes.io/contains-group-kinds', parents, 'The kinds among which pruning looks for members.'),
  rule('applyset.kubernetes.io/additional-namespaces', parents, 'The other namespaces in which it looks for them.'),
  rule('meta.helm.sh/release-name', [], 'The object belongs to Helm, so `berth apply --prune` keeps it.'),
  rule('helm.sh/resource-policy', [], 'With `keep`, pruning keeps the object.'),
  rule('kustomize.toolkit.fluxcd.io/prune', [], 'With `disabled`, pruning keeps the object.'),
  rule('argocd.argoproj.io/sync-options', [], 'With `Prune=false` or `Prune=confirm`, pruning keeps the object.'),
];
