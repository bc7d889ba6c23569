import { appArmorPrefix } from '../core/v1/app-armor-annotation.ts';
import { dependenciesError } from '../core/v1/pod-dependencies.ts';
import { engineChecks, engineLimitsText } from '../pod-security/engine-checks.ts';
import { dnsAliasesError } from '../stack/dns-aliases.ts';
import { engineSettingsError } from '../stack/engine-settings.ts';
import { isIpv4 } from '../text/ip-address.ts';
import { durationSchema, nodeNameSchema } from '../volume/claim-requests.ts';
import { nfsOptionsError, volumeHandoverError } from '../volume/volume-annotations.ts';
import { volumePlacementError } from '../volume/volume-placement.ts';
import { type AnnotationRule, anyText, integer, kept, matching, nodeLabel, oneOf, state } from './annotation-rule.ts';
import { applySetRules } from './apply-annotation-rules.ts';
import { autoRollbackError } from './auto-rollback.ts';
import { backupRules } from './backup-annotation-rules.ts';
import { dockerRules } from './docker-annotation-rules.ts';
import { ingressRules, ingressStateRules } from './ingress-annotation-rules.ts';
import { removeAfterRule } from './node-removal.ts';
import { protectionRules } from './protection-annotation-rules.ts';
import { rolloutStepRules } from './rollout-annotation-rules.ts';
import { sealRules } from './seal-annotation-rules.ts';
import { serviceRules } from './service-annotation-rules.ts';
import { shareWeightRule } from './share-weight.ts';
import { snapshotRules } from './snapshot-annotation-rules.ts';

const int32Max = 2 ** 31 - 1;
const boolean = oneOf('true', 'false');
const pod = ['Pod'];
const workloads = ['Deployment', 'StatefulSet', 'DaemonSet'];
const revisions = ['ReplicaSet', 'ControllerRevision'];
const claim = ['PersistentVolumeClaim'];
const volume = ['PersistentVolume'];
const autoscaler = ['HorizontalPodAutoscaler'];

type Schema = AnnotationRule['schema'];

/** Set by any user who can write the object. An invalid value is ignored with a warning. */
function option(key: string, kinds: readonly string[], schema: Schema, effect: string): AnnotationRule {
  return { key, kinds, schema, effect, onInvalid: 'warn', setBy: 'writer' };
}

/** Like `option`, but an invalid value is rejected. */
function checked(key: string, kinds: readonly string[], schema: Schema, effect: string): AnnotationRule {
  return { ...option(key, kinds, schema, effect), onInvalid: 'refuse' };
}

function podSecuritySetting(name: string, schema: Schema, effect: string): AnnotationRule {
  const rule = checked(`pod-security.berth.dev/${name}`, ['Namespace'], schema, `On \`kube-system\`: ${effect}`);
  return { ...rule, setBy: 'administrator' };
}

const level = matching(
  /^(?:privileged|baseline|restricted)(?::(?:latest|v1\.(?:0|[1-9]\d*)))?$/,
  '`privileged`, `baseline` or `restricted`, optionally with a version, as in `baseline:v1.33`',
);
const names = anyText('names, separated by commas');

