import { dockerBehaviorAnnotation } from '../core/v1/docker-behavior.ts';
import { type AnnotationRule, oneOf, state } from './annotation-rule.ts';

/** The annotations with which the objects of a stack behave as they do under Docker Compose. */
export const dockerRules: readonly AnnotationRule[] = [
  {
    key: dockerBehaviorAnnotation,
    kinds: ['Pod'],
    schema: oneOf('true'),
    effect: 'The containers restart, resolve names and get their variables as in Docker. Stacks set it.',
    onInvalid: 'refuse',
    setBy: 'writer',
  },
  state(
    'berth.dev/image-facts',
    ['Deployment', 'StatefulSet', 'DaemonSet', 'Job'],
    'The `VOLUME`s, ports and `HEALTHCHECK` that `berth stack deploy` found in the images.',
  ),
];
