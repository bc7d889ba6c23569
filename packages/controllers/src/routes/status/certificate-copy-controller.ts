import { type HostPattern, resources, type Secret, type Stored } from '@berth/api';
import { type Entrance, type Gateway, gatewayResources } from '@berth/api/ingress';
import type { AnyObject, Controller, Plan, View, Write } from '../../controller.ts';
import { objectKey } from '../../object-key.ts';
import { dateRecheck, reasonToKeep } from '../certificates/certificate-problems.ts';
import { keyPairIn } from '../inputs/key-pair.ts';
import { certificateCopyName, certificatePrefix, namespaceOf, systemNamespace } from '../inputs/route-inputs.ts';
import { type Compilation, compileRoutes } from '../table/route-compiler.ts';
import { dependentsOf, listenerNeeds, needsOf } from './route-needs.ts';

const { secrets } = resources;
const copyType = 'berth.dev/certificate-copy';
/** Its value is the namespace of the original. */
const originLabel = 'app.kubernetes.io/part-of';

/** The key of a Secret that has a certificate or, for a copy, that of its original. */
export function certificateSecretKeys(object: AnyObject): readonly string[] {
  const { data = {}, metadata, type } = object as Stored<Secret>;
  if (type === copyType && metadata.namespace === systemNamespace)
    return [`${metadata.labels?.[originLabel]}/${atob(data['name'] ?? '')}`];
  return data['tls.crt'] === undefined ? [] : [objectKey(object)];
}

/** Keeps the last good certificate of each served Secret in `kube-system`. A key is the namespace of the originals. */
export const certificateCopyController: Controller = {
  name: 'certificate-copies',
  watches: [
    { resource: secrets.resource, keys: (secret) => certificateSecretKeys(secret).flatMap((key) => key.split('/', 1)) },
    // Whatever begins or ends the use of a certificate also changes the status of its users.
    {
      resource: resources.ingresses.resource,
      keys: (ingress, view) => [namespaceOf(ingress), ...view.of(resources.entrances).list().flatMap(defaultNamespace)],
    },
    { resource: resources.entrances.resource, keys: defaultNamespace },
    { resource: gatewayResources.gateways, keys: referencedNamespaces },
    { resource: gatewayResources.listenerSets, keys: referencedNamespaces },
    { resource: gatewayResources.httpRoutes, keys: (route) => [namespaceOf(route)] },
    { resource: gatewayResources.grpcRoutes, keys: (route) => [namespaceOf(route)] },
    { resource: gatewayResources.tlsRoutes, keys: (route) => [namespaceOf(route)] },
  ],
  reconcile: (view, namespace, now) => planOf(view, namespace, now.wallMs),
  // A copy that cannot be updated would hold back a renewal. Without it, the Secret itself is served.
  rejected: (_view, _namespace, _now, { write }) => ({
    writes: write.kind === 'update' ? [deletion(write.object)] : [],
  }),
};

function defaultNamespace(entrance: AnyObject): readonly string[] {
  const reference = (entrance as Stored<Entrance>).spec?.defaultCertificate;
  return reference === undefined ? [] : [reference.namespace];
}

function referencedNamespaces(owner: AnyObject): readonly string[] {
  const references = (owner as Stored<Gateway>).spec.listeners.flatMap(({ tls }) => tls?.certificateRefs ?? []);
  return references.map(({ namespace = namespaceOf(owner) }) => namespace);
}

function planOf(view: View, namespace: string, nowMs: number): Plan {
  const compilation = compileRoutes(view);
  const stored = view.of(secrets).labelled(systemNamespace, { [originLabel]: namespace });
  const copies = new Map(stored.filter(({ type }) => type === copyType).map((copy) => [copy.metadata.name, copy]));
  const [updates, creations, held]: [Write[], Write[], string[]] = [[], [], []];
  for (const secret of view.of(secrets).list(namespace)) {
    const name = certificateCopyName(secret);
    const copy = view.of(secrets).get(`${systemNamespace}/${name}`);
    const isUsed = compilation.entries.has(certificatePrefix + objectKey(secret));
    const isOutdated =
      copy !== undefined && ['tls.crt', 'tls.key'].some((field) => copy.data?.[field] !== secret.data?.[field]);
    const served = isOutdated ? keyPairIn(view, copy) : undefined;
    // The only good certificate also stays while its Ingress is being replaced.
    const isHeld =
      typeof served === 'object' &&
      reasonToKeep(served, keyPairIn(view, secret), ownHosts(compilation, secret), nowMs) !== undefined;
    if (!isUsed && !isHeld) continue;
    copies.delete(name);
    const { resource } = secrets;
    if (isHeld) held.push(objectKey(secret));
    else if (isOutdated)
      updates.push({ kind: 'update', resource, object: { ...copy, ...{ data: copyOf(secret).data } } });
    else if (copy === undefined) creations.push({ kind: 'create', resource, object: copyOf(secret) });
  }
  // A rejected write aborts the plan, and a quota rejects only creations.
  return { writes: [...updates, ...copies.values().map(deletion), ...creations], ...dateRecheck(view, held, nowMs) };
}

/** The hosts of other namespaces do not count, so that they cannot hold back the owner's change. */
function ownHosts(compilation: Compilation, secret: Stored<Secret>): readonly HostPattern[] {
  const wanted = certificatePrefix + objectKey(secret);
  const ofListeners = compilation.gateways.flatMap(({ key, listeners }) =>
    listeners.map((each) => listenerNeeds(key, each, [each.host])),
  );
  return [...dependentsOf(compilation, wanted).flatMap(needsOf), ...ofListeners]
    .filter(({ namespace }) => namespace === namespaceOf(secret))
    .flatMap(({ certificates }) => certificates.flatMap(([host, key]) => (key === wanted ? host : [])));
}

function copyOf(secret: Stored<Secret>): Secret {
  const { apiVersion, data = {}, kind, metadata } = secret;
  return {
    apiVersion,
    kind,
    metadata: {
      namespace: systemNamespace,
      name: certificateCopyName(secret),
      labels: { [originLabel]: namespaceOf(secret) },
    },
    type: copyType,
    data: { name: btoa(metadata.name), 'tls.crt': data['tls.crt'] ?? '', 'tls.key': data['tls.key'] ?? '' },
  };
}

function deletion(copy: AnyObject): Write {
  return { kind: 'delete', resource: secrets.resource, key: objectKey(copy), uid: copy.metadata.uid };
}
