import {
  type EngineSettings,
  isAccountName,
  isSafeSysctl,
  type PodSecurityContext,
  type SELinuxOptions,
  type SecurityContext,
} from '@berth/api';
import type { TextValue } from '../document/compose-value.ts';
import type { Fields } from '../document/fields.ts';
import type { Problems } from '../document/problems.ts';
import { type Conversion, present } from './object-parts.ts';

interface SecurityOptions {
  allowPrivilegeEscalation?: boolean;
  seccompProfile?: { readonly type: string };
  appArmorProfile?: { readonly type: string };
  seLinuxOptions?: SELinuxOptions;
}

/** The security context of a container. */
export function securityOf(fields: Fields, { problems }: Conversion): SecurityContext | undefined {
  const privileged = fields.flag('privileged') === true ? true : undefined;
  const add = capabilities(fields, 'cap_add');
  const drop = capabilities(fields, 'cap_drop');
  const options = securityOptions(fields, problems);
  if (privileged && options.allowPrivilegeEscalation === false) {
    fields.warn('security_opt', 'ignored: a privileged container cannot have no-new-privileges');
    delete options.allowPrivilegeEscalation;
  }
  const context = present({
    ...userOf(fields),
    ...options,
    privileged,
    capabilities:
      add.length + drop.length === 0 ? undefined : { ...(add.length > 0 && { add }), ...(drop.length > 0 && { drop }) },
    readOnlyRootFilesystem: fields.flag('read_only') === true ? true : undefined,
  });
  return Object.keys(context).length === 0 ? undefined : context;
}

function capabilities(fields: Fields, name: string): readonly string[] {
  return [...new Set(fields.texts(name).map(({ text }) => text.toUpperCase().replace(/^CAP_/, '')))];
}

/** Either part may be empty, e.g. because a variable is not set. The image's default then applies. */
function userParts(fields: Fields): readonly [user: string, group: string] {
  const text = fields.text('user') ?? '';
  const [user = '', group = '', ...more] = text.split(':').map((part) => (part === 'root' ? '0' : part));
  if (more.length === 0 && [user, group].every((part) => part === '' || isAccountName(part))) return [user, group];
  fields.error('user', `expected USER or USER:GROUP, as names or numbers, got ${JSON.stringify(text)}`);
  return ['', ''];
}

const isNumber = (text: string): boolean => /^\d+$/.test(text);

function userOf(fields: Fields): Pick<SecurityContext, 'runAsUser' | 'runAsGroup'> {
  const [runAsUser, runAsGroup] = userParts(fields).map((part) => (isNumber(part) ? Number(part) : undefined));
  return present({ runAsUser, runAsGroup });
}

function groupsOf(fields: Fields): readonly string[] {
  return fields.texts('group_add').flatMap(({ at, text }) => {
    if (isAccountName(text)) return [text === 'root' ? '0' : text];
    if (text !== '') fields.problems.error(at, `expected the name or number of a group, got ${JSON.stringify(text)}`);
    return [];
  });
}

/** The users and groups that the node looks up in the image. Group numbers of the main service are in the pod's security context instead. */
export function accountNames(
  fields: Fields,
  { isMain }: { readonly isMain: boolean },
): Pick<EngineSettings, 'user' | 'group' | 'groups'> {
  const [user, group] = userParts(fields).map((part) => (part === '' || isNumber(part) ? undefined : part));
  const groups = groupsOf(fields).filter((each) => !isMain || !isNumber(each));
  return present({ user, group, groups: groups.length === 0 ? undefined : groups });
}

function securityOptions(fields: Fields, problems: Problems): SecurityOptions {
  const options: SecurityOptions = {};
  for (const option of fields.texts('security_opt')) {
    const [, name = '', value = ''] = /^([^:=]+)(?:[:=](.*))?$/.exec(option.text) ?? [];
    if (name === 'no-new-privileges' && value !== 'false') options.allowPrivilegeEscalation = false;
    else if (name === 'no-new-privileges' || /^(?:seccomp[:=]builtin|apparmor[:=]docker-default)$/.test(option.text))
      continue;
    else if (name === 'seccomp' && value === 'unconfined') options.seccompProfile = { type: 'Unconfined' };
    else if (name === 'apparmor' && value === 'unconfined') options.appArmorProfile = { type: 'Unconfined' };
    else if (name === 'label')
      options.seLinuxOptions = { ...options.seLinuxOptions, ...seLinuxOption(option, value, problems) };
    else {
      problems.error(
        option.at,
        `not supported: ${JSON.stringify(option.text)}; use no-new-privileges, seccomp:unconfined, apparmor:unconfined or label`,
      );
    }
  }
  return options;
}

/** `disable` maps to the unconfined type `spc_t`. */
function seLinuxOption(option: TextValue, value: string, problems: Problems): SELinuxOptions {
  if (value === 'disable') return { type: 'spc_t' };
  const [, part, label] = /^(user|role|type|level)[:=](.+)$/.exec(value) ?? [];
  if (part !== undefined && label !== undefined) return { [part]: label };
  problems.error(option.at, `expected label:disable or label:type:NAME, got ${JSON.stringify(option.text)}`);
  return {};
}

/** The pod-level security context. */
export function podSecurityOf(fields: Fields): PodSecurityContext | undefined {
  const groups = groupsOf(fields).filter(isNumber).map(Number);
  const sysctls = fields.pairs('sysctls').map(([name, value = '', at]) => {
    if (!isSafeSysctl(name))
      fields.problems.error(at, `not supported: ${name}; pods may set only network sysctls (net.*)`);
    return { name, value };
  });
  const context = present({
    supplementalGroups: groups.length === 0 ? undefined : groups,
    sysctls: sysctls.length === 0 ? undefined : sysctls,
  });
  return Object.keys(context).length === 0 ? undefined : context;
}
