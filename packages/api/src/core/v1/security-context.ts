import { required } from '../../schema/field.ts';
import { flag, int64, integers, list, nested, text, texts } from '../../schema/field-builder.ts';
import { atomicList, idMax, notSupported } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import {
  checkAppArmorProfile,
  checkPodSecurityContext,
  checkSeccompProfile,
  checkSecurityContext,
} from './security-context-validation.ts';

export interface SELinuxOptions {
  readonly user?: string;
  readonly role?: string;
  readonly type?: string;
  readonly level?: string;
}

const seLinuxOptions: Message<SELinuxOptions> = message({
  name: 'core.v1.SELinuxOptions',
  description: 'An SELinux context.',
  fields: {
    user: text(1, 'The SELinux user.'),
    role: text(2, 'The SELinux role.'),
    type: text(3, 'The SELinux type.'),
    level: text(4, 'The SELinux level.'),
  },
});

export interface SeccompProfile {
  readonly type: string;
  readonly localhostProfile?: string;
}

const seccompProfile: Message<SeccompProfile> = message({
  name: 'core.v1.SeccompProfile',
  description: 'A seccomp profile, which restricts system calls.',
  fields: {
    type: required(
      text(1, 'The type of profile. RuntimeDefault is the default of the container runtime.', {
        values: ['Localhost', 'RuntimeDefault', 'Unconfined'],
      }),
    ),
    localhostProfile: text(2, 'The profile file on the node, if type is Localhost.', { keepZero: true }),
  },
  check: checkSeccompProfile,
});

export interface AppArmorProfile {
  readonly type: string;
  readonly localhostProfile?: string;
}

const appArmorProfile: Message<AppArmorProfile> = message({
  name: 'core.v1.AppArmorProfile',
  description: 'An AppArmor profile that confines the container processes.',
  fields: {
    type: required(
      text(1, 'The type of profile. RuntimeDefault is the default of the container runtime.', {
        values: ['Localhost', 'RuntimeDefault', 'Unconfined'],
      }),
    ),
    localhostProfile: text(2, 'The name of a profile loaded on the node, if type is Localhost.', { keepZero: true }),
  },
  check: checkAppArmorProfile,
});

export interface WindowsSecurityContextOptions {
  readonly gmsaCredentialSpecName?: string;
  readonly gmsaCredentialSpec?: string;
  readonly runAsUserName?: string;
  readonly hostProcess?: boolean;
}

const windowsSecurityContextOptions: Message<WindowsSecurityContextOptions> = message({
  name: 'core.v1.WindowsSecurityContextOptions',
  description: 'Settings for Windows nodes.',
  fields: {
    gmsaCredentialSpecName: text(1, 'Name of the GMSA credential specification.', { keepZero: true }),
    gmsaCredentialSpec: text(2, 'The GMSA credential specification itself.', { keepZero: true }),
    runAsUserName: text(3, 'The user of the processes.', { keepZero: true }),
    hostProcess: flag(4, 'Whether the container runs as a process of the host.', { keepZero: true }),
  },
});

export interface Capabilities {
  readonly add?: readonly string[];
  readonly drop?: readonly string[];
}

const capabilities: Message<Capabilities> = message({
  name: 'core.v1.Capabilities',
  description: "Changes to the container runtime's default set of Linux capabilities.",
  fields: {
    add: texts(1, 'Capabilities to add, e.g. NET_ADMIN.', atomicList),
    drop: texts(2, 'Capabilities to drop. ALL drops every capability.', atomicList),
  },
});

export interface Sysctl {
  readonly name: string;
  readonly value: string;
}

const sysctl: Message<Sysctl> = message({
  name: 'core.v1.Sysctl',
  description: 'A kernel parameter.',
  fields: {
    name: required(text(1, 'The parameter, e.g. net.core.somaxconn.')),
    value: required(text(2, 'The value of the parameter.', { mayBeEmpty: true })),
  },
});

export interface PodSecurityContext {
  readonly seLinuxOptions?: SELinuxOptions;
  readonly runAsUser?: number;
  readonly runAsNonRoot?: boolean;
  readonly supplementalGroups?: readonly number[];
  readonly fsGroup?: number;
  readonly runAsGroup?: number;
  readonly sysctls?: readonly Sysctl[];
  readonly windowsOptions?: WindowsSecurityContextOptions;
  readonly fsGroupChangePolicy?: string;
  readonly seccompProfile?: SeccompProfile;
  readonly appArmorProfile?: AppArmorProfile;
  readonly supplementalGroupsPolicy?: string;
  readonly seLinuxChangePolicy?: string;
}

