import { required } from '../../schema/field.ts';
import { flag, int32, list, nested, text, texts } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsLabel, ipAddress, portName } from '../../schema/text-formats.ts';
import { fillContainer } from './container-defaults.ts';
import { type Lifecycle, lifecycle } from './container-lifecycle.ts';
import { type Probe, probe } from './container-probe.ts';
import {
  type ContainerResizePolicy,
  containerResizePolicy,
  type ResourceRequirements,
  resourceRequirements,
} from './container-resources.ts';
import { type ContainerRestartRule, containerRestartRule } from './container-restart.ts';
import { checkContainer } from './container-validation.ts';
import { type EnvFromSource, type EnvVar, envFromSource, envVar } from './environment.ts';
import { warnOfContainer } from './pod-warnings.ts';
import { type SecurityContext, securityContext } from './security-context.ts';
import { type VolumeDevice, type VolumeMount, volumeDevice, volumeMount } from './volume-mount.ts';

export interface ContainerPort {
  readonly name?: string;
  readonly hostPort?: number;
  readonly containerPort: number;
  readonly protocol?: string;
  readonly hostIP?: string;
}

const containerPort: Message<ContainerPort> = message({
  name: 'core.v1.ContainerPort',
  description: 'A port on which a container listens. It is only informational unless it has a name or a hostPort.',
  fields: {
    name: text(1, 'Name by which services and probes may refer to the port.', { format: portName }),
    hostPort: int32(2, 'The port on the node that is forwarded to this port.', { min: 1, max: 65535 }),
    containerPort: required(int32(3, "The port number on the pod's IP address.", { min: 1, max: 65535 })),
    protocol: text(4, 'Transport protocol.', { default: 'TCP', values: ['SCTP', 'TCP', 'UDP'] }),
    hostIP: text(5, 'Address of the node to bind hostPort to; empty means all.', { format: ipAddress }),
  },
});

export interface Container {
  readonly name: string;
  readonly image?: string;
  readonly command?: readonly string[];
  readonly args?: readonly string[];
  readonly workingDir?: string;
  readonly ports?: readonly ContainerPort[];
  readonly env?: readonly EnvVar[];
  readonly resources?: ResourceRequirements;
  readonly volumeMounts?: readonly VolumeMount[];
  readonly livenessProbe?: Probe;
  readonly readinessProbe?: Probe;
  readonly lifecycle?: Lifecycle;
  readonly terminationMessagePath?: string;
  readonly imagePullPolicy?: string;
  readonly securityContext?: SecurityContext;
  readonly stdin?: boolean;
  readonly stdinOnce?: boolean;
  readonly tty?: boolean;
  readonly envFrom?: readonly EnvFromSource[];
  readonly terminationMessagePolicy?: string;
  readonly volumeDevices?: readonly VolumeDevice[];
  readonly startupProbe?: Probe;
  readonly resizePolicy?: readonly ContainerResizePolicy[];
  readonly restartPolicy?: string;
  readonly restartPolicyRules?: readonly ContainerRestartRule[];
}

export const container: Message<Container> = message({
  name: 'core.v1.Container',
  description: 'A container that runs in a pod.',
  fields: {
    name: required(text(1, 'The name of the container, unique within the pod.', { format: dnsLabel })),
    image: text(2, 'The image to run, e.g. nginx:1.27.'),
    command: texts(3, "Overrides the image's entrypoint. $(NAME) expands to an environment variable.", atomicList),
    args: texts(
      4,
      "Arguments for the command or the image's entrypoint. $(NAME) expands to an environment variable.",
      atomicList,
    ),
    workingDir: text(5, 'The working directory. Defaults to that of the image.'),
    ports: list(6, 'Ports on which the container listens.', containerPort, {
      listType: 'map',
      mapKeys: ['containerPort', 'protocol'],
      patchStrategy: 'merge',
      mergeKey: 'containerPort',
    }),
    env: list(7, 'Environment variables.', envVar, mergedBy('name')),
    resources: nested(8, 'The resource requests and limits.', resourceRequirements, { default: {} }),
    volumeMounts: list(9, 'The volumes to mount in the container.', volumeMount, mergedBy('mountPath')),
    livenessProbe: nested(10, 'If this probe fails, the container is restarted.', probe),
    readinessProbe: nested(11, 'While this probe fails, Services send no traffic to the pod.', probe),
    lifecycle: nested(12, 'The postStart and preStop hooks.', lifecycle),
    terminationMessagePath: text(13, 'The file from which the termination message is read.', {
      default: '/dev/termination-log',
    }),
    imagePullPolicy: text(
      14,
      'When to pull the image. Defaults to Always for the tag latest, otherwise IfNotPresent.',
      {
        values: ['Always', 'IfNotPresent', 'Never'],
      },
    ),
    securityContext: nested(15, 'The security settings of the container.', securityContext),
    stdin: flag(16, 'Whether standard input stays open.'),
    stdinOnce: flag(17, 'Whether standard input closes after the first attached client disconnects.'),
    tty: flag(18, 'Whether to allocate a TTY. Requires stdin.'),
    envFrom: list(
      19,
      'ConfigMaps and Secrets to import as variables. env takes precedence.',
      envFromSource,
      atomicList,
    ),
    terminationMessagePolicy: text(
      20,
      'Whether to use the end of the log as the termination message if the container fails and the file is empty.',
      { default: 'File', values: ['FallbackToLogsOnError', 'File'] },
    ),
    volumeDevices: list(21, 'The block devices to map into the container.', volumeDevice, mergedBy('devicePath')),
    startupProbe: nested(
      22,
      'Other probes wait until this one succeeds. If it fails, the container is restarted.',
      probe,
    ),
    resizePolicy: list(
      23,
      'Whether an in-place resize restarts the container. By default it does not.',
      containerResizePolicy,
      atomicList,
    ),
    restartPolicy: text(24, "Overrides the pod's restart policy. Always makes an init container a sidecar.", {
      keepZero: true,
      values: ['Always', 'Never', 'OnFailure'],
    }),
    restartPolicyRules: list(25, 'The first rule that matches an exit overrides restartPolicy.', containerRestartRule, {
      ...atomicList,
      itemsMax: 20,
    }),
  },
  fill: fillContainer,
  check: checkContainer,
  warn: warnOfContainer,
});