const podRules: readonly AnnotationRule[] = [
  {
    ...checked(
      'engine.berth.dev/',
      pod,
      { description: 'a JSON object', validate: engineSettingsError },
      'Sets [engine options](pod-lifecycle.md#docker-container-options) of the container: `init`, `ulimits`, `fill`, `seeds`, `files`, `devices`, `user`, `group`, `groups`.',
    ),
    isImmutable: true,
    podSecurity: { allowed: `no \`devices\`; \`ulimits\` up to ${engineLimitsText}`, checks: engineChecks },
  },
  {
    ...checked(
      appArmorPrefix,
      pod,
      matching(
        /^(?:|runtime\/default|unconfined|localhost\/\S(?:.*\S)?)$/,
        '`runtime/default`, `unconfined` or `localhost/NAME`',
      ),
      'Sets `securityContext.appArmorProfile` of the container.',
    ),
    isImmutable: true,
    // The AppArmor check of the Pod Security Standards covers it.
    podSecurity: { allowed: 'not `unconfined`', checks: [] },
  },
  {
    ...option(
      'berth.dev/devices',
      pod,
      anyText('a JSON object of resources and device numbers'),
      'Lists the GPUs that the scheduler has chosen.',
    ),
    setBy: 'binding',
  },
  option(
    'restart.berth.dev/',
    pod,
    oneOf('OnFailure'),
    'The container counts as complete and ready once it has exited with code 0.',
  ),
  option('berth.dev/own-names', pod, names, "In the pod's `/etc/hosts`, these names have the pod's own address."),
  state('berth.dev/draining-since', ['Node'], 'When a drain began to [withdraw its addresses](public-dns.md#drains).'),
  option(
    'berth.dev/depends-on',
    pod,
    { description: '`KIND/NAME`, separated by commas', validate: dependenciesError },
    'The pod is not scheduled before these workloads are available. A new pod with an invalid value is rejected.',
  ),
  option(
    'berth.dev/depends-on-conditions',
    pod,
    matching(
      /^[\w./-]+=(?:started|ready)(?:, *[\w./-]+=(?:started|ready))*$/,
      '`KIND/NAME=started` or `job/NAME=ready`, separated by commas',
    ),
    'The pod waits only until a pod of that workload runs, or is ready.',
  ),
  option(
    'berth.dev/depends-on-optional',
    pod,
    { description: '`KIND/NAME`, separated by commas', validate: dependenciesError },
    'The pod does not wait for these dependencies if they are missing or have failed.',
  ),
  {
    ...checked(
      'nfs.berth.dev/',
      pod,
      { description: 'options such as `nfsvers=3,nolock`', validate: nfsOptionsError },
      'Mount options of the `nfs` volume whose name follows the slash.',
    ),
    isPerVolume: true,
  },
  checked(
    'berth.dev/volume-handover',
    pod,
    { description: 'a JSON list of `container`, `path` and `image`', validate: volumeHandoverError },
    'When the pod is deleted, its node saves these directories as images of the namespace, to seed volumes.',
  ),
  checked('berth.dev/pin-image-digests', pod, boolean, 'All pods of one revision run the same image digests.'),
  option('berth.dev/gang', pod, anyText('a name'), 'Pods with the same name are scheduled together or not at all.'),
  option('berth.dev/gang-size', pod, integer(1, int32Max), 'The number of pods that the gang needs.'),
  option('berth.dev/gang-topology', pod, nodeLabel, 'All pods of the gang go to nodes with one value of this label.'),
  checked(
    'controller.kubernetes.io/pod-deletion-cost',
    pod,
    integer(-int32Max - 1, int32Max),
    'A ReplicaSet that scales down deletes pods with a lower cost first.',
  ),
  option('kubectl.kubernetes.io/default-container', pod, anyText('a name'), 'The container for logs and exec.'),
  option('prometheus.io/scrape', pod, anyText('`true`'), "The agent reads the pod's metrics, for autoscaling."),
  option('prometheus.io/port', pod, anyText('a port number'), "The port of the pod's metrics."),
  option('prometheus.io/path', pod, anyText('a path'), "The path of the pod's metrics."),
  state('batch.kubernetes.io/job-completion-index', pod, 'The index of a pod of an indexed Job.'),
  state('batch.kubernetes.io/job-index-failure-count', pod, 'How often that index has failed.'),
  kept('berth.dev/config-hash', pod, 'Changes the pod template when a watched ConfigMap or Secret changes.'),
  state('berth.dev/contents', pod, "Changes the template when a stack's configs or secrets change."),
  state('berth.dev/image-id', pod, "The digests of the images that a stack's deploy found. Nodes run these."),
  state('berth.dev/replaces', pod, 'The pod on a lost node that this pod replaces.'),
  state('kubernetes.io/limit-ranger', pod, 'The defaults that a LimitRange has set.'),
];