export const podSecurityContext: Message<PodSecurityContext> = message({
  name: 'core.v1.PodSecurityContext',
  description: 'Security settings for all containers of a pod. Container settings take precedence.',
  fields: {
    seLinuxOptions: nested(1, 'SELinux context of all containers; nodes without SELinux ignore it.', seLinuxOptions),
    runAsUser: int64(2, 'The user ID of the container processes.', { keepZero: true, min: 0, max: idMax }),
    runAsNonRoot: flag(3, 'If true, a container that would run as root (UID 0) fails to start.', { keepZero: true }),
    supplementalGroups: integers(4, 'Additional group IDs for the first process of each container.', {
      ...atomicList,
      each: { min: 0, max: idMax },
    }),
    fsGroup: int64(5, "Group that owns the volumes and is added to the processes' groups.", {
      keepZero: true,
      min: 0,
      max: idMax,
    }),
    runAsGroup: int64(6, 'The primary group ID of the container processes.', { keepZero: true, min: 0, max: idMax }),
    sysctls: list(7, "Kernel parameters of the pod's namespaces.", sysctl, {
      ...atomicList,
      unique: 'name',
    }),
    windowsOptions: nested(8, 'Settings for Windows.', windowsSecurityContextOptions, {
      unsupported: notSupported('Windows nodes'),
    }),
    fsGroupChangePolicy: text(9, 'When to change the ownership of a volume to fsGroup.', {
      keepZero: true,
      values: ['Always', 'OnRootMismatch'],
    }),
    seccompProfile: nested(10, 'The seccomp profile, which restricts system calls.', seccompProfile),
    appArmorProfile: nested(11, 'AppArmor profile.', appArmorProfile),
    supplementalGroupsPolicy: text(12, "Whether groups of the image's /etc/group are added.", {
      keepZero: true,
      values: ['Merge', 'Strict'],
    }),
    seLinuxChangePolicy: text(13, 'How volumes are labelled.', {
      keepZero: true,
      values: ['MountOption', 'Recursive'],
      noEffect: 'is not supported yet and has no effect: volumes are not relabelled',
    }),
  },
  check: checkPodSecurityContext,
});

export interface SecurityContext {
  readonly capabilities?: Capabilities;
  readonly privileged?: boolean;
  readonly seLinuxOptions?: SELinuxOptions;
  readonly runAsUser?: number;
  readonly runAsNonRoot?: boolean;
  readonly readOnlyRootFilesystem?: boolean;
  readonly allowPrivilegeEscalation?: boolean;
  readonly runAsGroup?: number;
  readonly procMount?: string;
  readonly windowsOptions?: WindowsSecurityContextOptions;
  readonly seccompProfile?: SeccompProfile;
  readonly appArmorProfile?: AppArmorProfile;
}

export const securityContext: Message<SecurityContext> = message({
  name: 'core.v1.SecurityContext',
  description: 'Security settings for one container. They take precedence over those of the pod.',
  fields: {
    capabilities: nested(1, 'Capabilities to add or drop.', capabilities),
    privileged: flag(2, 'Whether the container runs privileged, with nearly full access to the host.', {
      keepZero: true,
    }),
    seLinuxOptions: nested(3, 'SELinux context; nodes without SELinux ignore it.', seLinuxOptions),
    runAsUser: int64(4, 'The user ID of the container processes.', { keepZero: true, min: 0, max: idMax }),
    runAsNonRoot: flag(5, 'If true, the container fails to start if it would run as root (UID 0).', { keepZero: true }),
    readOnlyRootFilesystem: flag(6, 'Whether the root file system is read-only.', { keepZero: true }),
    allowPrivilegeEscalation: flag(
      7,
      'Whether a process can gain more privileges than its parent, e.g. through setuid programs.',
      { keepZero: true },
    ),
    runAsGroup: int64(8, 'The primary group ID of the container processes.', { keepZero: true, min: 0, max: idMax }),
    procMount: text(9, 'How /proc is masked.', { keepZero: true, values: ['Default', 'Unmasked'] }),
    windowsOptions: nested(10, 'Settings for Windows.', windowsSecurityContextOptions, {
      unsupported: notSupported('Windows nodes'),
    }),
    seccompProfile: nested(11, 'The seccomp profile, which restricts system calls.', seccompProfile),
    appArmorProfile: nested(12, 'AppArmor profile.', appArmorProfile),
  },
  check: checkSecurityContext,
});
