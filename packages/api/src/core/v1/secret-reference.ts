import { text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';

export interface SecretReference {
  readonly name?: string;
  readonly namespace?: string;
}

export const secretReference: Message<SecretReference> = message({
  name: 'core.v1.SecretReference',
  description: 'A reference to a Secret in any namespace.',
  atomic: true,
  fields: {
    name: text(1, 'The name of the Secret.'),
    namespace: text(2, 'The namespace of the Secret.'),
  },
});
