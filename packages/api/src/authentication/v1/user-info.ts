import { text, textListMap, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';

export interface UserInfo {
  readonly username?: string;
  readonly uid?: string;
  readonly groups?: readonly string[];
  readonly extra?: Readonly<Record<string, readonly string[]>>;
}

export const userInfo: Message<UserInfo> = message({
  name: 'authentication.v1.UserInfo',
  description: 'The identity of an authenticated user.',
  fields: {
    username: text(1, 'The user name, as used in role bindings.'),
    uid: text(2, 'Distinguishes the user from earlier users with the same name.'),
    groups: texts(3, 'The groups that the user belongs to.', atomicList),
    extra: textListMap(4, 'Additional attributes, e.g. the pod that a token is bound to.'),
  },
});
