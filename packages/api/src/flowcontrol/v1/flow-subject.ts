import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { required } from '../../schema/field.ts';
import { nested, text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';

interface Named {
  readonly name: string;
}

interface NamedInNamespace extends Named {
  readonly namespace: string;
}

/** The sender of a request. `kind` says which of the other fields is set. */
export interface FlowSubject {
  readonly kind: string;
  readonly user?: Named;
  readonly group?: Named;
  readonly serviceAccount?: NamedInNamespace;
}

const user: Message<Named> = message({
  name: 'flowcontrol.v1.UserSubject',
  description: 'A user.',
  fields: { name: required(text(1, 'The name of the user, or * for all.')) },
});

const group: Message<Named> = message({
  name: 'flowcontrol.v1.GroupSubject',
  description: 'A group of users.',
  fields: { name: required(text(1, 'The name of the group, or * for all.')) },
});

const serviceAccount: Message<NamedInNamespace> = message({
  name: 'flowcontrol.v1.ServiceAccountSubject',
  description: 'A service account.',
  fields: {
    namespace: required(text(1, 'The namespace of the service account.')),
    name: required(text(2, 'The name of the service account, or * for all in the namespace.')),
  },
});

const memberOfKind = { User: 'user', Group: 'group', ServiceAccount: 'serviceAccount' } as const;

export const flowSubject: Message<FlowSubject> = message({
  name: 'flowcontrol.v1.Subject',
  description: 'A user, group or service account that sends requests.',
  fields: {
    kind: required(
      text(1, 'The kind of subject. Set the matching field.', { values: ['Group', 'ServiceAccount', 'User'] }),
    ),
    user: nested(2, 'A user.', user),
    group: nested(3, 'A group of users.', group),
    serviceAccount: nested(4, 'A service account.', serviceAccount),
  },
  check: checkSubject,
});

function checkSubject(subject: FlowSubject, errors: FieldErrorList): void {
  for (const [kind, member] of Object.entries(memberOfKind)) {
    if (subject.kind === kind && subject[member] === undefined)
      errors.required(member, `${member} is required when subject kind is '${kind}'`);
    if (subject.kind !== kind && subject[member] !== undefined)
      errors.forbidden(member, `${member} is forbidden when subject kind is not '${kind}'`);
  }
}
