import { type AnnotationRule, kept, state } from './annotation-rule.ts';
import { canaryAnnotation, canaryError, canaryPreviewAnnotation, previewHeaderError } from './canary.ts';

const orderedDomainsMax = 100;

function domainOrderError(text: string): string | undefined {
  const domains = text.split(',', orderedDomainsMax + 1).map((domain) => domain.trim());
  const isValid =
    domains.length <= orderedDomainsMax &&
    new Set(domains).size === domains.length &&
    domains.every((domain) => /^[A-Za-z0-9][\w.-]{0,62}$/.test(domain));
  return isValid ? undefined : `must be at most ${orderedDomainsMax} different label values, such as "dc-3,dc-1"`;
}

const checked = { onInvalid: 'refuse', setBy: 'writer' } as const;
const revisions = ['ReplicaSet', 'ControllerRevision'];

/** The annotations of the steps of a rollout: its dry run and deadline, canary steps and zone steps. */
export const rolloutStepRules: readonly AnnotationRule[] = [
  {
    ...checked,
    key: 'berth.dev/upgrade-domain-order',
    kinds: ['Deployment', 'StatefulSet', 'DaemonSet'],
    schema: { description: 'label values, separated by commas', validate: domainOrderError },
    effect: 'These upgrade domains are updated first. The others follow alphabetically.',
  },
  {
    ...checked,
    key: canaryAnnotation,
    kinds: ['Deployment'],
    schema: { description: 'steps such as `5%:2m, 50%:manual`', validate: canaryError },
    effect: 'A new revision gets its traffic [in steps](canary.md).',
  },
  {
    ...checked,
    key: canaryPreviewAnnotation,
    kinds: ['Deployment'],
    schema: { description: '`HEADER=VALUE`', validate: previewHeaderError },
    effect: 'During the steps, the ingress sends requests with this header to the new revision.',
  },
  kept('berth.dev/canary-state', ['ReplicaSet'], "The revision's step, its share and its requests so far."),
  kept('berth.dev/canary-promoted', ['ReplicaSet'], 'The step that a user has promoted, or `all`.'),
  kept('berth.dev/domain-step', revisions, 'The upgrade domain that is being updated.'),
  kept('berth.dev/admission', revisions, 'The dry run of its first pod has `passed`, or why it was refused.'),
  kept('berth.dev/unavailable-since', revisions, 'Since when the new revision has had no available replica.'),
  state('berth.dev/start-domain', ['Pod'], 'The upgrade domain in which the scheduler must place the pod.'),
  state('berth.dev/traffic-split', ['EndpointSlice'], 'The revisions of the endpoints during a canary, with shares.'),
];