const workloadRules: readonly AnnotationRule[] = [
  checked(
    'berth.dev/auto-rollback',
    workloads,
    { description: '`true`, `false`, or a time from `5s` to `1h`', validate: autoRollbackError },
    'A rollout that fails is rolled back.',
  ),
  checked(
    'berth.dev/upgrade-domains',
    workloads,
    nodeLabel,
    'A rollout proceeds through one value of the label at a time.',
  ),
  ...rolloutStepRules,
  option('berth.dev/follow-config', workloads, boolean, 'A change of a ConfigMap or Secret starts a rollout.'),
  option('berth.dev/hold-requests', workloads, boolean, 'Requests through the ingress wait while a pod is replaced.'),
  option('kubernetes.io/change-cause', workloads, anyText(), 'Recorded in the rollout history.'),
  kept('berth.dev/config-seen', workloads, 'A hash of the watched ConfigMaps and Secrets.'),
  kept('berth.dev/config-sources', workloads, 'The watched ConfigMaps and Secrets.'),
  kept('berth.dev/stable-config-seen', workloads, 'After a rollback: `config-seen` for the stable revision.'),
  kept('berth.dev/stable-config-hash', workloads, 'After a rollback: restarts the stable revision.'),
  kept('berth.dev/image-digests', revisions, 'The digests to which the images of the revision are pinned.'),
  kept('berth.dev/proven', revisions, 'The revision has completed. Rollbacks return to it unless `superseded`.'),
  kept('berth.dev/awaits-job', revisions, 'The revision needs its Job to succeed.'),
  kept('berth.dev/unanswered', revisions, 'The revision must answer a request.'),
  state('berth.dev/deferred', workloads, 'The `routes` that a stack deploy must still change.'),
  kept('berth.dev/undone', revisions, 'The revision was rolled back, and why.'),
  state('deployment.kubernetes.io/revision', ['Deployment', 'ReplicaSet'], 'The number of the revision.'),
  state('berth.dev/retained-for', ['ConfigMap', 'Secret', 'ServiceAccount'], 'The revisions that get this copy.'),
  state('deployment.kubernetes.io/revision-history', ['ReplicaSet'], 'The earlier revision numbers of the ReplicaSet.'),
  state('deployment.kubernetes.io/desired-replicas', ['ReplicaSet'], 'The desired replica count of the Deployment.'),
  state('deployment.kubernetes.io/max-replicas', ['ReplicaSet'], 'The replica count of the Deployment plus its surge.'),
  state('batch.kubernetes.io/cronjob-scheduled-timestamp', ['Job'], 'The time for which a CronJob created it.'),
  state('berth.dev/schedule-since', ['CronJob'], 'The time at which the current schedule and time zone took effect.'),
  state(
    'deprecated.daemonset.template.generation',
    ['DaemonSet', 'ControllerRevision'],
    'Counts the changes of the template.',
  ),
  ...['behavior', 'metrics'].map((field) =>
    option(
      `autoscaling.alpha.kubernetes.io/${field}`,
      autoscaler,
      anyText('JSON'),
      `\`spec.${field}\` in \`autoscaling/v1\`.`,
    ),
  ),
  state('autoscaling.alpha.kubernetes.io/conditions', autoscaler, '`status.conditions` in `autoscaling/v1`.'),
  state('autoscaling.alpha.kubernetes.io/current-metrics', autoscaler, '`status.currentMetrics` in `autoscaling/v1`.'),
  kept('berth.dev/sleeping', ['Deployment', 'StatefulSet'], 'Its autoscaler has scaled it to zero.'),
  {
    ...state('berth.dev/autoscaler-memory', autoscaler, 'Recent recommendations, for stabilization.'),
    kept: 'unless-named',
  },
  kept('berth.dev/scaling-decisions', autoscaler, 'The last ten scaling decisions.'),
];

const volumeCopyRules: readonly AnnotationRule[] = [
  checked('berth.dev/move-to', claim, nodeNameSchema, '[Moves the volume](volume-moves.md) to this node.'),
  checked('berth.dev/move-from', claim, nodeNameSchema, 'Moves the volume from this node to any suitable one.'),
  checked('berth.dev/failover-from', claim, nodeNameSchema, 'Gives up this node, and switches to the standby copy.'),
  checked('berth.dev/failover-force', claim, nodeNameSchema, 'Lets the failover from this node ignore placement.'),
  option('berth.dev/standby-zone', claim, anyText('a zone'), 'The zone of the standby copy.'),
  ...(
    [
      ['berth.dev/standby-interval', 'Keeps a [standby copy](standby-volumes.md) that is at most this old.'],
      ['berth.dev/standby-pause', 'Containers are paused at most this long, to make the standby copy consistent.'],
      ['berth.dev/failover-after', "Switches to the standby copy when the volume's node is lost for this long."],
    ] as const
  ).map(([key, effect]) => checked(key, claim, durationSchema(key), effect)),
  ...protectionRules,
];

