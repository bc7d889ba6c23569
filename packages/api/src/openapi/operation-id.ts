import type { Kind } from '../kind/kind.ts';

/** The inputs of an operation ID, besides the kind. */
export interface OperationPlace {
  readonly action: string;
  /** A list over all namespaces. */
  readonly isEverywhere?: boolean;
  readonly subresource?: string;
}

const verbs: Readonly<Record<string, string>> = {
  deletecollection: 'delete',
  get: 'read',
  post: 'create',
  put: 'replace',
};

/** `readCoreV1NamespacedPodLog`, as in Kubernetes' documents: unique among all kinds. */
export function operationId(kind: Kind, { action, isEverywhere = false, subresource = '' }: OperationPlace): string {
  const collection = action === 'deletecollection' ? 'Collection' : '';
  const scope = kind.namespaced && !isEverywhere ? 'Namespaced' : '';
  const end = isEverywhere ? 'ForAllNamespaces' : capital(subresource);
  const group = groupWords(kind).map(capital).join('');
  return `${verbs[action] ?? action}${group}${capital(kind.version)}${collection}${scope}${kind.kind}${end}`;
}

/** E.g. `apps_v1`. Client generators create one class per tag. */
export function operationTag(kind: Kind): string {
  const [first = '', ...rest] = groupWords(kind);
  return `${first}${rest.map(capital).join('')}_${kind.version}`;
}

function groupWords({ group }: Kind): readonly string[] {
  return group === '' ? ['core'] : group.replace(/\.k8s\.io$/, '').split(/[.-]/);
}

function capital(word: string): string {
  return word.charAt(0).toUpperCase() + word.slice(1);
}
