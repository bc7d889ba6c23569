import { isDnsAlias } from '../stack/dns-aliases.ts';
import { dockerBehaviorAnnotation, networkModeAnnotation } from '../stack/docker-behavior.ts';
import { dockerContainersAnnotation, dockerContainersError } from '../stack/docker-containers.ts';
import {
  optionalSurgeAnnotation,
  restartedForAnnotation,
  restartRequestAnnotation,
  restartWithAnnotation,
  routedPortsAnnotation,
  startPeriodAnnotation,
} from '../stack/docker-restarts.ts';
import { awaitsAttachAnnotation, clientSeenAnnotation } from '../stack/one-off-pods.ts';
import {
  addressRecordAnnotation,
  containerNameAnnotation,
  extraHostsAnnotation,
  hostGatewayAnnotation,
  isContainerName,
  isExtraHost,
  isStaticAddress,
  networkNamesAnnotation,
  stackList,
  stackListLengthMax,
  staticAddressesAnnotation,
} from '../stack/stack-names.ts';
import { type AnnotationRule, type AnnotationSchema, matching, oneOf, state } from './annotation-rule.ts';
import { stoppedAnnotation } from './stopped-workloads.ts';

function listOf(items: string, isValid: (item: string) => boolean): AnnotationSchema {
  const description = `at most ${stackListLengthMax} ${items}, separated by commas`;
  return { description, validate: (value) => (stackList(value, isValid) ? undefined : `must be ${description}`) };
}

function nameRule(key: string, kind: string, schema: AnnotationSchema, effect: string): AnnotationRule {
  return { key, kinds: [kind], schema, effect, onInvalid: 'refuse', setBy: 'writer' };
}

const hostNames = listOf('lower-case host names', isDnsAlias);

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
  nameRule(
    networkModeAnnotation,
    'Pod',
    oneOf('none'),
    'The pod has only a loopback interface (`network_mode: none`).',
  ),
  {
    key: dockerContainersAnnotation,
    kinds: ['Pod'],
    schema: { description: 'a JSON object', validate: dockerContainersError },
    effect:
      "By container name: the options of its `tmpfs` mounts, the owners and modes of its secret and config `files`, the read-only claims to `fill` from the image, the image's variables to `unset`, and whether it `sharesIpc`. Stacks set it.",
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
  nameRule(
    routedPortsAnnotation,
    'Pod',
    matching(/^[a-z0-9-]+=\d{1,5}(?:,[a-z0-9-]+=\d{1,5})*$/, '`CONTAINER=PORT`, separated by commas'),
    "The startup probe of each named container passes only if the port accepts connections at the pod's address.",
  ),
  nameRule(
    optionalSurgeAnnotation,
    'Deployment',
    oneOf('true'),
    'If a new pod cannot be scheduled beside the old ones, but fits in the place of one, that one stops first.',
  ),
  state(
    startPeriodAnnotation,
    ['Deployment', 'DaemonSet'],
    "The `start_period` of a stack's service in seconds, for which a release waits for its hosts.",
  ),
  state(
    stoppedAnnotation,
    ['Deployment', 'DaemonSet', 'Job', 'CronJob'],
    'It is [stopped](stack-commands.md#stopping-and-starting-services): the replicas with which it starts again, or `restore`. A DaemonSet with this annotation has no pods.',
  ),
  state(awaitsAttachAnnotation, ['Pod'], 'The container of `berth stack run` waits until its client has attached.'),
  state(clientSeenAnnotation, ['Pod'], 'The age of the pod, in seconds, at which `berth stack run` was last attached.'),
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
  nameRule(
    containerNameAnnotation,
    'Service',
    {
      description: 'a lower-case host name, which may end in `-{n}` for the number of a replica',
      validate: (value) =>
        isContainerName(value) ? undefined : 'must be a lower-case host name, such as "shop-web-{n}"',
    },
    "The DNS name of each replica of a stack's service.",
  ),
  nameRule(
    networkNamesAnnotation,
    'Service',
    hostNames,
    "The names of a stack's service also resolve as `NAME.NETWORK`.",
  ),
  nameRule(
    staticAddressesAnnotation,
    'Service',
    listOf('unicast IPv4 addresses', isStaticAddress),
    'The pods of the stack reach its service at these addresses.',
  ),
  nameRule(hostGatewayAnnotation, 'Pod', hostNames, "`/etc/hosts` has the node's address under these names."),
  nameRule(
    extraHostsAnnotation,
    'Pod',
    {
      description: '`NAME=ADDRESS`, separated by commas',
      validate: (value) =>
        value.split(',').every(isExtraHost)
          ? undefined
          : 'must be NAME=ADDRESS, separated by commas, such as "my_db=10.0.0.5"',
    },
    '`/etc/hosts` has these names, which `hostAliases` does not allow.',
  ),
  state(addressRecordAnnotation, ['EndpointSlice'], "The pod addresses that belong to a stack's service."),
  state(
    'berth.dev/image-facts',
    ['Deployment', 'StatefulSet', 'DaemonSet', 'Job'],
    'The `VOLUME`s, ports and `HEALTHCHECK` that `berth stack deploy` found in the images.',
  ),
  state('berth.dev/needed-by', ['Secret'], "The repositories whose pulls need a stack's registry login."),
  state('completed.berth.dev/', ['Pod'], 'The container has completed, so a reboot or a new pod does not start it.'),
  state('berth.dev/completed', ['Deployment', 'DaemonSet'], 'The completed containers of its pods.'),
  state(
    'berth.dev/project-paths',
    ['PersistentVolumeClaim', 'Deployment', 'DaemonSet', 'Job', 'CronJob'],
    "For each relative path of a stack's service, its path on the node.",
  ),
  state(
    'berth.dev/compose-volume',
    ['PersistentVolumeClaim'],
    "The name of a stack's volume in its Compose file, unless the volume's name in Docker or its service and path give that name.",
  ),
  state(
    'berth.dev/copied-files',
    ['PersistentVolumeClaim'],
    'Marks the claim of a relative directory. Up to 0.6.0, it listed the local files that were copied into it.',
  ),
  state(
    'berth.dev/copy-writers',
    ['PersistentVolumeClaim'],
    "The images and users of the containers that write to a stack's copied directory.",
  ),
];
