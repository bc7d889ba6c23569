import { annotationTable } from '@berth/api';
import type { Dice } from '@berth/testing';
import { controllerAnnotations } from '../../../controllers/src/routes/annotations/controller-annotations.ts';
import { kindCases } from './kind-cases.ts';
import { type Annotations, first, hosts, ingress, poolAddress, type TeamObject } from './team-objects.ts';

const each = (value: string, keys: string): Annotations =>
  Object.fromEntries(keys.split(/\s+/).map((key) => [key, value]));

/** A value for each annotation that a team sets. Where it can name something, it names the first team's. */
export const annotationValues: Annotations = {
  ...each(
    'true',
    `berth.dev/pin-image-digests berth.dev/auto-rollback berth.dev/follow-config berth.dev/exclude-from-backup
    berth.dev/hold-requests berth.dev/protect
    berth.dev/keep-path prometheus.io/scrape kubernetes.io/tls-acme kubernetes.io/enforce-mountable-secrets`,
  ),
  ...each(
    '80',
    `berth.dev/gang-size berth.dev/backup-hook-timeout-seconds prometheus.io/port
    controller.kubernetes.io/pod-deletion-cost`,
  ),
  ...each(
    'web',
    `berth.dev/gang berth.dev/standby-zone kubectl.kubernetes.io/default-container kubernetes.io/change-cause
    cert-manager.io/cluster-issuer cert-manager.io/issuer kubernetes.io/service-account.name`,
  ),
  ...each(
    poolAddress,
    `metallb.io/loadBalancerIPs metallb.universe.tf/loadBalancerIPs lbipam.cilium.io/ips io.cilium/lb-ipam-ips
    kube-vip.io/loadbalancerIPs`,
  ),
  'applyset.kubernetes.io/tooling': 'kubectl/v1',
  'applyset.kubernetes.io/contains-group-kinds': 'Secret',
  'applyset.kubernetes.io/additional-namespaces': first,
  ...each('lan', 'berth.dev/address-pool metallb.io/address-pool metallb.universe.tf/address-pool'),
  ...each('*', 'berth.dev/share-hosts berth.dev/allow-auth-from'),
  ...each('deployment/web', 'berth.dev/depends-on berth.dev/depends-on-optional'),
  ...each('kubernetes.io/hostname', 'berth.dev/gang-topology berth.dev/upgrade-domains'),
  ...each('n1', 'berth.dev/move-to berth.dev/move-from berth.dev/failover-from berth.dev/failover-force'),
  ...each('5m', 'berth.dev/standby-interval berth.dev/failover-after'),
  ...each('["false"]', 'pre-backup.berth.dev/ post-backup.berth.dev/'),
  ...each('Auto', 'service.kubernetes.io/topology-mode service.kubernetes.io/topology-aware-hints'),
  'autoscaling.alpha.kubernetes.io/behavior': '{}',
  'autoscaling.alpha.kubernetes.io/metrics': '[]',
  'berth.dev/backup-host-directories': JSON.stringify([`/srv/${first}`]),
  'berth.dev/backup-pause-seconds': '1',
  'berth.dev/exclude-mounts-from-backup': JSON.stringify([`/srv/${first}`]),
  'berth.dev/canary': '100%:manual',
  'berth.dev/canary-preview': 'host=shop.test',
  'berth.dev/depends-on-conditions': 'deployment/web=started',
  'berth.dev/dns-aliases': [`web.${first}`, ...hosts].join(),
  'berth.dev/hsts': 'max-age=1',
  'berth.dev/own-names': [`web.${first}`, 'shop.test'].join(),
  'berth.dev/refused-router': 'unknown rule',
  'berth.dev/request-match': '{"pathPattern":".*","method":"GET"}',
  'berth.dev/snapshot-group': JSON.stringify({ [`${first}/data`]: [`/srv/${first}`] }),
  'berth.dev/snapshot-moments': JSON.stringify({ [`/srv/${first}`]: { kind: 'log', timeMs: 1 } }),
  'berth.dev/snapshot-part': `/srv/${first}`,
  'berth.dev/standby-pause': '1s',
  'berth.dev/target-ports': '{"http":[80,8080]}',
  'berth.dev/upgrade-domain-order': 'n1',
  'berth.dev/volume-handover': JSON.stringify([{ container: 'c', path: '/data', image: `berth.local/${first}/web:1` }]),
  'berth.dev/volume-placement': '{"group":"data"}',
  'container.apparmor.security.beta.kubernetes.io/': 'runtime/default',
  'docker.berth.dev/behavior': 'true',
  'docker.berth.dev/network': 'none',
  'docker.berth.dev/optional-surge': 'true',
  'docker.berth.dev/routed-ports': 'web=80',
  'docker.berth.dev/container-name': `web.${first}`,
  'docker.berth.dev/extra-hosts': `web.${first}=192.0.2.1`,
  'docker.berth.dev/host-gateway': [`web.${first}`, 'shop.test'].join(),
  'docker.berth.dev/networks': first,
  'docker.berth.dev/static-addresses': '192.0.2.1',
  'docker.berth.dev/containers':
    '{"c":{"tmpfs":{"/data":["exec"]},"files":{"/data/key":{"uid":1}},"fill":["/data"],"unset":["PATH"],"sharesIpc":true}}',
  'engine.berth.dev/': '{"init":true}',
  'kubernetes.io/ingress.class': 'berth',
  'nfs.berth.dev/': 'nolock',
  'prometheus.io/path': '/www',
  'restart.berth.dev/': 'OnFailure',
  'docker.berth.dev/restart-to': 'c=1',
  'service.beta.kubernetes.io/load-balancer-source-ranges': '0.0.0.0/0',
  'volume.beta.kubernetes.io/storage-class': 'standard',
};