const storageRules: readonly AnnotationRule[] = [
  option(
    'storageclass.kubernetes.io/is-default-class',
    ['StorageClass'],
    boolean,
    'Claims without a class get this one.',
  ),
  option(
    'storageclass.beta.kubernetes.io/is-default-class',
    ['StorageClass'],
    boolean,
    'Deprecated name of the preceding annotation.',
  ),
  option(
    'volume.beta.kubernetes.io/storage-class',
    [...claim, ...volume],
    anyText('a name'),
    'Overrides `spec.storageClassName`.',
  ),
  checked(
    'berth.dev/volume-placement',
    claim,
    { description: 'a JSON object', validate: volumePlacementError },
    'Chooses [the node of its directory](storage.md#volumes-on-the-same-node): `group`, `node`, `requests`, `requirements`.',
  ),
  ...volumeCopyRules,
  state('berth.dev/anonymous-volume', claim, "The service and path of a stack's anonymous volume."),
  state('berth.dev/volume-name', claim, "The name of a stack's volume in Docker, by which deploys find the claim."),
  ...snapshotRules,
  kept('folder.berth.dev/made', volume, 'The directory was created, and is never replaced by an empty one.'),
  state('berth.dev/disposable', volume, 'The volume belongs to a copy of a stack, and is erased with this claim.'),
  state('pv.kubernetes.io/provisioned-by', volume, 'The provisioner that created the volume.'),
  state('pv.kubernetes.io/bound-by-controller', [...claim, ...volume], 'The controller chose the binding.'),
  state('pv.kubernetes.io/bind-completed', claim, 'The claim has been bound.'),
  state('volume.kubernetes.io/selected-node', claim, 'The node for which the volume is provisioned.'),
  state('volume.kubernetes.io/storage-provisioner', claim, 'The provisioner that should create the volume.'),
  state('volume.beta.kubernetes.io/storage-provisioner', claim, 'Deprecated name of the preceding annotation.'),
  state(
    'volume.kubernetes.io/node-expansion-not-required',
    claim,
    'Expanding the claim requires no action on the node.',
  ),
];

const tlsOwners = ['Ingress', 'Gateway', 'ListenerSet'];
const likeTlsAcme = 'Like `kubernetes.io/tls-acme`, unless cert-manager is installed.';

