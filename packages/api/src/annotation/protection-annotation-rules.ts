import { type AnnotationRule, kept, oneOf, state } from './annotation-rule.ts';

const claim = ['PersistentVolumeClaim'];
const volume = ['PersistentVolume'];

/** The protection of stacks, and the records of the copies of volumes. */
export const protectionRules: readonly AnnotationRule[] = [
  {
    key: 'berth.dev/protect',
    kinds: claim,
    schema: oneOf('true', 'false'),
    effect: 'With `false`, the [protection of its stack](stack-protection.md) gives it no standby copy.',
    onInvalid: 'refuse',
    setBy: 'writer',
  },
  state('berth.dev/protected-by', claim, 'The standby annotations that the protection of its stack has added.'),
  state('berth.dev/converted-from', claim, 'The host directory whose data it has got, or `pending` during the copy.'),
  state('berth.dev/switched-by', claim, 'The last request for a move or a failover that has succeeded.'),
  kept('folder.berth.dev/history', volume, 'Its former directories, and a conflict with the records of the nodes.'),
  kept('folder.berth.dev/copies', volume, 'The state of its move and its standby copy.'),
];