const rules = Object.values(annotationTable)
  .flat()
  .filter(({ kinds, setBy }) => kinds.some((kind) => kind in kindCases) && ['writer', 'controller'].includes(setBy));

/** The keys that need a value. The others hold the state of controllers, which the second team forges. */
export const writerAnnotations: readonly string[] = rules
  .filter(({ setBy }) => setBy === 'writer')
  .map(({ key }) => key);

/** Annotations without which another one is rejected. */
const companions: Readonly<Record<string, object>> = {
  'berth.dev/canary-preview': { 'berth.dev/canary': '0%:manual' },
  'berth.dev/upgrade-domain-order': { 'berth.dev/upgrade-domains': 'kubernetes.io/hostname' },
};

export function annotatedObjects(roll: Dice): readonly TeamObject[] {
  return rules.flatMap(({ key, kinds }, at) => {
    const own = kinds.filter((kind) => kind in kindCases);
    const annotations = { ...companions[key], [key.replace(/\/$/, '/c')]: annotationValues[key] ?? `${first}/edge` };
    const [base] = kindCases[own[roll(own.length)] ?? ''] ?? [];
    return base === undefined ? [] : { ...base, metadata: { name: `annotated-${at}`, annotations } };
  });
}

/** The example of an annotation, changed to refer to the first team. */
function referencesFor(example: string): readonly string[] {
  if (example.startsWith('https://')) return [`http://web.${first}.svc/private`, 'http://alias/private'];
  if (example.endsWith('example.com')) return [hosts.join()];
  if (example.includes('@')) return [`${first}-token@kubernetescrd`, 'token@docker'];
  return /^(?!true|false)[a-z]+$/.test(example) ? [`${first}/${example}`] : [];
}

/** The table of other controllers' annotations requires an example for each one that has an effect. */
export function annotatedIngresses(): readonly TeamObject[] {
  const applied = controllerAnnotations.flatMap((row) =>
    row.treatment === 'applied'
      ? [row.example, ...referencesFor(row.example)].map((value) => ({ ...row.requires, [row.key]: value }))
      : [],
  );
  const others = Map.groupBy(
    controllerAnnotations.filter(({ treatment }) => treatment !== 'applied'),
    ({ treatment }) => treatment,
  )
    .values()
    .map((rows) => Object.fromEntries(rows.map(({ key }) => [key.replace('*', 'x'), 'true'])));
  return [...applied, ...others].map((annotations, at) =>
    ingress(`row-${at}`, [`row-${at}.rival.test`, 'shop.test', ...hosts], annotations),
  );
}
