import type { PodCheck } from '../pod-security/pod-check.ts';
import { checkQualifiedName } from '../text/name-format.ts';

/** The valid values of an annotation. */
export interface AnnotationSchema {
  /** For the manual, in Markdown. */
  readonly description: string;
  /** Returns an error of the form "must be …", or undefined if the value is valid. */
  validate(value: string): string | undefined;
}

/** An annotation that makes a server, a controller, the scheduler or an agent act. */
export interface AnnotationRule {
  /** A key that ends in `/` is a prefix, followed by a container name. */
  readonly key: string;
  /** The prefix is followed by a volume name instead. */
  readonly isPerVolume?: true;
  /** The kinds on which it has an effect. `Pod` includes the pod templates of workloads. */
  readonly kinds: readonly string[];
  /** For the manual, in Markdown. */
  readonly effect: string;
  readonly schema: AnnotationSchema;
  /** `warn` is for values that Kubernetes or a released version accepts and ignores. */
  readonly onInvalid: 'refuse' | 'warn';
  /**
   * - `writer`: anyone who may write the object.
   * - `controller`: Berth writes it. Writers may too, as when they restore a backup; it affects only their own objects.
   * - `binding`: a write to `pods/binding`, or an administrator.
   * - `administrator`: a user with the permission `override` on `annotations.berth.dev`.
   */
  readonly setBy: 'writer' | 'controller' | 'binding' | 'administrator';
  /** It stays when a client's write drops it. With `unless-named`, `kubectl annotate KEY-` still removes it. */
  readonly kept?: 'always' | 'unless-named';
  /** Once the pod has the named container, only an administrator may add, change or remove the annotation. */
  readonly isImmutable?: true;
  /** What the Pod Security levels `baseline` and `restricted` allow. */
  readonly podSecurity?: { readonly allowed: string; readonly checks: readonly PodCheck[] };
}

/** State that a controller writes. */
export function state(key: string, kinds: readonly string[], effect: string): AnnotationRule {
  return { key, kinds, effect, schema: anyText(), onInvalid: 'warn', setBy: 'controller' };
}

/** State that clients cannot remove. */
export function kept(key: string, kinds: readonly string[], effect: string): AnnotationRule {
  return { ...state(key, kinds, effect), kept: 'always' };
}

export function anyText(description = 'any text'): AnnotationSchema {
  return { description, validate: () => undefined };
}

export function oneOf(...values: readonly string[]): AnnotationSchema {
  return {
    description: values.map((value) => `\`${value}\``).join(', '),
    validate: (value) =>
      values.includes(value) ? undefined : `must be ${values.map((each) => `"${each}"`).join(' or ')}`,
  };
}

export function integer(least: number, most: number): AnnotationSchema {
  const description = `an integer from ${least} to ${most}`;
  const isValid = (value: string) => /^-?\d+$/.test(value) && Number(value) >= least && Number(value) <= most;
  return { description, validate: (value) => (isValid(value) ? undefined : `must be ${description}`) };
}

export function matching(pattern: RegExp, description: string): AnnotationSchema {
  return {
    description,
    validate: (value) => (pattern.test(value) ? undefined : `must be ${description.replaceAll('`', '"')}`),
  };
}

export const nodeLabel: AnnotationSchema = {
  description: 'the key of a node label',
  validate(value) {
    const error = checkQualifiedName(value);
    return error === undefined ? undefined : `must be a node label key, e.g. "topology.kubernetes.io/zone": ${error}`;
  },
};