const clusterRules: readonly AnnotationRule[] = [
  ...ingressRules,
  option('kubernetes.io/tls-acme', tlsOwners, boolean, 'Requests certificates for its TLS hosts by ACME.'),
  option('cert-manager.io/cluster-issuer', tlsOwners, anyText(), likeTlsAcme),
  option('cert-manager.io/issuer', tlsOwners, anyText(), likeTlsAcme),
  ...ingressStateRules,
  option(
    'kubernetes.io/enforce-mountable-secrets',
    ['ServiceAccount'],
    anyText('`true`'),
    'Pods of the account may use only the Secrets that it lists.',
  ),
  option(
    'service.beta.kubernetes.io/load-balancer-source-ranges',
    ['Service'],
    anyText('networks, separated by commas'),
    'Validated for use by other load balancers. Berth enforces only `spec.loadBalancerSourceRanges`.',
  ),
  option(
    'service.kubernetes.io/topology-mode',
    ['Service'],
    anyText(),
    'Has no effect. It must match its deprecated name.',
  ),
  option(
    'service.kubernetes.io/topology-aware-hints',
    ['Service'],
    anyText(),
    'Deprecated name of the preceding annotation.',
  ),
  podSecuritySetting('default-enforce', level, 'the level that is enforced in namespaces without a label.'),
  podSecuritySetting('default-warn', level, 'the default level for warnings.'),
  podSecuritySetting('default-audit', level, 'the default level for the audit log.'),
  podSecuritySetting('exempt-namespaces', names, 'namespaces in which Pod Security does not apply.'),
  podSecuritySetting('exempt-users', names, 'users whose requests are exempt from Pod Security.'),
  podSecuritySetting('exempt-runtime-classes', names, 'RuntimeClasses whose pods are exempt from Pod Security.'),
  option(
    'api-approved.kubernetes.io',
    ['CustomResourceDefinition'],
    anyText(),
    'Required for API groups under `k8s.io` and `kubernetes.io`.',
  ),
  checked(
    'berth.dev/dns-aliases',
    ['Service'],
    { description: 'host names, separated by commas', validate: dnsAliasesError },
    'Pods of the namespace also find the Service under these names, which may contain dots.',
  ),
  option('kubernetes.io/service-account.name', ['Secret'], anyText('a name'), 'The service account of a token Secret.'),
  option(
    'rbac.authorization.kubernetes.io/autoupdate',
    ['ClusterRole', 'ClusterRoleBinding', 'Role', 'RoleBinding'],
    boolean,
    'With `false`, a default role or binding is not restored.',
  ),
  option(
    'apf.kubernetes.io/autoupdate-spec',
    ['FlowSchema', 'PriorityLevelConfiguration'],
    boolean,
    'With `false`, the spec of a default flow schema or priority level is not restored.',
  ),
  option(
    'kubectl.kubernetes.io/last-applied-configuration',
    [],
    anyText('JSON'),
    'Server-side apply keeps it up to date.',
  ),
  ...applySetRules,
  shareWeightRule,
  state(
    'berth.dev/default-storage-class',
    ['Namespace'],
    'On `kube-system`: the default StorageClass has been created once.',
  ),
  ...sealRules,
  state('berth.dev/cordoned-by', ['Node'], 'The UIDs of the maintenances that hold the cordon, and `user`.'),
  state('berth.dev/ingress-proxy', ['Node'], "The state and the ports of the node's ingress proxy."),
  ...serviceRules,
  state('berth.dev/entrance', ['Service'], 'The Entrance that has set the address of a Service of the ingress proxy.'),
  checked(
    'berth.dev/public-address',
    ['Node'],
    { description: 'an IPv4 address', validate: (text) => (isIpv4(text) ? undefined : 'must be an IPv4 address') },
    'The address at which [clients](public-dns.md#public-addresses) reach the node, and other sites its [tunnels](overlay.md#nat-and-relays).',
  ),
  removeAfterRule,
  checked('berth.dev/relay', ['Node'], boolean, 'Prefers or excludes the node as a relay of the overlay.'),
  option('berth.dev/rotate-keys', ['Node'], anyText(), 'Each new value makes the node replace its WireGuard keys.'),
  state(
    'berth.dev/network-facts',
    ['Node'],
    "The node's public WireGuard keys and subnets, and whether it is behind NAT.",
  ),
  state('berth.dev/missing-directories', ['Node'], 'The directories of local volumes that the node lacks.'),
  state('berth.dev/version', ['Node'], "The version and the commit of the node's agent."),
  state('berth.dev/labels-of-agent', ['Node'], "The labels that came from the agent's flags."),
  state('berth.dev/lost', ['Secret'], 'The key with which the Secret was encrypted is lost.'),
  state('endpoints.kubernetes.io/over-capacity', ['Endpoints'], 'The list of addresses is truncated.'),
  state('kubernetes.io/service-account.uid', ['Secret'], 'The uid of the service account of a token Secret.'),
];

/**
 * Every annotation that has an effect, by section of `docs/reference/annotations.md`. Admission and that page are generated from
 * it, and `test/repository/annotations.test.ts` fails when the sources read any other.
 */
export const annotationTable: Readonly<Record<string, readonly AnnotationRule[]>> = {
  Pods: podRules,
  Workloads: workloadRules,
  Storage: storageRules,
  Backups: backupRules,
  'Compose stacks': dockerRules,
  'Other objects': clusterRules,
};

export const annotationRules: readonly AnnotationRule[] = Object.values(annotationTable).flat();

const byKey = new Map(annotationRules.map((rule) => [rule.key, rule]));

export function annotationRule(key: string): AnnotationRule | undefined {
  return byKey.get(key) ?? byKey.get(key.slice(0, key.indexOf('/') + 1));
}
