import { dockerBehaviorAnnotation } from '../core/v1/docker-behavior.ts';
import { restartedForAnnotation, restartRequestAnnotation, restartWithAnnotation } from '../core/v1/docker-restarts.ts';
import { type AnnotationRule, matching, oneOf, state } from './annotation-rule.ts';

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
  {
    key: restartRequestAnnotation,
    kinds: ['Pod'],
    schema: matching(/^[a-z0-9-]+=\d{1,8}(?:,[a-z0-9-]+=\d{1,8})*$/, '`CONTAINER=COUNT`, separated by commas'),
    effect:
      'In a pod that behaves as in Docker, [restarts](pod-lifecycle.md#restarts-in-place) each named container once if its `restartCount` is below the count.',
    onInvalid: 'refuse',
    setBy: 'writer',
  },
  state(
    restartWithAnnotation,
    ['Deployment', 'DaemonSet', 'Job'],
    'The services after whose update or restart `berth stack` restarts this one (`depends_on.restart`).',
  ),
  state(
    restartedForAnnotation,
    ['Deployment', 'DaemonSet', 'Job'],
    'The hashes of the pod templates of those services for which this one was last restarted.',
  ),
  state(
    'berth.dev/image-facts',
    ['Deployment', 'StatefulSet', 'DaemonSet', 'Job'],
    'The `VOLUME`s, ports and `HEALTHCHECK` that `berth stack deploy` found in the images.',
  ),
];
