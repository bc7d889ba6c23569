import { tokenRequestMessage } from '../authentication/v1/token-request.ts';
import { scaleMessage } from '../autoscaling/v1/scale.ts';
import { bindingMessage } from '../core/v1/binding.ts';
import type { GroupVersionKind } from '../kind/kind.ts';
import { evictionMessage } from '../policy/v1/eviction.ts';
import type { Message } from '../schema/message.ts';

/** Kinds that are sent in the bodies of subresources and are not stored. */
export const bodyMessages: readonly (GroupVersionKind & { readonly message: Message<object> })[] = [
  { group: '', version: 'v1', kind: 'Binding', message: bindingMessage },
  { group: 'authentication.k8s.io', version: 'v1', kind: 'TokenRequest', message: tokenRequestMessage },
  { group: 'autoscaling', version: 'v1', kind: 'Scale', message: scaleMessage },
  { group: 'policy', version: 'v1', kind: 'Eviction', message: evictionMessage },
];
